import { Idiomorph } from 'idiomorph';

/** What text is read and copied in. */
const textBlockSelector = 'pre, li, td, p, h1, h2, h3, summary';

/**
 * Takes over what differs, and leaves to the reader what is theirs: what they opened, typed, chose, scrolled or focused.
 * A block with selected text stays as it is until the selection is gone; `morph` has to be called again then.
 */
export function morphElement(old: Element, next: Element | string): void {
  const selectedBlocks = getSelectedBlocks();
  const focused = document.activeElement;
  const scrollPositions = [...old.querySelectorAll('[id]')]
    .filter(({ scrollLeft, scrollTop }) => scrollLeft !== 0 || scrollTop !== 0)
    .map((element) => ({ element, left: element.scrollLeft, top: element.scrollTop }));
  void Idiomorph.morph(old, next, {
    morphStyle: 'outerHTML',
    ignoreActiveValue: true,
    restoreFocus: true,
    callbacks: {
      beforeNodeMorphed: (node, other) =>
        !selectedBlocks.includes(node) && !isSameTime(node, other) && node.nodeName !== 'FORM',
      beforeNodeRemoved: (node) => !selectedBlocks.some((block) => node.contains(block)),
      beforeAttributeUpdated: (name, { nodeName }) => !(nodeName === 'DETAILS' && name === 'open'),
    },
  });
  for (const { element, left, top } of scrollPositions) {
    if (element.scrollLeft !== left) element.scrollLeft = left;
    if (element.scrollTop !== top) element.scrollTop = top;
  }
  if (focused instanceof HTMLElement && document.activeElement !== focused)
    findReplacement(focused)?.focus({ preventScroll: true });
}

/** The same element, or the one that took its place: with its id, or the link to the same page. */
function findReplacement(element: HTMLElement): HTMLElement | null {
  if (element.isConnected) return element;
  const href = element.getAttribute('href');
  const selector = element.id === '' ? href && `main a[href="${CSS.escape(href)}"]` : `#${CSS.escape(element.id)}`;
  return selector === null ? null : document.querySelector<HTMLElement>(selector);
}

/** The blocks that hold an end of what is selected. */
export function getSelectedBlocks(): Node[] {
  const selection = getSelection();
  if (selection === null || selection.isCollapsed) return [];
  return [selection.anchorNode, selection.focusNode].flatMap((node) => {
    const element = node instanceof Element ? node : node?.parentElement;
    return element?.closest(`main :is(${textBlockSelector})`) ?? [];
  });
}

/** Its text is counted on by the page itself. */
function isSameTime(old: Node, next: Node): boolean {
  return (
    old instanceof HTMLTimeElement && next.nodeName === 'TIME' && old.dateTime === (next as HTMLTimeElement).dateTime
  );
}
