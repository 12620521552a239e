import type { KubeObject } from '../../kube/object.ts';

export const API_GROUP = 'openstack.k8s.io';
export const API_VERSION = 'v1alpha1';

/** A custom resource whose spec was parsed, so every default is in place. */
export interface CustomResource<Spec> extends KubeObject {
  spec: Spec;
  status?: Record<string, unknown>;
}
