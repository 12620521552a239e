import { Idiomorph } from 'idiomorph';

/** Selects block elements that hold text. A live update skips such an element while it contains selected text. */
const textBlockSelector = 'pre, li, td, p, h1, h2, h3, summary';

/**
 * Updates `old` in place to match `next`. Open details, form input, scroll positions and focus are preserved. Blocks
 * with selected text are skipped, so call this function again after the selection is cleared.
 */
export function morphElement(old: Element, next: Element | string): void {
  const selectedBlocks = getSelectedBlocks();
  const focused = document.activeElement;
  const scrollPositions = [...old.querySelectorAll('[id]')]
    .filter(({ scrollLeft, scrollTop }) => scrollLeft !== 0 || scrollTop !== 0)
    .map((element) => ({ element, left: element.scrollLeft, top: element.scrollTop }));
  void Idiomorph.morph(old, next, {
    morphStyle: 'outerHTML',
    // This option also skips the children of the focused element, so a focused link would keep its old text.
    ignoreActiveValue: focused?.matches('input, textarea, select') === true,
    restoreFocus: true,
    callbacks: {
      beforeNodeMorphed: (node, other) =>
        !selectedBlocks.includes(node) && !isSameTime(node, other) && !isPreserved(node),
      beforeNodeRemoved: (node) => !selectedBlocks.some((block) => node.contains(block)),
      beforeAttributeUpdated: (name, element) => !isPreservedAttribute(element, name),
    },
  });
  for (const { element, left, top } of scrollPositions) {
    if (element.scrollLeft !== left) element.scrollLeft = left;
    if (element.scrollTop !== top) element.scrollTop = top;
  }
  if (focused instanceof HTMLElement && document.activeElement !== focused)
    findReplacement(focused)?.focus({ preventScroll: true });
}

/** Returns true if a live update must not change the element: a filter form, or an element with `data-preserve`. */
function isPreserved(node: Node): boolean {
  return node instanceof Element && node.matches('form[method="get"], [data-preserve]');
}

/**
 * Returns true if a live update must not change this attribute. That applies to `open` on a `<details>` element, and to
 * each attribute that the element lists in `data-preserve-attributes`.
 */
function isPreservedAttribute(element: Element, name: string): boolean {
  if (element.nodeName === 'DETAILS' && name === 'open') return true;
  return element.getAttribute('data-preserve-attributes')?.split(' ').includes(name) === true;
}

/**
 * Finds an element again after a page update. If the update removed the element, this returns the one with the same ID
 * or link target.
 */
function findReplacement(element: HTMLElement): HTMLElement | null {
  if (element.isConnected) return element;
  const href = element.getAttribute('href');
  const selector = element.id === '' ? href && `main a[href="${CSS.escape(href)}"]` : `#${CSS.escape(element.id)}`;
  return selector === null ? null : document.querySelector<HTMLElement>(selector);
}

/** Returns the block elements that contain the start or the end of the text selection. */
export function getSelectedBlocks(): Node[] {
  const selection = getSelection();
  if (selection === null || selection.isCollapsed) return [];
  return [selection.anchorNode, selection.focusNode].flatMap((node) => {
    const element = node instanceof Element ? node : node?.parentElement;
    return element?.closest(`main :is(${textBlockSelector})`) ?? [];
  });
}

/**
 * Returns true if both nodes are `<time>` elements with the same timestamp. A page update skips such elements, because
 * the browser script maintains their text.
 */
function isSameTime(old: Node, next: Node): boolean {
  return (
    old instanceof HTMLTimeElement && next.nodeName === 'TIME' && old.dateTime === (next as HTMLTimeElement).dateTime
  );
}
