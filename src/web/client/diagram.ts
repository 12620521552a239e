/**
 * Adds panning, zooming, keyboard navigation and replay to the diagrams. The server renders every view from its URL, so
 * this module only changes the URL and calls `refresh`. The zoom is stored on the root element and the pan position is a
 * scroll offset, so a page update changes neither.
 */
export function setUpDiagrams(refresh: () => void): void {
  const navigate = (url: URL | string, mode: 'pushState' | 'replaceState'): void => {
    if (new URL(url, location.href).href !== location.href) history[mode](null, '', url);
    refresh();
  };
  // Listen in the capture phase, so that other click handlers see that the navigation was prevented.
  document.addEventListener(
    'click',
    (event) => {
      const href = closest(event, '[data-in-place] a:not([download])')?.getAttribute('href');
      if (href === undefined || href === null || event.ctrlKey || event.metaKey || event.shiftKey) return;
      if (new URL(href, location.href).pathname !== location.pathname) return;
      event.preventDefault();
      navigate(href, 'pushState');
    },
    true,
  );
  addEventListener('popstate', refresh);
  setUpResponsiveLayout(refresh);
  setUpZoom();
  setUpDragging();
  setUpKeyboard();
  setUpReplay((url) => navigate(url, 'replaceState'));
  for (const canvas of document.querySelectorAll('.canvas')) {
    // On a narrow screen, start at the part of the diagram that explains the status.
    const focus = canvas.querySelector('[tabindex="0"]');
    if (focus !== null) canvas.scrollLeft += centerOf(focus).x - centerOf(canvas).x;
  }
}

const narrowScreen = matchMedia('(max-width: 560px)');

/**
 * Stores the size class of the window in a cookie, because the server computes the layout of the diagrams. All windows
 * share the cookie, so call this function before each request. Returns true if the size class has changed.
 */
export function storeScreenSize(): boolean {
  if (document.cookie.includes('screen=narrow') === narrowScreen.matches) return false;
  document.cookie = `screen=${narrowScreen.matches ? 'narrow' : 'wide'}; path=/; samesite=strict`;
  return true;
}

function setUpResponsiveLayout(refresh: () => void): void {
  if (document.querySelector('.canvas') === null) return;
  // The delay ignores brief changes, such as the resize for a screenshot of the whole page.
  narrowScreen.addEventListener('change', () => setTimeout(refresh, 300));
  if (storeScreenSize()) setTimeout(refresh);
}

function closest({ target }: Event, selector: string): HTMLElement | null {
  return target instanceof Element ? target.closest<HTMLElement>(selector) : null;
}

function centerOf(element: Element): { x: number; y: number } {
  const { left, top, width, height } = element.getBoundingClientRect();
  return { x: left + width / 2, y: top + height / 2 };
}

const zoomFactors: Readonly<Record<string, number>> = { in: 1.25, out: 0.8 };
const zoomKeys: Readonly<Record<string, string>> = { '+': 'in', '=': 'in', '-': 'out', '0': 'fit' };
let zoom = 1;

function setUpZoom(): void {
  document.addEventListener('click', (event) => {
    const button = closest(event, '[data-zoom]');
    const canvas = button?.closest('.chart')?.querySelector('.canvas');
    if (canvas) zoomBy(canvas, zoomFactors[button?.dataset['zoom'] ?? '']);
  });
  // Browsers report a pinch on a touchpad as a wheel event with the Control key.
  document.querySelector('main')?.addEventListener(
    'wheel',
    (event) => {
      const canvas = closest(event, '.canvas');
      if (canvas === null || !(event.ctrlKey || event.metaKey)) return;
      event.preventDefault();
      zoomBy(canvas, 2 ** (-Math.max(-40, Math.min(40, event.deltaY)) / 120), { x: event.clientX, y: event.clientY });
    },
    { passive: false },
  );
}

/** Multiplies the zoom and keeps the point `anchor` in place. Without a factor, it fits the diagram to the canvas. */
function zoomBy(canvas: Element, factor: number | undefined, anchor = centerOf(canvas)): void {
  const diagram = canvas.querySelector('svg');
  if (diagram === null) return;
  const before = diagram.getBoundingClientRect();
  const requested = zoom * (factor ?? canvas.clientWidth / before.width);
  zoom = Math.min(4, Math.max(0.25, requested));
  // The CSP forbids `style` attributes in markup, but allows changes through the CSS object model.
  document.documentElement.style.setProperty('--zoom', String(zoom));
  document.documentElement.classList.toggle('zoomed', zoom > 1.01);
  const after = diagram.getBoundingClientRect();
  const scale = after.width / before.width;
  canvas.scrollBy(
    after.left + (anchor.x - before.left) * scale - anchor.x,
    after.top + (anchor.y - before.top) * scale - anchor.y,
  );
}

