import type { KubeObject } from '../../kube/object.ts';

/** A condition, as the controller of another project writes it. */
export interface Said {
  readonly type: string;
  readonly status: string;
  readonly reason: string;
  readonly message?: string;
  readonly observedGeneration?: number;
}

/** Those of this type that are about the object as it is now. */
export function currentOf({ metadata }: KubeObject, conditions: readonly Said[], wanted: string): readonly Said[] {
  return conditions.filter(
    ({ type, observedGeneration = Infinity }) => type === wanted && observedGeneration >= (metadata.generation ?? 0),
  );
}
