/**
 * Stops untrusted text from manipulating a terminal. Control characters, bidirectional text controls and lone
 * surrogates become U+FFFD. Tabs and newlines are kept.
 */
export function sanitizeForTerminal(text: string): string {
  return text.toWellFormed().replaceAll(/[\u0000-\u0008\u000b-\u001f\u007f-\u009f\p{Bidi_Control}]/gu, '\ufffd');
}

/** Keeps untrusted text on one line. Control characters and bidirectional text controls become JSON escape sequences. */
export function escapeControlCharacters(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu, (character) =>
    character < ' ' ? JSON.stringify(character).slice(1, -1) : toUnicodeEscape(character),
  );
}

/** Returns the escape sequence of one UTF-16 code unit, as JSON, YAML and JavaScript read it. */
export const toUnicodeEscape = (character: string): string =>
  `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;

export function quoteShellWord(word: string): string {
  return `'${word.replaceAll("'", String.raw`'\''`)}'`;
}
