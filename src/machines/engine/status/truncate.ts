import { escapeControlCharacters } from '../../../kube/sanitize.ts';

const maxMessageBytes = 1024;

/** Returns a message as one line of at most `maxBytes` bytes in JSON encoding. It never splits a character. */
export function truncateMessage(message: string, maxBytes = maxMessageBytes): string {
  const text = escapeControlCharacters(message.toWellFormed());
  if (text.length * 6 <= maxBytes) return text;
  let bytes = 0;
  let end = 0;
  let cutIndex = 0;
  for (const character of text) {
    bytes += jsonByteLength(character);
    if (bytes > maxBytes) return `${text.slice(0, cutIndex)}…`;
    end += character.length;
    if (bytes <= maxBytes - 3) cutIndex = end;
  }
  return text;
}

function jsonByteLength(character: string): number {
  const code = character.codePointAt(0) ?? 0;
  if (code < 0x80) return JSON.stringify(character).length - 2;
  return code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
}