/** Lets a mouse drag the canvas. Touch input scrolls it natively. */
function setUpDragging(): void {
  let drag: { canvas: Element; x: number; y: number; isMoving: boolean } | undefined;
  document.addEventListener('pointerdown', (event) => {
    const canvas =
      event.pointerType === 'mouse' && event.button === 0 ? closest(event, '.canvas > svg')?.parentElement : null;
    drag = canvas ? { canvas, x: event.clientX, y: event.clientY, isMoving: false } : undefined;
  });
  document.addEventListener('pointermove', ({ buttons, clientX: x, clientY: y, pointerId }) => {
    if (drag === undefined || buttons === 0 || (!drag.isMoving && Math.hypot(x - drag.x, y - drag.y) < 5)) return;
    // Capturing the pointer also stops the release from activating the link under it.
    drag.canvas.setPointerCapture(pointerId);
    drag.canvas.scrollBy(drag.x - x, drag.y - y);
    drag = { ...drag, x, y, isMoving: true };
  });
  document.addEventListener('dragstart', (event) => {
    if (drag !== undefined) event.preventDefault();
  });
}

function setUpKeyboard(): void {
  document.addEventListener('keydown', (event) => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.key === 'Escape') document.querySelector<HTMLElement>('#details-close')?.click();
    const canvas = closest(event, '.canvas');
    const action = zoomKeys[event.key];
    if (canvas === null) return;
    if (action !== undefined) zoomBy(canvas, zoomFactors[action]);
    const current = closest(event, 'a');
    if (current === null || !event.key.startsWith('Arrow')) return;
    event.preventDefault();
    findNeighbor(canvas, current, event.key)?.focus();
  });
}

/** Returns the nearest link in the direction of an arrow key. */
function findNeighbor(canvas: Element, current: Element, key: string): HTMLElement | undefined {
  const from = centerOf(current);
  const isHorizontal = key === 'ArrowLeft' || key === 'ArrowRight';
  const sign = key === 'ArrowRight' || key === 'ArrowDown' ? 1 : -1;
  const candidates = [...canvas.querySelectorAll('a')].flatMap((link) => {
    const { x, y } = centerOf(link);
    const [along, across] = isHorizontal ? [x - from.x, y - from.y] : [y - from.y, x - from.x];
    return along * sign > 8 ? [{ link, distance: Math.abs(along) + (isHorizontal ? 8 : 2) * Math.abs(across) }] : [];
  });
  return candidates.sort((a, b) => a.distance - b.distance)[0]?.link;
}

const playIntervalMs = 1000;

function setUpReplay(navigate: (url: URL) => void): void {
  const findSlider = () => document.querySelector<HTMLInputElement>('#replay-slider');
  const keysOf = (slider: HTMLInputElement): string[] => slider.dataset['frames']?.split(' ') ?? [];
  const showFrame = (slider: HTMLInputElement): void => {
    const url = new URL(location.href);
    const key = keysOf(slider)[slider.valueAsNumber];
    if (key === undefined) url.searchParams.delete('at');
    else url.searchParams.set('at', key);
    navigate(url);
  };
  let timer: ReturnType<typeof setInterval> | undefined;
  const setPlaying = (isPlaying: boolean): void => {
    clearInterval(timer);
    timer = isPlaying ? setInterval(advance, playIntervalMs) : undefined;
    document.querySelector('#replay-play')?.setAttribute('aria-pressed', String(isPlaying));
  };
  const advance = (): void => {
    const slider = findSlider();
    if (slider === null) return setPlaying(false);
    slider.valueAsNumber = (slider.valueAsNumber + 1) % (keysOf(slider).length + 1);
    if (slider.value === slider.max) setPlaying(false);
    showFrame(slider);
  };
  document.addEventListener('input', ({ target }) => {
    const slider = findSlider();
    if (slider === null || target !== slider) return;
    setPlaying(false);
    showFrame(slider);
  });
  document.addEventListener('click', (event) => {
    if (closest(event, '.replay a') !== null) setPlaying(false);
    if (closest(event, '#replay-play') === null) return;
    setPlaying(timer === undefined);
    if (timer !== undefined) advance();
  });
  // The URL is the source of truth. A response can be older than the last movement, and new frames shift the positions.
  document.addEventListener('page:updated', () => {
    const slider = findSlider();
    if (slider === null) return;
    const at = new URLSearchParams(location.search).get('at');
    const position = at === null ? keysOf(slider).length : keysOf(slider).indexOf(at);
    slider.value = position < 0 ? slider.defaultValue : String(position);
  });
}
