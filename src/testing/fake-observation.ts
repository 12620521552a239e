import { Builtin } from '../kube/object.ts';
import type { KindDefinition } from '../machines/engine/kind.ts';
import { createStepStatus, deletionNotStarted } from '../machines/engine/machine/machine-input.ts';
import type { ClusterObservation, Write } from '../machines/engine/machine/writes.ts';

/** Returns an output for the actor `observe`. The steps in `done` are complete, and the next one has a pending write. */
export function fakeObservation({ stepNames }: KindDefinition, done: readonly string[]): ClusterObservation {
  const steps = stepNames.map((step) => [step, createStepStatus(done.includes(step) ? 'done' : 'todo')] as const);
  const step = stepNames.find((name) => !done.includes(name));
  const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'fake' } };
  const action: Write['action'] = { verb: 'create', type: Builtin.ConfigMap, object };
  return {
    input: { lifecycle: 'live', deletion: deletionNotStarted, steps: Object.fromEntries(steps) },
    writes: step === undefined ? [] : [{ step, action }],
  };
}
