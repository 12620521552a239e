/** Reads JSON objects that follow each other, as jq prints them. */
import { countLines, errorAt, type Source } from './errors.ts';
import { maxDepth } from './limits.ts';

/**
 * Matches a string, a number, a literal or a bracket. The group matches a stray separator or character, for which
 * `JSON.parse` reports no position. A repeated group for the escapes of a string would exhaust the stack.
 */
const token = /"[^]*?(?:"(?<=[^\\](?:\\\\)*")|$)|-?\d[-+.\deE]*|true|false|null|[{}[\]]|([,:]\s*[,:\]}]|[^\s,:])/g;

/** Finds the end of each object, and passes the object to `JSON.parse`. */
export function* parseJsonObjects(source: Source, uniqueKeys: boolean): Generator<{ value: unknown; line: number }> {
  const { text } = source;
  let { line } = source;
  const keysByDepth: Set<string>[] = [];
  let [start, end, depth] = [0, 0, 0];
  for (const { 0: match, 1: stray, index } of text.matchAll(token)) {
    if (stray !== undefined || (depth === 0 && match !== '{')) throw errorAt(source, index, 'JSON');
    if (isRoundedInteger(match)) throw errorAt(source, index, 'NUMBER');
    if (depth === 0) {
      line += countLines(text.slice(start, index));
      start = index;
    }
    if ('{['.includes(match)) depth++;
    if ('}]'.includes(match)) depth--;
    if (depth > maxDepth) throw errorAt(source, index, 'DEPTH');
    if (uniqueKeys && match === '{') keysByDepth[depth] = new Set();
    if (uniqueKeys && /^\s*:/.test(text.slice(index + match.length))) {
      if (keysByDepth[depth]?.has(match) === true) throw errorAt(source, index, 'DUPLICATE_KEY');
      keysByDepth[depth]?.add(match);
    }
    if (depth > 0) continue;
    yield { value: parseJson(source, end, index + 1), line };
    end = index + 1;
  }
  if (text.slice(end).trim() !== '') throw errorAt(source, text.length, 'JSON');
}

/** Returns true for an integer that Go keeps in 64 bits, and that JavaScript would round. */
function isRoundedInteger(text: string): boolean {
  return /^-?\d{16,19}$/.test(text) && !Number.isSafeInteger(Number(text));
}

function parseJson(source: Source, start: number, end: number): unknown {
  try {
    return JSON.parse(source.text.slice(start, end));
  } catch (error) {
    // The message quotes the input, so only its position is used.
    throw errorAt(source, start + Number(/ at position (\d+) \(/.exec(String(error))?.[1] ?? 0), 'JSON');
  }
}
