import { Buffer } from 'node:buffer';

/** What was read of a list: all of it but the items, and how many bytes it was in all. */
export interface JsonListResult {
  readonly envelope: unknown;
  readonly bytes: number;
}

/**
 * Reads a JSON object with one array in it, as every list of Kubernetes is, and gives each element to `take` as soon as
 * it is there: never more than one of them is held as text. Throws a SyntaxError where it is not JSON.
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
    /** Where what is not kept yet begins. */
    let start = 0;
    for (let index = 0; index < chunk.length; index++) {
      const byte = chunk[index];
      if (isInString) {
        if (isEscaped) isEscaped = false;
        else if (byte === BACKSLASH) isEscaped = true;
        else if (byte === QUOTE) isInString = false;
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
        if (isInList && depth === 2) {
          element.push(chunk.subarray(start, index + 1));
          onElement(parse(element));
          element = [];
        }
        if (isInList && depth === 1) {
          isInList = false;
          start = index;
        }
      }
    }
    // Between two elements there is a comma, which nobody needs.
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
