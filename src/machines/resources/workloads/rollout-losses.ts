/** Finds the unreachable nodes that the rollout of a DaemonSet may have disconnected (ADR 32). */
import { Builtin, type DaemonSet } from '../../../kube/object.ts';
import { KubernetesLabel, templateGenerationAnnotation } from '../../engine/annotations.ts';
import { sortKeysDeep } from '../../engine/checkpoint.ts';
import { unkeyedHash } from '../../engine/digest.ts';
import type { CachedPod, RenderContext } from '../../engine/render-context.ts';
import { isNodeUnreachable, podReadinessTimes } from '../pods/pods.ts';
import type { DaemonSetPods } from './daemon-set-rollout.ts';

type Scope = Pick<RenderContext<unknown>, 'checkpoint' | 'lookup'>;
type Pods = Pick<DaemonSetPods, 'reachable' | 'unreachable'>;

/**
 * Kubernetes deletes an outdated Pod as soon as its node is lost, and two clocks record these events. A deletion that
 * caused the loss is much earlier, because the node controller waits at least 40 s by default.
 */
const clockSkewMs = 5000;

const settledKey = (id: string): string => `settled:${id}`;
const generationOf = ({ metadata }: CachedPod) => Number(metadata.labels?.[KubernetesLabel.templateGeneration]);
const templateGenerationOf = ({ metadata }: DaemonSet) => Number(metadata.annotations?.[templateGenerationAnnotation]);
const revisionOf = ({ metadata }: CachedPod) => metadata.labels?.[KubernetesLabel.revision];
const hashTemplate = ({ spec }: DaemonSet): string =>
  unkeyedHash(JSON.stringify(spec?.template ?? {}, (_, value: unknown) => sortKeysDeep(value)));

/**
 * Returns the Pods whose nodes were lost after an unfinished rollout had reached them. They still count after another
 * edit, which may contain the same fault, but not after a revert to the last template that was rolled out completely.
 */
export function findPodsLostInRollout(scope: Scope, id: string, live: DaemonSet, pods: Pods): CachedPod[] {
  if (pods.unreachable.length === 0) return [];
  const [template, settledAt = 0, settledGeneration = Infinity] =
    scope.checkpoint.digests[settledKey(id)]?.split('/') ?? [];
  const isReverted = template === hashTemplate(live);
  const generation = templateGenerationOf(live);
  // The last or only node of a rollout leaves no outdated Pod to compare with.
  const isUnsettled = (other: number): boolean => !isReverted && other > Number(settledGeneration);
  return pods.unreachable.filter((pod) => {
    if (isReverted && generationOf(pod) !== generation) return false;
    const { createdAt, deletedAt } = readChangesBeforeLoss(scope, pod);
    const isBehind = (other: CachedPod) =>
      generationOf(other) < generationOf(pod) && revisionOf(other) !== revisionOf(pod);
    if (createdAt > Number(settledAt) && (isUnsettled(generationOf(pod)) || pods.reachable.some(isBehind))) return true;
    return (
      deletedAt > Number(settledAt) &&
      generationOf(pod) < generation &&
      (isUnsettled(generation) || pods.reachable.some((other) => generationOf(other) < generation))
    );
  });
}

/**
 * Returns the entry of `checkpoint.digests` for a complete rollout. It has the hash and the generation of the Pod
 * template, and the time of the last Pod change on the nodes that are already lost. Later rollouts skip these nodes.
 */
export function describeSettledRollout(scope: Scope, id: string, live: DaemonSet, pods: Pods): Record<string, string> {
  const times = pods.unreachable.flatMap((pod) => Object.values(readChangesBeforeLoss(scope, pod)));
  return { [settledKey(id)]: `${hashTemplate(live)}/${Math.max(0, ...times)}/${templateGenerationOf(live)}` };
}

/** Returns when a Pod was created and deleted, in milliseconds since the epoch. A time after the loss of its node is 0. */
function readChangesBeforeLoss({ lookup }: Scope, pod: CachedPod): { createdAt: number; deletedAt: number } {
  const { creationTimestamp = '', deletionTimestamp = '', deletionGracePeriodSeconds = 0 } = pod.metadata;
  const readNodeTransition = () => {
    const { conditions = [] } = lookup.get(Builtin.Node, { name: pod.nodeName ?? '' })?.status ?? {};
    return Date.parse(conditions.find(({ type }) => type === 'Ready')?.lastTransitionTime ?? '');
  };
  const lostAt = (isNodeUnreachable(pod) ? podReadinessTimes(pod).since : readNodeTransition()) || Infinity;
  const createdAt = Date.parse(creationTimestamp);
  const deletedAt = Date.parse(deletionTimestamp) - deletionGracePeriodSeconds * 1000;
  return {
    createdAt: createdAt <= lostAt ? createdAt : 0,
    deletedAt: deletedAt + clockSkewMs < lostAt ? deletedAt : 0,
  };
}
