import { afterAll, beforeAll, expect, it } from 'vitest';
import type { ApiServerTarget } from './http.ts';
import { startSandboxTarget } from './sandbox-target.ts';
import { conformanceSuites } from './scenarios/index.ts';
import { checkConformance, withConformanceSetup } from './suite.ts';
import { readTranscript } from './transcript.ts';

/**
 * These tests check that the sandbox (the simulated API server) behaves like a real API server. They replay recorded
 * requests against the sandbox and compare its responses with the recorded ones.
 */
let target: ApiServerTarget;
let finish = (): void => {};
let done: Promise<void>;

beforeAll(async () => {
  target = await startSandboxTarget();
  await new Promise<void>((ready) => {
    done = withConformanceSetup(target, () => {
      ready();
      return new Promise<void>((resolve) => (finish = resolve));
    });
  });
});

afterAll(async () => {
  finish();
  await done;
  await target.close();
});

it.each(conformanceSuites.map((suite) => [suite.name, suite] as const))(
  '%s: every response matches that of a real API server',
  async (name, suite) => {
    const { failures, requests } = await checkConformance(target, suite, readTranscript(name), true);
    expect(requests).toBeGreaterThan(0);
    expect(failures.slice(0, 20)).toEqual([]);
  },
);
