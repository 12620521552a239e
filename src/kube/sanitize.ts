/**
 * Stops untrusted text from manipulating a terminal. Control characters, bidirectional text controls and lone
 * surrogates become U+FFFD. Tabs and newlines are kept.
 */
export function sanitizeForTerminal(text: string): string {
  return text.toWellFormed().replaceAll(/[\u0000-\u0008\u000b-\u001f\u007f-\u009f\p{Bidi_Control}]/gu, '\ufffd');
}
