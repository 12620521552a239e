/**
 * Replaces control characters, bidirectional text controls and lone surrogates with U+FFFD, so that untrusted text
 * cannot manipulate a terminal. Tabs and newlines are kept.
 */
export function sanitizeForTerminal(text: string): string {
  return text.toWellFormed().replaceAll(/[\u0000-\u0008\u000b-\u001f\u007f-\u009f\p{Bidi_Control}]/gu, '\ufffd');
}
