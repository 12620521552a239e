import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { parseQuantity } from '../../../kube/quantity.ts';
import { PVC_PROTECTION_FINALIZER } from '../api/admission.ts';
import type { SandboxApi } from '../api/api.ts';
import { type JsonObject, recordAt, recordsAt } from '../json.ts';
import { SimulatedController, createObjectController } from './controller.ts';
import { recordWarningEvent } from './events.ts';
import { removeObjectFinalizer } from './garbage-collector.ts';
import { objectStoreKey } from '../store/store.ts';

/** Starts the controller that binds and expands PVCs. It also blocks the deletion of a PVC that is in use. */
export function startVolumeController(api: SandboxApi, delayMs: () => number): SimulatedController {
  return createObjectController(api, Builtin.PersistentVolumeClaim, delayMs, reconcile)
    .on(Builtin.Pod, ({ type, object }) =>
      type === 'DELETED' ? pvcNamesOf(object).map((name) => `${object.metadata.namespace ?? ''}/${name}`) : [],
    )
    .on(Builtin.StorageClass, () =>
      api.store
        .list(Builtin.PersistentVolumeClaim)
        .filter((claim) => recordAt(claim, 'status')['phase'] === 'Pending')
        .map(objectStoreKey),
    );
}

/** Returns the names of the PVCs that a Pod mounts. */
export function pvcNamesOf(pod: KubeObject): string[] {
  return recordsAt(pod, 'spec', 'volumes').flatMap((volume) => {
    const name = recordAt(volume, 'persistentVolumeClaim')['claimName'];
    return typeof name === 'string' ? [name] : [];
  });
}

function reconcile(api: SandboxApi, claim: KubeObject): void {
  const { name, namespace = '', deletionTimestamp, finalizers } = claim.metadata;
  if (deletionTimestamp !== undefined) {
    const isUsed = api.store
      .listNamespace(namespace)
      .some(({ object }) => object.kind === 'Pod' && usesClaim(object, name));
    if (!isUsed && finalizers?.includes(PVC_PROTECTION_FINALIZER) === true) {
      removeObjectFinalizer(api, Builtin.PersistentVolumeClaim, claim, PVC_PROTECTION_FINALIZER);
    }
    return;
  }
  const status = recordAt(claim, 'status');
  // A PVC whose volume is lost is never bound to a new volume.
  if (status['phase'] === 'Lost') return;
  if (status['phase'] !== 'Bound') bind(api, claim);
  else if (storageBytes(recordAt(status, 'capacity')) < storageBytes(storageRequestsOf(claim))) markBound(api, claim);
}

/** Returns true if the Pod is scheduled and references the PVC. A finished Pod counts too, until it is removed. */
function usesClaim(pod: KubeObject, claim: string): boolean {
  return recordAt(pod, 'spec')['nodeName'] !== undefined && pvcNamesOf(pod).includes(claim);
}

function bind(api: SandboxApi, claim: KubeObject): void {
  const className = recordAt(claim, 'spec')['storageClassName'];
  if (className === '' || className === undefined) {
    const message = 'no persistent volumes available for this claim and no storage class is set';
    recordWarningEvent(api, claim, 'FailedBinding', message, 'persistentvolume-controller');
    return;
  }
  if (api.find(Builtin.StorageClass, { name: String(className) }) === undefined) {
    const message = `storageclass.storage.k8s.io "${String(className)}" not found`;
    recordWarningEvent(api, claim, 'ProvisioningFailed', message, 'persistentvolume-controller');
    return;
  }
  const volumeName = `pvc-${claim.metadata.uid ?? ''}`;
  markBound(api, api.mergePatch(Builtin.PersistentVolumeClaim, claim.metadata, { spec: { volumeName } }));
}

function markBound(api: SandboxApi, claim: KubeObject): void {
  const { accessModes } = recordAt(claim, 'spec');
  const status = { phase: 'Bound', accessModes, capacity: { storage: storageRequestsOf(claim)['storage'] } };
  api.setStatus(Builtin.PersistentVolumeClaim, claim.metadata, status);
}

function storageRequestsOf(claim: KubeObject): JsonObject {
  return recordAt(claim, 'spec', 'resources', 'requests');
}

function storageBytes(quantities: JsonObject): number {
  return parseQuantity(quantities['storage']) ?? 0;
}
