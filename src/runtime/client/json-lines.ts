import { Buffer } from 'node:buffer';

/**
 * The JSON documents of a stream that has one to a line, however the lines and their characters are cut into chunks.
 * Throws a SyntaxError when a line, or what is left at the end, is not JSON.
 */
export async function* parseJsonLines(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<unknown, void, undefined> {
  // Joined once for each line: a text that grows with each chunk would be copied with each.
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
