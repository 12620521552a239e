import { Buffer } from 'node:buffer';

/**
 * Yields the documents of a newline-delimited JSON stream. Chunk boundaries may split lines and multi-byte characters.
 * @throws SyntaxError if a line, or the remainder at the end of the stream, is not valid JSON.
 */
export async function* parseJsonLines(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<unknown, void, undefined> {
  // Collect the chunks and join them once per line. Appending to a growing buffer would copy it for every chunk.
  let line: Uint8Array[] = [];
  for await (const chunk of chunks) {
    let start = 0;
    for (let end = chunk.indexOf(NEWLINE); end !== -1; end = chunk.indexOf(NEWLINE, start)) {
      const text = decodeUtf8([...line, chunk.subarray(start, end)]);
      line = [];
      start = end + 1;
      if (text !== '') yield JSON.parse(text);
    }
    if (start < chunk.length) line.push(chunk.subarray(start));
  }
  const rest = decodeUtf8(line);
  if (rest.trim() !== '') yield JSON.parse(rest);
}

const NEWLINE = 0x0a;

function decodeUtf8(parts: readonly Uint8Array[]): string {
  return Buffer.concat(parts).toString('utf8');
}
