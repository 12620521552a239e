/** Reads one YAML document with the `yaml` library, and builds the value that kubectl builds. */
import {
  Composer,
  isAlias,
  isScalar,
  isSeq,
  Lexer,
  Parser,
  type CST,
  type ParsedNode,
  type Scalar,
  type YAMLMap,
} from 'yaml';
import { isObject } from '../../kube/difference.ts';
import { errorAt, type Cause, type Source } from './errors.ts';
import { isDeeperThan, maxDepth, maxDocumentTokens } from './limits.ts';
import { mergeTag, scalarTags, unprintable } from './schema.ts';

/** The settings and the state that the documents of a file share. */
export interface YamlContext {
  /** If false, the last of two equal keys applies. */
  readonly uniqueKeys: boolean;
  /** The number of characters of JSON that aliases may still add. */
  aliasBudget: number;
}

/** Returns null for an empty document. */
export function parseYamlDocument(source: Source, context: YamlContext): unknown {
  const invalid = source.text.search(unprintable);
  if (invalid >= 0) throw errorAt(source, invalid, 'CHARACTER');
  if (hasTooManyTokens(source.text)) throw errorAt(source, 0, 'TOKENS');
  // The library's search for equal keys takes quadratic time.
  const composer = new Composer({
    schema: 'failsafe',
    customTags: [...scalarTags],
    resolveKnownTags: false,
    uniqueKeys: false,
  });
  const [document, next] = composer.compose(readTokens(source));
  const error = document?.errors[0] ?? document?.warnings[0];
  if (error) {
    // Text that is copied from a web page often has no-break spaces, which look like spaces.
    const hasNoBreakSpace = /^[^\n]*\u00a0/.test(source.text.slice(source.text.lastIndexOf('\n', error.pos[0]) + 1));
    throw errorAt(source, error.pos[0], hasNoBreakSpace ? 'NO_BREAK_SPACE' : error.code);
  }
  if (next) throw errorAt(source, next.range[0], 'MULTIPLE_DOCS');
  return new ValueBuilder(source, context).build(document?.contents ?? null, 0);
}

/** Counts without storing the tokens. A character yields at most three of them. */
function hasTooManyTokens(text: string): boolean {
  return text.length * 3 > maxDocumentTokens && new Lexer().lex(text).drop(maxDocumentTokens).next().done !== true;
}

/** Runs the library's parser, and stops it at the nesting limit. */
function* readTokens(source: Source): Generator<CST.Token> {
  const parser = new Parser();
  for (const lexeme of new Lexer().lex(source.text)) {
    // The stack also holds the document and the current scalar.
    if (parser.stack.length > maxDepth + 2) throw errorAt(source, parser.offset, 'DEPTH');
    for (const token of parser.next(lexeme)) {
      if (token.type === 'directive') throw errorAt(source, token.offset, 'BAD_DIRECTIVE');
      yield token;
    }
  }
  yield* parser.end();
}

/** Replaces the library's `toJS`, which merges maps in another order and searches the document for each alias. */
class ValueBuilder {
  readonly #source: Source;
  readonly #context: YamlContext;
  /** `value` is undefined until the node ends. */
  readonly #anchors = new Map<string, { readonly node: ParsedNode; value?: unknown }>();

  constructor(source: Source, context: YamlContext) {
    this.#source = source;
    this.#context = context;
  }

  build(node: ParsedNode | null, depth: number, isInFlow = false): unknown {
    if (node === null) return null;
    if (isAlias(node)) return this.#copy(node, this.#anchors.get(node.source)?.value, depth);
    const anchor: { node: ParsedNode; value?: unknown } = { node };
    if (node.anchor !== undefined) {
      if (!/^[\w-]+$/.test(node.anchor)) this.#fail(node, 'BAD_ALIAS');
      this.#anchors.set(node.anchor, anchor);
    }
    if (isScalar(node)) anchor.value = this.#buildScalar(node, isInFlow);
    else if (depth >= maxDepth) this.#fail(node, 'DEPTH');
    else if (isSeq(node)) anchor.value = node.items.map((item) => this.build(item, depth + 1, node.flow));
    else anchor.value = this.#buildMap(node, depth);
    return anchor.value;
  }

