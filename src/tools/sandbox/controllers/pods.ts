import { ApiError } from '../../../kube/errors.ts';
import { Builtin, type KubeObject, type ResourceType } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { type JsonObject, recordAt, recordsAt } from '../json.ts';
import { newControllerRef } from './controller.ts';
import { nameSafeHash, recordWarningEvent } from './events.ts';

/** Returns the Pod's phase, or `Pending` if it has no phase yet. */

export function getPodPhase(pod: KubeObject): string {
  return String(recordAt(pod, 'status')['phase'] ?? 'Pending');
}

export function isPodReady(pod: KubeObject): boolean {
  return recordsAt(pod, 'status', 'conditions').some(({ type, status }) => type === 'Ready' && status === 'True');
}

export function isTerminating(object: KubeObject): boolean {
  return object.metadata.deletionTimestamp !== undefined;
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
 * Creates a Pod from its owner's template. If the API rejects the Pod, a `FailedCreate` Event is recorded on the owner,
 * as in a real cluster.
 */
export function createPodFromTemplate(
  api: SandboxApi,
  type: ResourceType,
  owner: KubeObject,
  naming: { name: string } | { generateName: string },
  customize: (template: JsonObject) => { metadata: JsonObject; spec: JsonObject },
): KubeObject {
  const { metadata, spec } = customize(recordAt(owner, 'spec', 'template'));
  const { namespace = '' } = owner.metadata;
  const ownerReferences = [newControllerRef(type, owner)];
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { ...metadata, ...naming, namespace, ownerReferences }, spec };
  try {
    return api.create(Builtin.Pod, pod as unknown as KubeObject);
  } catch (error) {
    if (error instanceof ApiError) {
      recordWarningEvent(
        api,
        owner,
        'FailedCreate',
        `Error creating: ${error.message}`,
        `${type.kind.toLowerCase()}-controller`,
      );
    }
    throw error;
  }
}

/** Returns a hash of a Pod template that does not depend on key order. */
export function hashPodTemplate(template: JsonObject): string {
  let cached = TEMPLATE_HASH_CACHE.get(template);
  if (cached === undefined) TEMPLATE_HASH_CACHE.set(template, (cached = nameSafeHash(stableStringify(template))));
  return cached;
}

const TEMPLATE_HASH_CACHE = new WeakMap<JsonObject, string>();

function stableStringify(value: unknown): string {
  return JSON.stringify(value, (_, part: unknown) =>
    typeof part === 'object' && part !== null && !Array.isArray(part)
      ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1)))
      : part,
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
