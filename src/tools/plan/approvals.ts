/** Finds and grants the approvals for which the resources of a simulation wait. */
import { getOperatorOf } from '../../machines/engine/operator-definition.ts';
import { getStoredRevision } from '../../machines/engine/revision.ts';
import { describeObject, type Change } from './manifests.ts';
import type { Recorder } from './recorder.ts';
import { isBackupApproval, type Finding, type Plan } from './schema.ts';
import type { Simulation } from './simulation.ts';

export function listApprovals(simulation: Simulation): Plan['approvals'] {
  const annotation = getOperatorOf(simulation.kinds).annotations.approveChange;
  return simulation.listUnready().flatMap((cr) => {
    const approval = getStoredRevision(cr)?.approval;
    return approval === undefined ? [] : { resource: describeObject(cr), annotation, ...approval };
  });
}

/**
 * Notes the upgrades that wait for a backup now, and returns a function that lists those that have started since. Their
 * versions are already in the spec, so a revert of the planned change does not undo them.
 */
export function watchWaitingUpgrades(simulation: Simulation): () => Finding[] {
  const listWaiting = () => listApprovals(simulation).filter(isBackupApproval);
  const metadataOf = (resource: string) =>
    simulation.listObjects().find((object) => describeObject(object) === resource)?.metadata;
  const earlier = listWaiting().map((approval) => ({ approval, before: metadataOf(approval.resource) }));
  return () =>
    earlier.flatMap(({ approval: { resource, annotation }, before }) => {
      const after = metadataOf(resource);
      if (after === undefined || listWaiting().some((each) => each.resource === resource)) return [];
      // An edit that ends the wait without an approval withdraws the upgrade.
      const isWithdrawn =
        after.generation !== before?.generation &&
        after.annotations?.[annotation] === before?.annotations?.[annotation];
      const message = 'The upgrade that has waited for a backup starts, and only a restore can undo it';
      return isWithdrawn ? [] : { resource, object: resource, message };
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
