/** Reads what a real program has written to its termination log. */

import { existsSync, readFileSync } from 'node:fs';
import { expect } from 'vitest';
import type { ResultType } from '../../src/machines/resources/pods/result.ts';
import { createRenderContext } from './render-context.ts';
import { parseResultMessage } from '../../src/kube/result-message.ts';

/** Returns the result in a termination log, or undefined if the log is empty. */
export function readResult(path: string) {
  const text = existsSync(path) ? readFileSync(path, 'utf8') : '';
  const result = parseResultMessage(text);
  expect(Buffer.byteLength(text)).toBeLessThanOrEqual(4096);
  expect(result === undefined, text).toBe(text === '');
  return result;
}

/** Returns `params` as the operator reads them. Throws if they do not match the schema. */
export function validateParams<Params>(type: ResultType<Params>, params: unknown): Params {
  const text = JSON.stringify(params);
  return (
    type.read(createRenderContext(), 'job', { jobOutputs: { job: text } }) ?? expect.fail(`invalid result: ${text}`)
  );
}

export const readParams = <Params>(type: ResultType<Params>, path: string): Params =>
  validateParams(type, readResult(path)?.params);
