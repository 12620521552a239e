import type { KubeObject } from '../../kube/object.ts';

/** The spec fields that shared code reads from any kind that has them. */
export interface CommonSpec {
  readonly deletionPolicy?: string | undefined;
  readonly image?: string | undefined;
  readonly release?: string | undefined;
}

/** A custom resource whose spec has been validated and has all defaults applied. */
export interface CustomResource<Spec> extends KubeObject {
  spec: Spec & CommonSpec;
  status?: Record<string, unknown>;
}
