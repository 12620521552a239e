import { it, type TestAPI, type TestFunction } from 'vitest';

/**
 * Selects the shared scenarios to register. The sample contains the scenarios that depend most on real Kubernetes
 * behavior: defaulting, server-side apply, RBAC, garbage collection and the workload controllers.
 */
export type ScenarioSelection = 'sample' | 'all';

type Register = ((title: string, test: TestFunction) => void) & Pick<TestAPI, 'each'>;

const registerNothing: Register = Object.assign(() => {}, { each: () => () => {} });

/** Returns `itInSample`, which always registers a test, and `it`, which does so only if all scenarios are selected. */
export function testRegistrarsFor(selection: ScenarioSelection): {
  readonly it: Register;
  readonly itInSample: Register;
} {
  return { it: selection === 'all' ? it : registerNothing, itInSample: it };
}
