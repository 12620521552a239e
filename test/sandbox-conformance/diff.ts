import type { HttpExchange } from './run-scenario.ts';

export interface ResponseDifference {
  /** The location in the response, such as `body.metadata.generation`. */
  readonly path: string;
  readonly expected: unknown;
  readonly got: unknown;
}

/** Compares a recorded response with an actual one. A missing value is reported as undefined. */
export function diffResponses(expected: HttpExchange, actual: HttpExchange): ResponseDifference[] {
  return [...compare(expected.response, actual.response, '')];
}

function* compare(expected: unknown, actual: unknown, path: string): Generator<ResponseDifference> {
  if (Array.isArray(expected) && Array.isArray(actual)) {
    const length = Math.max(expected.length, actual.length);
    for (let i = 0; i < length; i++) yield* compare(expected[i], actual[i], `${path}[${i}]`);
  } else if (isRecord(expected) && isRecord(actual)) {
    for (const key of new Set([...Object.keys(expected), ...Object.keys(actual)])) {
      yield* compare(expected[key], actual[key], path === '' ? key : `${path}.${key}`);
    }
  } else if (!Object.is(expected, actual)) yield { path, expected, got: actual };
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
