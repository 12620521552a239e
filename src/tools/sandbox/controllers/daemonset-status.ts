import { Builtin, type KubeObject } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { type DaemonSetPlacement, REVISION_HASH_LABEL, daemonSetRevisionHash } from './daemonset-placement.ts';
import { isPodReady, omitZeroValues } from './pods.ts';

/** Writes the status of a DaemonSet. Each node is counted by the state of its oldest Pod. */
export function writeDaemonSetStatus(
  api: SandboxApi,
  daemonSet: KubeObject,
  placements: readonly DaemonSetPlacement[],
): void {
  const eligible = placements.filter(({ shouldRun }) => shouldRun);
  const oldestPods = eligible.flatMap(({ pods }) => pods.slice(0, 1));
  const revision = daemonSetRevisionHash(daemonSet);
  const ready = oldestPods.filter(isPodReady).length;
  const status = {
    currentNumberScheduled: oldestPods.length,
    numberMisscheduled: placements.filter(({ shouldRun, pods }) => !shouldRun && pods.length > 0).length,
    desiredNumberScheduled: eligible.length,
    numberReady: ready,
    ...omitZeroValues({
      observedGeneration: daemonSet.metadata.generation,
      updatedNumberScheduled: oldestPods.filter((pod) => pod.metadata.labels?.[REVISION_HASH_LABEL] === revision)
        .length,
      numberAvailable: ready,
      numberUnavailable: eligible.length - ready,
    }),
  };
  api.setStatus(Builtin.DaemonSet, daemonSet.metadata, status);
}
