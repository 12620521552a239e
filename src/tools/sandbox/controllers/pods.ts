import { ApiError } from '../../../kube/errors.ts';
import { Builtin, type KubeObject, type ResourceType } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { type JsonObject, recordAt, recordsAt, valueAt, isRecord, mergePatch } from '../json.ts';
import { newControllerRef } from './controller.ts';
import { nameSafeHash, recordWarningEvent } from './events.ts';
import { memoizeByIdentity } from '../../../kube/memoize.ts';

/** Returns the Pod's phase, or `Pending` if it has no phase yet. */

export function getPodPhase(pod: KubeObject): string {
  return String(recordAt(pod, 'status')['phase'] ?? 'Pending');
}

export function hasCondition(status: unknown, type: string): boolean {
  return recordsAt(status, 'conditions').some(
    (condition) => condition['type'] === type && condition['status'] === 'True',
  );
}

export function isPodReady(pod: KubeObject): boolean {
  return hasCondition(pod['status'], 'Ready');
}

export function listOwnedPods(api: SandboxApi, owner: KubeObject): KubeObject[] {
  return api.store.dependents(owner.metadata.uid ?? '').filter(({ kind }) => kind === 'Pod');
}

export function hasNodeChanged({ object, previous }: { object: KubeObject; previous?: KubeObject }): boolean {
  return recordAt(object, 'spec')['nodeName'] !== recordAt(previous, 'spec')['nodeName'];
}

export function isTerminating(object: KubeObject | undefined): boolean {
  return object?.metadata.deletionTimestamp !== undefined;
}

/** Returns true if the Pod is in a terminal phase. */
export function isPodFinished(pod: KubeObject): boolean {
  const phase = getPodPhase(pod);
  return phase === 'Succeeded' || phase === 'Failed';
}

/** Returns true if the Pod is neither finished nor terminating. */
export function isPodActive(pod: KubeObject): boolean {
  return !isPodFinished(pod) && !isTerminating(pod);
}

/**
 * Creates a Pod from its owner's template and a merge patch. If the API rejects the Pod, a `FailedCreate` Event is
 * recorded on the owner, as in a real cluster.
 */
export function createPodFromTemplate(api: SandboxApi, type: ResourceType, owner: KubeObject, patch: object): void {
  const { metadata, spec } = recordAt(mergePatch(recordAt(owner, 'spec', 'template'), patch));
  const { name, namespace = '' } = owner.metadata;
  const naming = valueAt(patch, 'metadata.name') === undefined && { generateName: `${name}-` };
  const identity = { ...naming, namespace, ownerReferences: [newControllerRef(type, owner)] };
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: '', ...recordAt(metadata), ...identity }, spec };
  try {
    api.create(Builtin.Pod, pod);
  } catch (error) {
    const reporter = `${type.kind.toLowerCase()}-controller`;
    if (error instanceof ApiError)
      recordWarningEvent(api, owner, 'FailedCreate', `Error creating: ${error.message}`, reporter);
    throw error;
  }
}

/** Returns a hash of a Pod template that does not depend on key order. */
export const hashPodTemplate = memoizeByIdentity((template: JsonObject) => nameSafeHash(stableStringify(template)));

function stableStringify(value: unknown): string {
  return JSON.stringify(value, (_, part: unknown) =>
    isRecord(part) ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1))) : part,
  );
}

/** Adds a condition or replaces the one of the same type. `lastTransitionTime` is kept if the status is unchanged. */
export function upsertCondition(conditions: readonly JsonObject[], next: JsonObject): JsonObject[] {
  const old = conditions.find(({ type }) => type === next['type']);
  const preserved =
    old !== undefined && old['status'] === next['status'] ? { lastTransitionTime: old['lastTransitionTime'] } : {};
  const merged = { ...next, ...preserved };
  return old === undefined
    ? [...conditions, merged]
    : conditions.map((condition) => (condition === old ? merged : condition));
}

/** Returns `record` without its zero and undefined values, because the real API server omits such fields. */
export function omitZeroValues(record: JsonObject): JsonObject {
  const result: JsonObject = {};
  for (const key in record) if (record[key] !== 0 && record[key] !== undefined) result[key] = record[key];
  return result;
}

/** Returns true for an init container that keeps running next to the app containers. */
export function isSidecar(container: JsonObject | undefined): boolean {
  return container?.['restartPolicy'] === 'Always';
}