  #copy(alias: ParsedNode, value: unknown, depth: number): unknown {
    if (value === undefined) this.#fail(alias, 'BAD_ALIAS');
    const json = JSON.stringify(value);
    this.#context.aliasBudget -= json.length;
    if (this.#context.aliasBudget < 0) this.#fail(alias, 'ALIAS_GROWTH');
    if (isDeeperThan(maxDepth - depth, value)) this.#fail(alias, 'DEPTH');
    return JSON.parse(json);
  }

  #buildScalar(node: Scalar.Parsed, isInFlow: boolean): unknown {
    const { value } = node;
    const ambiguity = findAmbiguity(this.#source.text, node, isInFlow);
    if (ambiguity) this.#fail(node, ambiguity);
    if (Number.isNaN(value) || (typeof value === 'bigint' && !Number.isSafeInteger(Number(value))))
      this.#fail(node, 'NUMBER');
    return typeof value === 'bigint' ? Number(value) : value;
  }

  /** As in kubectl, a merge key overrides the keys before it, and the first map in its list has priority. */
  #buildMap({ items, flow }: YAMLMap.Parsed, depth: number): object {
    const entries = new Map<string, unknown>();
    const names = this.#context.uniqueKeys ? new Set<string>() : undefined;
    for (const { key, value } of items) {
      const name = this.#buildKey(key, depth + 1, flow);
      if (names?.has(name) === true) this.#fail(key, 'DUPLICATE_KEY');
      names?.add(name);
      const built = this.build(value, depth + 1, flow);
      const isMerge =
        name === '<<' && isScalar(key) && (key.tag === undefined ? key.type === 'PLAIN' : key.tag === mergeTag);
      if (!isMerge) {
        entries.set(name, built);
        continue;
      }
      for (const map of isSeq(value) ? (built as unknown[]).toReversed() : [built]) {
        if (!isObject(map)) this.#fail(key, 'MERGE');
        for (const [field, content] of Object.entries(map)) entries.set(field, content);
      }
    }
    return Object.fromEntries(entries);
  }

  #buildKey(key: ParsedNode, depth: number, isInFlow: boolean | undefined): string {
    const name = this.build(key, depth, isInFlow);
    const node = isAlias(key) ? this.#anchors.get(key.source)?.node : key;
    // kubectl rounds a float key to 32 bits, and writes a large or small one with an exponent.
    const isRounded =
      isScalar(node) &&
      typeof node.value === 'number' &&
      !/^-?[1-9][\d.]{0,5}$|^0\.0{0,3}[1-9]\d{0,5}$/.test(String(name));
    if (typeof name === 'object' || isRounded) this.#fail(key, 'NON_STRING_KEY');
    return String(name as string | number | boolean);
  }

  #fail(node: ParsedNode, cause: Cause): never {
    throw errorAt(this.#source, node.range[0], cause);
  }
}

/** Detects the rare forms of a scalar that kubectl and the library read differently. */
function findAmbiguity(text: string, { type, source, range }: Scalar.Parsed, isInFlow: boolean): Cause | undefined {
  const isAt = (offset: number, pattern: RegExp): boolean => pattern.test(text.slice(offset));
  const [start, end] = range;
  if (type === 'PLAIN')
    return isInFlow && (/^:|\?/.test(source) || isAt(end, /^\s*:[,\]}]/)) ? 'FLOW_VALUE' : undefined;
  const raw = text.slice(start, end);
  const hasBlankLine =
    type === 'QUOTE_DOUBLE'
      ? /\\\n[ \t]*\n/.test(raw)
      : /^[|>][-+]?\d/.test(raw) && isAt(start + raw.trimEnd().length, /^\s*\n +\n/);
  return hasBlankLine ? 'BLANK_LINE' : undefined;
}
