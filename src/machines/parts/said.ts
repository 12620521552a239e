import type { KubeObject } from '../../kube/object.ts';

/** A condition, as the controller of another project writes it. */
export interface ExternalCondition {
  readonly type: string;
  readonly status: string;
  readonly reason: string;
  readonly message?: string;
  readonly observedGeneration?: number;
}

/** Those of this type that are about the object as it is now. */
export function currentConditionsOfType(
  { metadata }: KubeObject,
  conditions: readonly ExternalCondition[],
  conditionType: string,
): readonly ExternalCondition[] {
  return conditions.filter(
    ({ type, observedGeneration = Infinity }) =>
      type === conditionType && observedGeneration >= (metadata.generation ?? 0),
  );
}
