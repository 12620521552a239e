/** Why input cannot be read. No message quotes the input, because it can contain Secrets. */
import type { ErrorCode } from 'yaml';
import { maxAliasGrowth, maxDepth, maxDocumentTokens, maxFileBytes } from './limits.ts';

const causes = {
  ENCODING: 'invalid UTF-8. Save the file as UTF-8',
  CHARACTER:
    'invisible character, such as a control character or a byte order mark. Remove it, and save the file as UTF-8',
  CARRIAGE_RETURN: 'kubectl does not separate documents in a file with CR line ends. Save the file with LF line ends',
  SEPARATOR: 'only a comment may follow ---. Start the document on the next line',
  MULTIPLE_DOCS: 'kubectl ignores the text from here to the next ---. Separate documents with ---',
  SECOND_DOCUMENT: 'the input must have only one document',
  BAD_DIRECTIVE: 'kubectl does not accept YAML directives. Remove the line that starts with %',
  JSON: 'invalid JSON. Check the quotes, commas and brackets. If the text is YAML, start it with a line of ---',
  YAML: 'invalid YAML. Check the indentation, and quote values with special characters',
  BAD_INDENT: 'invalid YAML. Check the indentation. Close each [ and {, and indent their lines more than their key',
  MISSING_CHAR:
    'invalid YAML. A quote, bracket, comma, colon or space is missing. Indent the lines of a quoted value more than its key',
  NO_BREAK_SPACE: 'invalid YAML. The line has a no-break space (U+00A0). Replace it with a space',
  TAB_AS_INDENT: 'invalid YAML. Indent with spaces instead of tabs',
  BLOCK_AS_IMPLICIT_KEY: 'invalid YAML. Check the indentation, and quote a value that contains a colon and a space',
  BAD_DQ_ESCAPE: 'invalid YAML. In double quotes, write a backslash as \\\\',
  TAG_RESOLVE_FAILED: 'unsupported YAML tag. Quote a value that starts with !',
  BAD_ALIAS: 'unknown or invalid YAML alias (*name) or anchor (&name). Quote a value that starts with * or &',
  FLOW_VALUE: 'inside [] and {}, quote a value that contains ?, or that starts or ends with a colon',
  BLANK_LINE: 'this value has an ambiguous blank line, after a backslash or at its end. Remove that line',
  MERGE: 'the value of << must be a map or a list of maps',
  NON_STRING_KEY: 'this key is not a string. Quote the key, or the value that starts with {{',
  DUPLICATE_KEY: 'the map already has this key',
  NUMBER: `a number must be finite, and an integer must be within ±${Number.MAX_SAFE_INTEGER}. Quote the value`,
  DEPTH: `more than ${maxDepth} levels of nesting`,
  TOKENS: `the YAML document has more than ${maxDocumentTokens} tokens. Split it into several documents, or use JSON`,
  ALIAS_GROWTH: `YAML aliases (*name) add more than ${maxAliasGrowth} times the size of the input, or more than ${maxFileBytes / 2 ** 20} MiB`,
} as const;

export type Cause = keyof typeof causes;

/** Input that cannot be read. */
export class ManifestError extends Error {}

/** A place in the input. `line` starts at 1. */
interface Location {
  readonly file: string;
  readonly line: number;
}

/** An error at a line of the input. `code` is a cause, or a syntax error of the YAML library. */
export class ManifestSyntaxError extends ManifestError {
  readonly code: Cause | ErrorCode;
  readonly line: number;
  /** The message without the location. */
  readonly detail: string;

  constructor(code: Cause | ErrorCode, { file, line }: Location) {
    const detail = code in causes ? causes[code as Cause] : causes.YAML;
    super(`${file}:${line}: ${detail}`);
    this.code = code;
    this.line = line;
    this.detail = detail;
  }
}

/** A text with LF line ends, and the location of its start. */
export interface Source extends Location {
  readonly text: string;
}

export function errorAt({ file, line, text }: Source, offset: number, code: Cause | ErrorCode): ManifestSyntaxError {
  // An error at the end of the text belongs to the last line.
  return new ManifestSyntaxError(code, {
    file,
    line: line + countLines(text.slice(0, Math.min(offset, text.length - 1))),
  });
}

/** Returns the number of line ends. */
export function countLines(text: string): number {
  let count = 0;
  for (let index = text.indexOf('\n'); index >= 0; index = text.indexOf('\n', index + 1)) count++;
  return count;
}
