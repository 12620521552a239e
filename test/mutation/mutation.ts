/** A known bug that the tests must detect. README.md in this folder explains how to add one. */
export interface Mutation {
  /** Stable name. The `detects-mutation:` comments of the Galera simulator refer to it. */
  readonly id: string;
  /** The bug and its effect. */
  readonly description: string;
  /** The source edits that introduce the bug, applied in order. */
  readonly edits: readonly MutationEdit[];
}

/**
 * A source edit that replaces one piece of code. The patterns `before`, `code` and `after` are joined in that order.
 * Together they must match exactly one place in the Python and shell files in `src`.
 */
export interface MutationEdit {
  /** A pattern for the text directly before `code`. It helps to locate the edit and is not replaced. */
  readonly before?: string;
  /** The code to replace. If it is omitted, the replacement is inserted between `before` and `after`. */
  readonly code?: string;
  /** A pattern for the source text that follows `code`. The edit leaves this text unchanged. */
  readonly after?: string;
  /**
   * The text that replaces `code`. If it is omitted, `code` is deleted. The text can use metavariables (named captures)
   * from this edit and earlier edits.
   */
  readonly replacement?: string;
}

/** File contents by path. */
export type FileContentsByPath = ReadonlyMap<string, string>;

/**
 * Returns the new contents of the files that the mutation changes.
 *
 * @throws If the patterns of an edit do not match exactly once in `sources`.
 */
export function applyMutation(sources: FileContentsByPath, { id, edits }: Mutation): FileContentsByPath {
  const changed = new Map<string, string>();
  const captures: Record<string, string> = {};
  for (const edit of edits) {
    const pattern = compile(edit);
    const matches = [...new Map([...sources, ...changed])].flatMap(([path, text]) =>
      [...blankComments(text).matchAll(pattern)].map((match) => ({ path, text, match })),
    );
    const [first] = matches;
    if (first === undefined || matches.length > 1) {
      const places = matches.map(({ path, text, match }) => `${path}:${lineNumberAt(text, match.index)}`);
      throw new StaleMutationError(id, edit, places);
    }
    const { path, text, match } = first;
    Object.assign(captures, match.groups);
    const replacement = (edit.replacement ?? '').replaceAll(/\$(?:\$\$)?([A-Z][A-Z_]*)/g, (variable, name: string) => {
      const value = captures[name];
      if (value === undefined) throw new Error(`Mutation ${id} uses ${variable}, which no pattern defines.`);
      return value;
    });
    const [start, end] = match.indices?.groups?.['code'] ?? [];
    changed.set(path, text.slice(0, start) + replacement + text.slice(end));
  }
  return changed;
}

/** Returns the 1-based line number of a character offset. */
function lineNumberAt(text: string, offset: number): number {
  return text.slice(0, offset).split('\n').length;
}

class StaleMutationError extends Error {
  constructor(id: string, { before, code, after }: MutationEdit, places: readonly string[]) {
    const advice =
      places.length === 0
        ? 'matches nothing in src. Update the pattern to the current code.'
        : `matches ${places.join(', ')}. Add context so that it matches only the intended code.`;
    super(
      `Mutation ${id} is stale. The pattern\n\n  ${[before, code, after].filter(Boolean).join(' ')}\n\n` +
        `${advice} See test/mutation/README.md.`,
    );
    this.name = 'StaleMutationError';
  }
}

/** Replaces comments with spaces, which preserves offsets. */
function blankComments(text: string): string {
  const comment = /(?<!\S)# .*/g;
  return text.replaceAll(comment, (found) => found.replaceAll(/./g, ' '));
}

/** Whitespace, including shell line continuations. */
const gap = String.raw`(?:\s|\\+\n)*`;

/**
 * Matches the shortest code fragment that has balanced brackets (up to five levels deep) and no top-level semicolon.
 */
const balanced = (() => {
  let brackets = String.raw`[(\[{][^()\[\]{}]*[)\]}]`;
  for (let depth = 1; depth < 5; depth++) brackets = String.raw`[(\[{](?:[^()\[\]{}]|${brackets})*[)\]}]`;
  return String.raw`(?:[^()\[\]{};]|${brackets})+?`;
})();

function compile({ before = '', code = '', after = '' }: MutationEdit): RegExp {
  const defined = new Set<string>();
  const compileToken = (token: string): string => {
    if (token === '$$$') return balanced;
    const [, isCode, name] = /^\$(\$\$)?([A-Z_]+)$/.exec(token) ?? [];
    if (name !== undefined) {
      if (defined.has(name)) return String.raw`\k<${name}>`;
      defined.add(name);
      return `(?<${name}>${isCode === undefined ? String.raw`\b\w+\b` : balanced})`;
    }
    if (/^\w/.test(token)) return String.raw`\b${token}\b`;
    if (`'"`.includes(token)) return `['"]`;
    // Makes a comma optional before a closing bracket, because formatters add and remove trailing commas.
    if (token === ',') return String.raw`(?:,|(?=[)\]}]))`;
    return ')]}'.includes(token) ? `(?:,${gap})?\\${token}` : `\\${token}`;
  };
  const compilePattern = (pattern: string): string =>
    (pattern.match(/\$\$\$[A-Z_]*|\$[A-Z][A-Z_]*|\w+|\S/g) ?? []).map(compileToken).join(gap);
  const parts = [compilePattern(before), `(?<code>${compilePattern(code)})`, compilePattern(after)];
  return new RegExp(parts.filter(Boolean).join(gap), 'dg');
}
