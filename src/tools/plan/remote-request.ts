/** The request with which a client lets the operator compute a plan (ADR 10). */
import * as z from 'zod';
import type { KubeObject, ResourceType } from '../../kube/object.ts';
import type { OperatorDefinition } from '../../machines/engine/operator-definition.ts';
import { isSecret } from './selection.ts';

export const maxRequestBytes = 512 * 1024;
export const maxRequestObjects = 500;

const Manifest = z.looseObject({
  apiVersion: z.string(),
  kind: z.string(),
  metadata: z.looseObject({ name: z.string(), namespace: z.string().nullish() }),
});

export const RemotePlanRequest = z.strictObject({
  objects: z.array(Manifest).max(maxRequestObjects).describe('The manifests. Only the name of a Secret is used.'),
  delete: z.boolean().optional().describe('Plans the deletion of the objects'),
  serverSide: z
    .strictObject({ fieldManager: z.string().min(1).max(128), force: z.boolean() })
    .optional()
    .describe('Plans a server-side apply instead of a client-side apply'),
});
export type RemotePlanRequest = Omit<z.infer<typeof RemotePlanRequest>, 'objects'> & {
  readonly objects: readonly KubeObject[];
};

/** Returns the resource on which a user needs the permission `list`. It exists only in RBAC rules. */
export function getPlanPermissionType({ group }: OperatorDefinition): ResourceType {
  return { group, version: 'v1', kind: 'Plan', plural: 'plans', namespaced: true };
}

/** Reduces a Secret to its name. An annotation can repeat its values. Other objects are returned unchanged. */
export function withoutSecretContent(object: KubeObject): KubeObject {
  const { apiVersion, kind, metadata } = object;
  return isSecret(object) ? { apiVersion, kind, metadata: { name: metadata.name } } : object;
}
