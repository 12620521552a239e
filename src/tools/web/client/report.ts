/** The script of a test report. It selects one of the steps that `src/testing/report/player.ts` has rendered. */
const playIntervalMs = 1200;

function setUpPlayer(slider: HTMLInputElement): void {
  const items = [...document.querySelectorAll<HTMLElement>('#steps > li')];
  const last = items.length - 1;
  let timer: ReturnType<typeof setInterval> | undefined;
  const show = (requested: number): void => {
    const step = Math.max(0, Math.min(last, requested));
    const position = `Step ${step + 1} of ${items.length}`;
    slider.valueAsNumber = step;
    slider.setAttribute('aria-valuetext', position);
    document.querySelector('#replay-position')?.replaceChildren(position);
    for (const element of document.querySelectorAll<HTMLElement>('[data-steps]'))
      element.hidden = element.dataset['steps']?.split(' ').includes(String(step)) !== true;
    for (const [index, item] of items.entries())
      item.firstElementChild?.setAttribute('aria-current', index === step ? 'step' : 'false');
    document.querySelector('.player')?.classList.toggle('at-failure', step === last);
    reveal(items[step]);
    history.replaceState(null, '', `#${step + 1}`);
  };
  const setPlaying = (isPlaying: boolean): void => {
    clearInterval(timer);
    timer = isPlaying ? setInterval(advance, playIntervalMs) : undefined;
    document.querySelector('#replay-play')?.setAttribute('aria-pressed', String(isPlaying));
  };
  const advance = (): void => {
    show((slider.valueAsNumber + 1) % items.length);
    if (slider.valueAsNumber === last) setPlaying(false);
  };
  const select = (step: number): void => {
    setPlaying(false);
    show(step);
  };
  const onClick = (element: Element | null, listener: () => void): void => element?.addEventListener('click', listener);
  onClick(document.querySelector('#replay-previous'), () => select(slider.valueAsNumber - 1));
  onClick(document.querySelector('#replay-next'), () => select(slider.valueAsNumber + 1));
  onClick(document.querySelector('#replay-play'), () => {
    setPlaying(timer === undefined);
    if (timer !== undefined) advance();
  });
  for (const [index, item] of items.entries()) onClick(item.firstElementChild, () => select(index));
  slider.addEventListener('input', () => select(slider.valueAsNumber));
  document.addEventListener('keydown', ({ key, target, altKey, metaKey }) => {
    const offset = { ArrowLeft: -1, ArrowRight: 1 }[key];
    if (offset !== undefined && target !== slider && !altKey && !metaKey) select(slider.valueAsNumber + offset);
  });
  const selectFromUrl = (): void => select((Number.parseInt(location.hash.slice(1), 10) || 1) - 1);
  addEventListener('hashchange', selectFromUrl);
  selectFromUrl();
}

/** Scrolls the list of steps, but not the page, so that the diagram stays in place. */
function reveal(item: HTMLElement | undefined): void {
  const list = item?.parentElement;
  if (!item || !list) return;
  const margin = 48;
  const lowest = item.offsetTop + item.offsetHeight + margin - list.clientHeight;
  list.scrollTop = Math.min(item.offsetTop - margin, Math.max(list.scrollTop, lowest));
}

const slider = document.querySelector<HTMLInputElement>('#replay-slider');
if (slider !== null) setUpPlayer(slider);

document.querySelector('[data-copy]')?.addEventListener('click', () => {
  const command = document.querySelector('[data-copy-scope] pre')?.textContent ?? '';
  void navigator.clipboard
    .writeText(command)
    .then(() => document.querySelector('[data-copy]')?.classList.add('copied'));
});
