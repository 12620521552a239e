import type { KubeObject } from '../../../kube/object.ts';
import { recordAt } from '../json.ts';
import { type DaemonSetPlacement, REVISION_HASH_LABEL, daemonSetRevisionHash } from './daemonset-placement.ts';
import { isPodReady, isTerminating } from './pods.ts';
import { resolveIntOrPercent } from './replicas.ts';

/**
 * Returns the outdated Pods that a rolling update deletes next. The result includes every outdated Pod that is not
 * ready. `maxUnavailable` limits the number of ready Pods in the result.
 */
export function selectPodsForRollingUpdate(
  daemonSet: KubeObject,
  placements: readonly DaemonSetPlacement[],
): KubeObject[] {
  const strategy = recordAt(daemonSet, 'spec', 'updateStrategy');
  if (strategy['type'] !== 'RollingUpdate') return [];
  const revision = daemonSetRevisionHash(daemonSet);
  const desired = placements.filter(({ shouldRun }) => shouldRun).length;
  const limit = resolveIntOrPercent(desired, recordAt(strategy, 'rollingUpdate')['maxUnavailable'], Math.ceil);
  const outdatedUnready: KubeObject[] = [];
  const outdatedReady: KubeObject[] = [];
  let unavailable = 0;
  for (const { pods } of placements) {
    if (pods.length === 0) continue;
    const nonTerminating = pods.filter((pod) => !isTerminating(pod));
    const [pod, ...others] = nonTerminating;
    if (pod === undefined || others.length > 0) unavailable++;
    else if (pod.metadata.labels?.[REVISION_HASH_LABEL] === revision) unavailable += isPodReady(pod) ? 0 : 1;
    else if (isPodReady(pod)) outdatedReady.push(pod);
    else {
      outdatedUnready.push(pod);
      unavailable++;
    }
  }
  return [...outdatedUnready, ...outdatedReady.slice(0, Math.max(0, limit - unavailable))];
}
