import { isRecord, type JsonObject } from '../../json.ts';

/** Parses JSON. Syntax errors use the wording of Go's JSON decoder. */
export function parseJsonWithGoErrors(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new SyntaxError(goSyntaxErrorMessage(text, error), { cause: error });
  }
}

/**
 * Parses a JSON object and treats null as an empty object. `goType` is the API server's target type, which appears in
 * the error message.
 */
export function parseJsonObjectWithGoErrors(text: string, goType: string): JsonObject {
  const value = parseJsonWithGoErrors(text);
  if (value === null) return {};
  if (isRecord(value)) return value;
  const jsonType = Array.isArray(value) ? 'array' : typeof value === 'boolean' ? 'bool' : typeof value;
  throw new SyntaxError(`json: cannot unmarshal ${jsonType} into Go value of type ${goType}`);
}

/** Returns the paths of keys that occur more than once in the same JSON object. */
export function findDuplicateJsonKeys(text: string): string[] {
  const found: string[] = [];
  const stack: { readonly path: string; readonly keys: Set<string> | undefined; key: string; index: number }[] = [];
  for (const [token] of text.matchAll(TOKEN)) {
    const top = stack.at(-1);
    if (token === '{' || token === '[') {
      const path =
        top === undefined ? '' : top.keys === undefined ? `${top.path}[${top.index}]` : joinPath(top.path, top.key);
      stack.push({ path, keys: token === '{' ? new Set() : undefined, key: '', index: 0 });
    } else if (token === '}' || token === ']') {
      stack.pop();
    } else if (token === ',') {
      if (top !== undefined) top.index++;
    } else if (token.endsWith(':') && top?.keys !== undefined) {
      top.key = String(JSON.parse(token.slice(0, -1).trim()));
      if (top.keys.has(top.key)) found.push(joinPath(top.path, top.key));
      top.keys.add(top.key);
    }
  }
  return found;
}

const TOKEN = /"(?:[^"\\]|\\.)*"(?:\s*:)?|[{}[\],]/g;

function joinPath(path: string, key: string): string {
  return path === '' ? key : `${path}.${key}`;
}

function goSyntaxErrorMessage(text: string, error: unknown): string {
  const message = error instanceof Error ? error.message : '';
  const position = Number(/at position (\d+)/.exec(message)?.[1] ?? text.length);
  const character = text[position];
  if (character === undefined || /unexpected end/i.test(message)) return 'unexpected end of JSON input';
  return `invalid character '${character}' looking for beginning of value`;
}
