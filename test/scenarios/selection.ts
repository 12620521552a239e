import { it, type TestAPI, type TestFunction } from 'vitest';

/**
 * Selects whether a suite runs all scenarios or only a sample. The sample contains the scenarios that depend most on
 * real Kubernetes behavior: defaulting, server-side apply, RBAC, garbage collection and the workload controllers.
 */
export type ScenarioSelection = 'sample' | 'all';

type Register = ((title: string, test: TestFunction) => void) & Pick<TestAPI, 'each'>;

const registerNothing: Register = Object.assign(() => {}, { each: () => () => {} });

/**
 * Returns two functions that declare tests. A test declared with `itInSample` always runs. A test declared with `it`
 * runs only if `selection` is `all`.
 */
export function testRegistrarsFor(selection: ScenarioSelection): {
  readonly it: Register;
  readonly itInSample: Register;
} {
  return { it: selection === 'all' ? it : registerNothing, itInSample: it };
}
