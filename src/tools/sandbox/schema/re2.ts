import { notEmulatedError } from '../status-errors.ts';
import { memoizeRecent } from '../../../kube/memoize.ts';

/**
 * Translates a Go (RE2) regular expression into an equivalent JavaScript one. Throws `Unsupported` for syntax that the
 * two engines could interpret differently.
 */
export const compileGoRegExp = memoizeRecent(2000, translate);

function translate(source: string): RegExp {
  const throwUnsupported = (feature: string): never => {
    throw notEmulatedError(`${feature} in the regular expression ${source}`);
  };
  const ignoreCase = source.startsWith('(?i)');
  let rest = ignoreCase ? source.slice(4) : source;
  let out = '';
  let inClass = false;
  const consume = (pattern: RegExp): string | undefined => {
    const text = pattern.exec(rest)?.[0];
    if (text !== undefined) rest = rest.slice(text.length);
    return text;
  };
  const translateOutsideClass = (): string => {
    const opening = consume(/^\[\^?\]?/);
    const repeat = consume(/^\{\d+(,\d*)?\}/);
    inClass = opening !== undefined;
    // Escape a `]` that directly follows the opening bracket of a character class. Go reads it as a literal, but
    // JavaScript would close the class.
    if (opening !== undefined) return opening.replace(']', '\\]');
    if (repeat !== undefined)
      return (repeat.match(/\d+/g) ?? []).some((count) => Number(count) > 1000) ? throwUnsupported(repeat) : repeat;
    const char = consume(/^(\(\?:|[^])/u) ?? '';
    if (char === '(' && rest.startsWith('?')) throwUnsupported(`(${rest.slice(0, 2)}`);
    return char === '.' ? '[^\\n]' : char;
  };
  while (rest.length > 0) {
    const escape = consume(/^\\(x\{[0-9a-fA-F]+\}|x[0-9a-fA-F]{2}|[^])?/u);
    if (escape !== undefined) {
      out += translateEscape(escape, inClass) ?? throwUnsupported(escape);
    } else if (inClass) {
      if (/^\[[:.=]/.test(rest)) throwUnsupported('a named class');
      const char = consume(/^[^]/u) ?? '';
      if (char === ']') inClass = false;
      out += char === '[' ? '\\[' : char;
    } else {
      out += translateOutsideClass();
    }
  }
  if (ignoreCase && /\\b/i.test(out)) throwUnsupported('\\b with (?i)');
  try {
    return new RegExp(out, ignoreCase ? 'iu' : 'u');
  } catch {
    return throwUnsupported('the syntax');
  }
}

/** Translates a Go escape sequence to JavaScript. Returns undefined if it is not supported. */
function translateEscape(escape: string, inClass: boolean): string | undefined {
  const code = /^\\x\{?([0-9a-fA-F]+)/.exec(escape)?.[1];
  if (code !== undefined) return Number.parseInt(code, 16) > 0x10ffff ? undefined : `\\u{${code}}`;
  const char = escape.slice(1);
  if (char in CONTROL_ESCAPES) return CONTROL_ESCAPES[char];
  if (char in CHARACTER_CLASSES) {
    const members = CHARACTER_CLASSES[char] ?? '';
    if (!inClass) return `[${members}]`;
    return members.startsWith('^') ? undefined : members;
  }
  if (!inClass && (char === 'b' || char === 'B')) return escape;
  if (!inClass && char === 'z') return '$';
  if (!inClass && char === 'A') return '^';
  // Translate escaped ASCII punctuation to a `\u{…}` escape. Go allows any punctuation to be escaped. JavaScript treats
  // the `\u{…}` form as a literal, both inside and outside a character class.
  if (/^[!-/:-@[-`{-~]$/.test(char)) return `\\u{${char.charCodeAt(0).toString(16)}}`;
  return undefined;
}

const CONTROL_ESCAPES: Readonly<Record<string, string>> = {
  a: '\\u{7}',
  f: '\\f',
  n: '\\n',
  r: '\\r',
  t: '\\t',
  v: '\\v',
};
const CHARACTER_CLASSES: Readonly<Record<string, string>> = {
  d: '0-9',
  D: '^0-9',
  s: '\\t\\n\\f\\r ',
  S: '^\\t\\n\\f\\r ',
  w: '0-9A-Za-z_',
  W: '^0-9A-Za-z_',
};
