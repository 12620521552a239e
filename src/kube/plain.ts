/** For a terminal: what could steer it, or show words in another order than they are written, is shown as �. */
export function sanitizeForTerminal(text: string): string {
  return text.toWellFormed().replaceAll(/[\u0000-\u0008\u000b-\u001f\u007f-\u009f\p{Bidi_Control}]/gu, '\ufffd');
}
