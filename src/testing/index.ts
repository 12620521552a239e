/**
 * The entry point `openstack-operator/testing`: tests custom resource kinds on a simulated cluster. See
 * docs/reference/library.md.
 */
export { fakeObservation } from './fake-observation.ts';
export type { Invariant } from './model/replay.ts';
export type { LastingCondition } from './model/scenarios.ts';
export { assertModel, runModelTest, type ModelOptions, type ModelReport } from './model/report.ts';
export { runSandbox, type SandboxOptions } from './run-sandbox.ts';
export { conditionOf, createTestCluster, isReady, type TestCluster } from './test-cluster.ts';
