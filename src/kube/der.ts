/** Reads the ASN.1 encoding DER (ITU-T X.690). */

/** A value in the encoding DER. */
export interface Element {
  readonly tag: number;
  readonly content: Buffer;
  /** The offset after the element. */
  readonly end: number;
}

/** Splits DER into its elements. It ignores a truncated last element. */
export function readElements(der: Buffer = Buffer.alloc(0)): Element[] {
  const elements: Element[] = [];
  for (let offset = 0; offset + 2 <= der.length;) {
    const [tag, size] = [der[offset]!, der[offset + 1]!];
    const start = offset + 2 + (size < 0x80 ? 0 : size - 0x80);
    offset = start + (size < 0x80 ? size : toNumber(der.subarray(offset + 2, start)));
    if (offset <= der.length) elements.push({ tag, content: der.subarray(start, offset), end: offset });
  }
  return elements;
}

export const toNumber = (bytes: Buffer): number => bytes.reduce((sum, byte) => sum * 256 + byte, 0);
export const childrenOf = (element: Element | undefined): Element[] => readElements(element?.content);
export const findChild = (element: Element | undefined, tag: number) =>
  childrenOf(element).find((each) => each.tag === tag);

export function formatOid(element: Element | undefined): string {
  const arcs = [0];
  for (const byte of element?.content ?? []) {
    arcs.push(arcs.pop()! * 128 + (byte & 0x7f));
    if (byte < 0x80) arcs.push(0);
  }
  const [first = 0, ...others] = arcs.slice(0, -1);
  const root = Math.min(2, Math.floor(first / 40));
  return [root, first - 40 * root, ...others].join('.');
}
