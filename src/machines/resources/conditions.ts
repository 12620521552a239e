import type { KubeObject } from '../../kube/object.ts';

/** A status condition written by a third-party controller, such as cert-manager. */
export interface ExternalCondition {
  readonly type: string;
  readonly status: string;
  readonly reason: string;
  readonly message?: string;
  readonly observedGeneration?: number;
}

/** Returns the conditions of the given type that apply to the current generation of the object. */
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
