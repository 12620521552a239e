/** The faults that another client causes in one object. They use only the Kubernetes API, so they work on any cluster. */

import type { KubeClient } from '../../../kube/client.ts';
import { isApiError } from '../../../kube/errors.ts';
import {
  Builtin,
  ofType,
  refOf,
  type Job,
  type KubeObject,
  type ObjectMeta,
  type ResourceType,
} from '../../../kube/object.ts';
import { repairedByOperator, type AsyncRepair, type Fault } from './fault.ts';

export interface ObjectTarget {
  readonly type: ResourceType;
  /** The latest version of the object. */
  readonly object: KubeObject;
}

const finalizer = 'example.org/not-yet';

export const objectFaults = {
  'object-deleted': {
    appliesTo: 'object',
    description: 'An object is deleted. The operator must recreate it if it is still needed',
    inject: async (client, target) => {
      await deleteObject(client, target);
      return repairedByOperator;
    },
  },
  'object-lost': {
    appliesTo: 'object',
    description: 'An object that the operator cannot recreate is deleted. The repair restores it from a backup',
    inject: async (client, target) => {
      await deleteObject(client, target);
      return async () => {
        await client.create(target.type, toBackupManifest(target.object));
      };
    },
  },
  'finalizer-added': {
    appliesTo: 'object',
    description: 'A foreign finalizer blocks the deletion of an object',
    inject: addFinalizer,
  },
  'object-terminating': {
    appliesTo: 'object',
    description: 'An object is deleted, but a foreign finalizer keeps it',
    inject: async (client, target) => {
      const repair = await addFinalizer(client, target);
      await deleteObject(client, target);
      return repair;
    },
  },
  'object-restored': {
    appliesTo: 'object',
    description: 'A deleted object is restored from a backup, and a foreign finalizer keeps it',
    inject: async (client, { type, object }) => {
      const backup = toBackupManifest(object);
      const live = await client.create(type, { ...backup, metadata: { ...backup.metadata, finalizers: [finalizer] } });
      return () => removeFinalizer(client, { type, object: live });
    },
  },
  'status-lost': {
    appliesTo: 'object',
    description: 'The status of a custom resource is erased. The operator must derive it again',
    inject: async (client, { type, object }) => {
      await client.replace(type, { ...object, status: {} }, { subresource: 'status' });
      return repairedByOperator;
    },
  },
} satisfies Record<string, Fault<'object', KubeClient, ObjectTarget, Promise<AsyncRepair>>>;

function deleteObject(client: KubeClient, { type, object }: ObjectTarget): Promise<unknown> {
  return client.delete(type, refOf(object), { propagationPolicy: 'Background' });
}

async function addFinalizer(client: KubeClient, target: ObjectTarget): Promise<AsyncRepair> {
  const { type, object } = target;
  const finalizers = [...(object.metadata.finalizers ?? []), finalizer];
  await client.mergePatch(type, refOf(object), { metadata: { finalizers } });
  return () => removeFinalizer(client, target);
}

/** Preserves concurrent changes to other finalizers. */
async function removeFinalizer(client: KubeClient, { type, object }: ObjectTarget): Promise<void> {
  for (;;) {
    try {
      const { resourceVersion, finalizers = [] } = (await client.get(type, refOf(object))).metadata;
      if (!finalizers.includes(finalizer)) return;
      const metadata = { resourceVersion, finalizers: finalizers.filter((name) => name !== finalizer) };
      await client.mergePatch(type, refOf(object), { metadata });
      return;
    } catch (error) {
      if (isApiError(error, 'NotFound')) return;
      if (!isApiError(error, 'Conflict')) throw error;
    }
  }
}

/** Returns the object without the fields that the API server populates. */
function toBackupManifest(live: KubeObject): KubeObject {
  const { status: _, ...rest } = live;
  const { name, namespace, labels = {}, annotations = {}, ownerReferences = [] } = live.metadata;
  const metadata = { name, ...(namespace === undefined ? {} : { namespace }), labels, annotations, ownerReferences };
  const backup = { ...rest, apiVersion: live.apiVersion, kind: live.kind, metadata };
  const job = ofType(Builtin.Job, backup);
  return job === undefined ? backup : withoutJobControllerLabels(job);
}

/**
 * Removes the selector and labels that tie a Job's Pods to its UID. The API server rejects them on a Job with a
 * different UID.
 */
function withoutJobControllerLabels(job: Job): KubeObject {
  const { selector: _, template, ...spec } = job.spec ?? {};
  const isUserLabel = ([label]: [string, string]): boolean => !/(^|\/)(controller-uid|job-name)$/.test(label);
  const clean = <Metadata extends Pick<ObjectMeta, 'labels'>>(source: Metadata): Metadata => ({
    ...source,
    labels: Object.fromEntries(Object.entries(source.labels ?? {}).filter(isUserLabel)),
  });
  const cleanTemplate =
    template?.metadata === undefined ? template : { ...template, metadata: clean(template.metadata) };
  return { ...job, metadata: clean(job.metadata), spec: { ...spec, template: cleanTemplate } };
}
