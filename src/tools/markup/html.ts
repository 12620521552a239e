/** Markup that is already escaped and safe to send. */
export interface Html {
  readonly text: string;
}

type Interpolation = string | number | Html | undefined | false | readonly Interpolation[];

/**
 * Template tag that builds markup. Interpolated strings and numbers are escaped, and `Html` values are inserted
 * unchanged.
 */
export function html(strings: TemplateStringsArray, ...parts: readonly Interpolation[]): Html {
  return {
    text: strings
      .map((string, index) => string + (index < parts.length ? renderInterpolation(parts[index]) : ''))
      .join(''),
  };
}

/** Marks trusted text, such as a style sheet or an SVG image, as markup. Never pass user input. */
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

/**
 * Escapes text for element content and quoted attributes. Control characters, noncharacters and bidirectional overrides
 * are replaced with U+FFFD.
 */
function escapeHtml(text: string): string {
  return text
    .toWellFormed()
    .replaceAll(/[&<>"']/g, (character) => entities[character] ?? '')
    .replaceAll(/[\u0000-\u0008\u000b\u000c\u000e-\u001f\u007f-\u009f\ufffe\uffff\p{Bidi_Control}]/gu, '\ufffd');
}
