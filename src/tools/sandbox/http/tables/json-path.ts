import { isRecord } from '../../json.ts';

type Step = (value: unknown) => unknown[];

/**
 * Compiles the JSONPath of a printer column into a function that returns the first match. Supports `.a.b`, `['a']`,
 * `[0]`, `[-1]`, `[*]` and `[?(@.type=="Ready")]`. A path with any other syntax never matches.
 */
export function compileJsonPath(path: string): (object: object) => unknown {
  const steps = parseSteps(path);
  if (steps === undefined) return () => undefined;
  return (object) => steps.reduce<unknown[]>((found, step) => found.flatMap(step), [object])[0];
}

const FIELD = /^\.?((?:[^.[\\]|\\.)+)/;
const QUOTED = /^\[(?:'([^']*)'|"([^"]*)")\]/;
const INDEX = /^\[(-?\d+)\]/;
const WILDCARD = /^(?:\[\*\]|\.\*)/;
const FILTER = /^\[\?\(\s*@((?:[^()'"=!<>\s]|\\.)+)\s*(?:(==|!=)\s*("[^"]*"|'[^']*'|[^\s()]+)\s*)?\)\]/;

function parseSteps(path: string): Step[] | undefined {
  const steps: Step[] = [];
  let rest = path;
  while (rest !== '') {
    const [length, step] = parseNextStep(rest) ?? [];
    if (length === undefined || step === undefined) return undefined;
    steps.push(step);
    rest = rest.slice(length);
  }
  return steps;
}

function parseNextStep(path: string): [number, Step] | undefined {
  const wildcard = WILDCARD.exec(path);
  if (wildcard !== null) return [wildcard[0].length, childrenOf];
  const filter = FILTER.exec(path);
  if (filter !== null) return [filter[0].length, filterStep(filter[1] ?? '', filter[2], filter[3])];
  const index = INDEX.exec(path);
  if (index !== null)
    return [index[0].length, (value) => (Array.isArray(value) ? toMatches(value.at(Number(index[1]))) : [])];
  const quoted = QUOTED.exec(path);
  if (quoted !== null) return [quoted[0].length, fieldStep(quoted[1] ?? quoted[2] ?? '')];
  const field = FIELD.exec(path);
  if (field !== null) return [field[0].length, fieldStep((field[1] ?? '').replaceAll(/\\(.)/g, '$1'))];
  return undefined;
}

function fieldStep(name: string): Step {
  return (value) => (isRecord(value) ? toMatches(value[name]) : []);
}

function toMatches(value: unknown): unknown[] {
  return value === undefined ? [] : [value];
}

function childrenOf(value: unknown): unknown[] {
  if (Array.isArray(value)) return value as unknown[];
  return isRecord(value)
    ? Object.keys(value)
        .sort()
        .map((key) => value[key])
    : [];
}

function filterStep(path: string, operator: string | undefined, literal = ''): Step {
  const read = compileJsonPath(path);
  const expected = parseLiteral(literal);
  const matchesFilter = (item: unknown): boolean => {
    if (!isRecord(item)) return false;
    const value = read(item);
    return value !== undefined && (operator === undefined || (value === expected) === (operator === '=='));
  };
  return (value) => childrenOf(value).filter(matchesFilter);
}

function parseLiteral(text: string): unknown {
  if (text === 'true' || text === 'false') return text === 'true';
  const quoted = /^(["'])(.*)\1$/.exec(text);
  return quoted === null ? Number(text) : quoted[2];
}
