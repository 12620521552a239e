import type { KubeObject } from '../../kube/object.ts';

export const API_GROUP = 'openstack.k8s.io';
export const API_VERSION = 'v1alpha1';

/** A custom resource whose spec has been validated and has all defaults applied. */
export interface CustomResource<Spec> extends KubeObject {
  spec: Spec;
  status?: Record<string, unknown>;
}
