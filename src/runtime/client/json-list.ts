import { Buffer } from 'node:buffer';

/** The list object without its items, and the total size of the response in bytes. */
export interface JsonListResult {
  readonly envelope: unknown;
  readonly bytes: number;
}

/**
 * Streams a JSON object that contains one array, such as a Kubernetes list, and calls `onElement` as soon as each
 * element is complete. At most one element is buffered as text.
 * @throws SyntaxError if the input is not valid JSON.
 */
export async function readJsonList(
  chunks: AsyncIterable<Uint8Array>,
  onElement: (element: unknown) => void,
): Promise<JsonListResult> {
  const envelope: Uint8Array[] = [];
  let element: Uint8Array[] = [];
  let bytes = 0;
  let depth = 0;
  let isInList = false;
  let isInString = false;
  let isEscaped = false;
  for await (const chunk of chunks) {
    bytes += chunk.length;
    /** The offset of the first byte of this chunk that is not buffered yet. */
    let start = 0;
    for (let index = 0; index < chunk.length; index++) {
      const byte = chunk[index];
      if (isInString) {
        isInString = isEscaped || byte !== QUOTE;
        isEscaped = !isEscaped && byte === BACKSLASH;
      } else if (byte === QUOTE) {
        isInString = true;
      } else if (byte === OPEN_BRACE || byte === OPEN_BRACKET) {
        depth++;
        if (byte === OPEN_BRACKET && depth === 2) {
          isInList = true;
          envelope.push(chunk.subarray(start, index + 1));
        }
        if (isInList && depth === 3) start = index;
      } else if (byte === CLOSE_BRACE || byte === CLOSE_BRACKET) {
        depth--;
        if (!isInList) continue;
        if (depth === 2) {
          element.push(chunk.subarray(start, index + 1));
          onElement(parse(element));
          element = [];
        } else if (depth === 1) {
          isInList = false;
          start = index;
        }
      }
    }
    // Buffer the rest of the chunk, unless it is only the separator between two elements.
    if (!isInList) envelope.push(chunk.subarray(start));
    else if (depth > 2) element.push(chunk.subarray(start));
  }
  return { envelope: parse(envelope), bytes };
}

function parse(parts: readonly Uint8Array[]): unknown {
  return JSON.parse(Buffer.concat(parts).toString('utf8'));
}

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const OPEN_BRACE = 0x7b;
const CLOSE_BRACE = 0x7d;
const OPEN_BRACKET = 0x5b;
const CLOSE_BRACKET = 0x5d;
