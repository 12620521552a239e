/** Splits a text into documents as kubectl does. Source: `pkg/util/yaml/decoder.go` in k8s.io/apimachinery. */
import { countLines, errorAt, ManifestSyntaxError, type Source } from './errors.ts';
import { parseJsonObjects } from './json.ts';
import { maxAliasGrowth, maxFileBytes } from './limits.ts';
import { parseYamlDocument } from './yaml.ts';

export interface ParseOptions {
  /** Rejects a map that repeats a key. By default, the last value applies. */
  readonly uniqueKeys?: boolean;
}

/** A value, and the line on which its document starts. */
interface ParsedDocument {
  readonly value: unknown;
  readonly line: number;
}

/**
 * Parses YAML or JSON. Yields each document that is not empty, or its first error. `file` is the name of the input in
 * messages.
 */
export function* parseDocuments(
  input: string,
  file: string,
  { uniqueKeys = false }: ParseOptions = {},
): Generator<ParsedDocument | ManifestSyntaxError> {
  const context = { uniqueKeys, aliasBudget: Math.min(input.length * maxAliasGrowth, maxFileBytes) };
  for (const source of splitDocuments(input, file)) {
    try {
      if (source.line === 1 && /^\s*\{\s*"/.test(source.text)) yield* parseJsonObjects(source, uniqueKeys);
      else {
        const value = parseYamlDocument(source, context);
        if (value !== null) yield { value, line: source.line };
      }
    } catch (error) {
      if (!(error instanceof ManifestSyntaxError)) throw error;
      yield error;
    }
  }
}

/**
 * Parses a text with at most one document. Returns null if it has none.
 *
 * @throws ManifestSyntaxError
 */
export function parseValue(input: string, file: string, options?: ParseOptions): unknown {
  const [first, second] = parseDocuments(input, file, options);
  if (first instanceof Error) throw first;
  if (second instanceof Error) throw second;
  if (second) throw new ManifestSyntaxError('SECOND_DOCUMENT', { file, line: second.line });
  return first?.value ?? null;
}

/** @throws ManifestSyntaxError for an invalid separator. */
function* splitDocuments(input: string, file: string): Generator<Source> {
  const text = input.replaceAll(/\r?\r\n|\r/g, '\n').replace(/(?<!\n)$/, '\n');
  const whole = { file, line: 1, text };
  const hasCarriageReturns = /\r[^\r\n]/.test(input);
  let [start, line] = [0, 1];
  const cut = (end: number): Source => ({ file, line, text: text.slice(start, end).replace(/^\uFEFF/, '') });
  for (const { 0: separator, index } of text.matchAll(/(?<![^\n])---[^\n]*\n/g)) {
    if (hasCarriageReturns) throw errorAt(whole, index, 'CARRIAGE_RETURN');
    if (!/^---\s*(?:#|$)/.test(separator)) throw errorAt(whole, index, 'SEPARATOR');
    // A separator without text before it is part of the next document.
    if (index === start) continue;
    yield cut(index);
    line += countLines(text.slice(start, index)) + 1;
    start = index + separator.length;
  }
  yield cut(text.length);
}
