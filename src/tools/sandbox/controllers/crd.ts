import { Builtin, type KubeObject } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { CRD_CLEANUP_FINALIZER, withTerminatingCondition } from '../api/deletion.ts';
import { isRecord, recordAt } from '../json.ts';
import { resourceTypeFromCrd } from '../store/registry.ts';
import { SimulatedController } from './controller.ts';
import { removeObjectFinalizer } from './garbage-collector.ts';
import { toKubernetesTime } from '../../../kube/time.ts';

/**
 * Starts the controller that marks CRDs as established. When a CRD is deleted, the controller deletes the custom
 * resources and then removes the CRD's finalizer.
 */
export function startCrdController(api: SandboxApi, delayMs: () => number): SimulatedController {
  return new SimulatedController({ api, delayMs, reconcile: (name) => reconcile(api, name) })
    .on(Builtin.CustomResourceDefinition, ({ object }) => [object.metadata.name])
    .on(undefined, ({ type, object }) => (type === 'DELETED' ? terminatingCrdKeys(api, object) : []));
}

function reconcile(api: SandboxApi, name: string): void {
  const crd = api.find(Builtin.CustomResourceDefinition, { name });
  if (crd === undefined) return;
  if (crd.metadata.deletionTimestamp === undefined) return markEstablished(api, crd);
  const type = resourceTypeFromCrd(crd);
  const markInProgress = (live: KubeObject) =>
    withTerminatingCondition(
      live,
      'InstanceDeletionInProgress',
      'CustomResource deletion is in progress',
      api.clock.now(),
    );
  api.update(Builtin.CustomResourceDefinition, crd.metadata, markInProgress, STATUS_WRITE);
  for (const object of api.store.list(type)) {
    if (object.metadata.deletionTimestamp === undefined) api.delete(type, object.metadata, {});
  }
  if (api.store.list(type).length === 0)
    removeObjectFinalizer(api, Builtin.CustomResourceDefinition, crd, CRD_CLEANUP_FINALIZER);
}

/**
 * Marks a new CRD as established. Only the CRD's conditions change, because the sandbox already serves the resource
 * type.
 */
function markEstablished(api: SandboxApi, crd: KubeObject): void {
  const status = recordAt(crd, 'status');
  if (isRecord(status) && Array.isArray(status['conditions'])) return;
  const lastTransitionTime = toKubernetesTime(api.clock.now());
  const conditions = ESTABLISHED_CONDITIONS.map((condition) => ({ ...condition, status: 'True', lastTransitionTime }));
  const acceptedNames = recordAt(crd, 'spec')['names'];
  api.mergePatch(
    Builtin.CustomResourceDefinition,
    crd.metadata,
    { status: { conditions, acceptedNames } },
    STATUS_WRITE,
  );
}

const STATUS_WRITE = { manager: 'kube-apiserver', subresource: 'status' } as const;

const ESTABLISHED_CONDITIONS = [
  { type: 'NamesAccepted', reason: 'NoConflicts', message: 'no conflicts found' },
  { type: 'Established', reason: 'InitialNamesAccepted', message: 'the initial names have been accepted' },
];

function terminatingCrdKeys(api: SandboxApi, object: KubeObject): string[] {
  const type = api.registry.byKind(object.apiVersion, object.kind);
  if (type === undefined) return [];
  const name = `${type.plural}.${type.group}`;
  const crd = api.find(Builtin.CustomResourceDefinition, { name });
  return crd?.metadata.deletionTimestamp === undefined ? [] : [name];
}
