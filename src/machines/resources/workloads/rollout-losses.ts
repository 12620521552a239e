/** Finds the unreachable nodes that the rollout of a DaemonSet may have disconnected (ADR 20). */
import * as z from 'zod';
import { Builtin, type DaemonSet } from '../../../kube/object.ts';
import { KubernetesLabel, templateGenerationAnnotation } from '../../engine/annotations.ts';
import { sortKeysDeep } from '../../engine/checkpoint.ts';
import { defineEntryPerResource, type EntryUpdates } from '../../engine/checkpoint-entry.ts';
import { unkeyedHash } from '../../engine/digest.ts';
import type { CachedPod, RenderContext } from '../../engine/render-context.ts';
import { revisionOf, isNodeUnreachable, podReadinessTimes } from '../pods/pods.ts';
import type { DaemonSetPods } from './daemon-set-rollout.ts';

type Scope = Pick<RenderContext<unknown>, 'checkpoint' | 'lookup'>;
type Pods = Pick<DaemonSetPods, 'reachable' | 'unreachable'>;

/**
 * Kubernetes deletes an outdated Pod as soon as its node is lost, and two clocks record these events. A deletion that
 * caused the loss is much earlier, because the node controller waits at least 40 s by default.
 */
const clockSkewMs = 5000;

/**
 * The last complete rollout: the hash and the generation of its Pod template, and the time of the last Pod change on the
 * nodes that were already lost. Later rollouts skip these nodes.
 */
const settledEntry = defineEntryPerResource(
  'settled',
  'resource',
  z.object({ hash: z.string(), generation: z.number(), time: z.number().optional() }),
);

const generationOf = ({ metadata }: CachedPod) => Number(metadata.labels?.[KubernetesLabel.templateGeneration]);
const templateGenerationOf = ({ metadata }: DaemonSet) => Number(metadata.annotations?.[templateGenerationAnnotation]);
const hashTemplate = ({ spec }: DaemonSet): string =>
  unkeyedHash(JSON.stringify(spec?.template ?? {}, (_, value: unknown) => sortKeysDeep(value)));

/**
 * Returns the Pods whose nodes were lost after an unfinished rollout had reached them. They still count after another
 * edit, which may contain the same fault, but not after a revert to the last template that was rolled out completely.
 */
export function findPodsLostInRollout(scope: Scope, id: string, live: DaemonSet, pods: Pods): CachedPod[] {
  if (pods.unreachable.length === 0) return [];
  const { time: settledAt = 0, generation: settledGeneration = Infinity } =
    settledEntry(id).read(scope.checkpoint) ?? {};
  const isReverted = hasSettledTemplate(scope, id, live);
  const generation = templateGenerationOf(live);
  // The last or only node of a rollout leaves no outdated Pod to compare with.
  const isUnsettled = (other: number): boolean => !isReverted && other > settledGeneration;
  return pods.unreachable.filter((pod) => {
    if (isReverted && generationOf(pod) !== generation) return false;
    const { createdAt, deletedAt } = readChangesBeforeLoss(scope, pod);
    const isBehind = (other: CachedPod) =>
      generationOf(other) < generationOf(pod) && revisionOf(other) !== revisionOf(pod);
    if (createdAt > settledAt && (isUnsettled(generationOf(pod)) || pods.reachable.some(isBehind))) return true;
    return (
      deletedAt > settledAt &&
      generationOf(pod) < generation &&
      (isUnsettled(generation) || pods.reachable.some((other) => generationOf(other) < generation))
    );
  });
}

/** Returns true if the DaemonSet has the Pod template of its last complete rollout, or undefined if none is recorded. */
export function hasSettledTemplate(scope: Scope, id: string, live: DaemonSet): boolean | undefined {
  const settled = settledEntry(id).read(scope.checkpoint);
  return settled && settled.hash === hashTemplate(live);
}

/** Returns the checkpoint entry for a complete rollout. */
export function recordSettledRollout(scope: Scope, id: string, live: DaemonSet, pods: Pods): EntryUpdates {
  const times = pods.unreachable.flatMap((pod) => Object.values(readChangesBeforeLoss(scope, pod)));
  const time = times.length === 0 ? undefined : Math.max(...times);
  return settledEntry(id).write({ hash: hashTemplate(live), generation: templateGenerationOf(live), time });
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
