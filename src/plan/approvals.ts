/** Finds and grants the approvals for which the resources of a simulation wait. */
import { getOperatorOf } from '../machines/engine/operator-definition.ts';
import { getStoredRevision } from '../machines/engine/revision.ts';
import { describeObject, type Change } from './manifests.ts';
import type { Recorder } from './recorder.ts';
import type { Plan } from './schema.ts';
import type { Simulation } from './simulation.ts';

export function listApprovals(simulation: Simulation): Plan['approvals'] {
  const annotation = getOperatorOf(simulation.kinds).annotations.approveChange;
  return simulation.listUnready().flatMap((cr) => {
    const approval = getStoredRevision(cr)?.approval;
    return approval === undefined ? [] : { resource: describeObject(cr), annotation, ...approval };
  });
}

/** Grants the approvals, and runs the changes. Resolves to the duration, or to undefined if the list is empty. */
export async function approveAndRun(
  simulation: Simulation,
  approvals: Plan['approvals'],
  recorder?: Recorder,
): Promise<number | undefined> {
  const changes = approvals.map(({ resource, annotation, value }): Change => {
    const { apiVersion, kind, metadata } = simulation.listUnready().find((cr) => describeObject(cr) === resource)!;
    const annotations = { [annotation]: value };
    return { verb: 'patch', object: { apiVersion, kind, metadata: { name: metadata.name, annotations } } };
  });
  return simulation.apply(changes).length === 0 ? undefined : await simulation.run(recorder);
}
