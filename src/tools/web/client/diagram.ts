/**
 * Adds panning, zooming, keyboard navigation and history replay to the diagrams. The server renders every view from its
 * URL, so this module changes the view by changing the URL and calling `refresh`. A refresh keeps the zoom, which is
 * stored on the `<html>` element, and the pan position, which is a scroll offset.
 */
export function setUpDiagrams(refresh: () => void): void {
  const navigate = (url: URL | string, mode: 'pushState' | 'replaceState'): void => {
    if (new URL(url, location.href).href !== location.href) history[mode](null, '', url);
    refresh();
  };
  // Listen in the capture phase, so that this handler runs first and other click handlers see `defaultPrevented`.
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
    // If the diagram is wider than the screen, scroll to the element that explains the resource's status.
    const focus = canvas.querySelector('[tabindex="0"]');
    if (focus !== null) canvas.scrollLeft += centerOf(focus).x - centerOf(canvas).x;
  }
}

const narrowScreen = matchMedia('(max-width: 560px)');

/**
 * Stores the window size (`narrow` or `wide`) in a cookie, which the server reads to lay out the diagrams. Another
 * window can overwrite the cookie, so call this function before each request. Returns true if the cookie changed.
 */
export function storeScreenSize(): boolean {
  if (document.cookie.includes('screen=narrow') === narrowScreen.matches) return false;
  document.cookie = `screen=${narrowScreen.matches ? 'narrow' : 'wide'}; path=/; samesite=strict`;
  return true;
}

function setUpResponsiveLayout(refresh: () => void): void {
  if (document.querySelector('.canvas') === null) return;
  // Wait 300 ms before the refresh, so that a brief resize, such as for a full-page screenshot, keeps the layout.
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
  // Zoom on Ctrl+wheel or Cmd+wheel. This also handles a touchpad pinch, which browsers report as Ctrl+wheel.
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

/**
 * Multiplies the zoom by `factor`, and scrolls so that the point `anchor` stays in place on the screen. If `factor` is
 * undefined, it fits the diagram to the width of the canvas.
 */
function zoomBy(canvas: Element, factor: number | undefined, anchor = centerOf(canvas)): void {
  const diagram = canvas.querySelector('svg');
  if (diagram === null) return;
  const before = diagram.getBoundingClientRect();
  const requested = zoom * (factor ?? canvas.clientWidth / before.width);
  zoom = Math.min(4, Math.max(0.25, requested));
  // Use `style.setProperty`. The Content Security Policy allows it, but forbids `style` attributes in markup.
  document.documentElement.style.setProperty('--zoom', String(zoom));
  document.documentElement.classList.toggle('zoomed', zoom > 1.01);
  const after = diagram.getBoundingClientRect();
  const scale = after.width / before.width;
  canvas.scrollBy(
    after.left + (anchor.x - before.left) * scale - anchor.x,
    after.top + (anchor.y - before.top) * scale - anchor.y,
  );
}

/** Lets the user pan a diagram by dragging it with a mouse. Touch input uses the browser's own scrolling. */
function setUpDragging(): void {
  let drag: { canvas: Element; x: number; y: number; isMoving: boolean } | undefined;
  document.addEventListener('pointerdown', (event) => {
    const canvas =
      event.pointerType === 'mouse' && event.button === 0 ? closest(event, '.canvas > svg')?.parentElement : null;
    drag = canvas ? { canvas, x: event.clientX, y: event.clientY, isMoving: false } : undefined;
  });
  document.addEventListener('pointermove', ({ buttons, clientX: x, clientY: y, pointerId }) => {
    if (drag === undefined || buttons === 0 || (!drag.isMoving && Math.hypot(x - drag.x, y - drag.y) < 5)) return;
    // Capture the pointer, so that releasing the mouse button over a link does not click that link.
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
  // After a page update, set the slider from the URL parameter `at`. The position that the server rendered can be
  // outdated, because the user may have moved the slider since the request. The old position can be wrong too, because
  // the history may have changed.
  document.addEventListener('page:updated', () => {
    const slider = findSlider();
    if (slider === null) return;
    const at = new URLSearchParams(location.search).get('at');
    const position = at === null ? keysOf(slider).length : keysOf(slider).indexOf(at);
    slider.value = position < 0 ? slider.defaultValue : String(position);
  });
}
