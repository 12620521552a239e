/** Projects the root causes onto metric labels. The alerts read only these series to decide what has failed (ADR 6). */

import type { KubeObject } from '../../kube/object.ts';
import { isProvisioned } from '../../machines/engine/checkpoint.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { isFault, isLoss, isSameSubject } from '../../machines/engine/status/problem.ts';
import { readStatusCheckpoint, readStoredStatus } from '../../machines/engine/status/stored-status.ts';
import { listRootCauses, type RootCause } from '../../tools/diagnosis/problems.ts';
import { summarizeResource, type ResourceSummary } from '../../tools/diagnosis/summary.ts';

export type Labels = Readonly<Record<string, string>>;

/** For each condition: the status that reports a problem, and the root causes that make it the resource's own. */
const ownConditions: Readonly<Record<string, readonly [string, (cause: RootCause) => boolean]>> = {
  Available: ['False', ({ capabilities }) => capabilities.length > 0],
  Stalled: ['True', ({ problem }) => problem.severity === 'Stalled'],
  Degraded: ['True', ({ problem }) => isFault(problem)],
  Ready: ['False', ({ problem }) => problem.severity !== 'Warning'],
};

/** Returns the labels of each root cause and of each inherited condition. Pass the resources of one namespace. */
export function listProblemLabels(resources: readonly { kind: KindDefinition; cr: KubeObject }[]): {
  problems: Labels[];
  inherited: Labels[];
} {
  const objects = new Map(resources.map(({ kind, cr }) => [summarizeResource(kind, cr), cr]));
  const causes = listRootCauses([...objects.keys()]);
  const hasBeenDeployed = (summary: ResourceSummary): boolean => {
    const cr = objects.get(summary);
    const checkpoint = cr && readStatusCheckpoint(cr);
    return cr !== undefined && checkpoint !== undefined && isProvisioned(checkpoint, cr);
  };
  const problems = causes.map(({ resource, problem: { reason, severity, subject }, capabilities, reports }) => {
    // What has never been deployed is missing, but not lost.
    const isLost = reports.some(({ problem, reporter }) => isLoss(problem) && hasBeenDeployed(reporter));
    const capability = isLost ? capabilities.toSorted().join(',') : '';
    return { ...identify(resource), reason, severity, subject: `${subject.kind}/${subject.name}`, capability };
  });
  const byResource = Map.groupBy(causes, ({ resource }) => resource);
  const changing = [...objects.keys()].filter(({ activity }) => activity !== undefined);
  const inherited = [...objects].flatMap(([summary, cr]) =>
    (readStoredStatus(cr)?.conditions ?? []).flatMap(({ type, status }) => {
      const [problemStatus, isOwn] = ownConditions[type] ?? [];
      // Only the owner is Progressing for the whole duration of a change.
      const isInherited =
        type === 'Progressing'
          ? changing.some((other) => isSameSubject(other, summary.owner))
          : isOwn !== undefined && status === problemStatus && byResource.get(summary)?.some(isOwn) !== true;
      return isInherited ? { ...identify(summary), condition: type } : [];
    }),
  );
  return { problems, inherited };
}

const identify = ({ kind, namespace, name }: ResourceSummary): Labels => ({ kind, namespace, name });
