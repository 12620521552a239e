/** Markup that is safe to send as it is. */
export interface Html {
  readonly text: string;
}

type Interpolation = string | number | Html | undefined | false | readonly Interpolation[];

/** Markup from a template: whatever is put in is text and gets escaped, unless it is markup itself. */
export function html(strings: TemplateStringsArray, ...parts: readonly Interpolation[]): Html {
  return {
    text: strings
      .map((string, index) => string + (index < parts.length ? renderInterpolation(parts[index]) : ''))
      .join(''),
  };
}

/** Text of our own that is markup already, such as a style sheet or a picture. */
export function unescapedHtml(text: string): Html {
  return { text };
}

function renderInterpolation(part: Interpolation): string {
  if (part === undefined || part === false) return '';
  if (typeof part === 'string' || typeof part === 'number') return escapeHtml(String(part));
  return 'text' in part ? part.text : part.map(renderInterpolation).join('');
}

const entities: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&#39;',
};

/** Safe in an element and between quotes; what no document may hold, or shows it in another order, is shown as �. */
function escapeHtml(text: string): string {
  return text
    .toWellFormed()
    .replaceAll(/[&<>"']/g, (character) => entities[character] ?? '')
    .replaceAll(/[\u0000-\u0008\u000b\u000c\u000e-\u001f\u007f-\u009f\ufffe\uffff\p{Bidi_Control}]/gu, '\ufffd');
}
