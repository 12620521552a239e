import type { KubeObject, Condition } from '../../kube/object.ts';

/** Returns the conditions of the given type that apply to the current generation of the object. */
export function currentConditionsOfType(
  { metadata }: KubeObject,
  conditions: readonly Condition[],
  conditionType: string,
): readonly Condition[] {
  return conditions.filter(
    ({ type, observedGeneration = Infinity }) =>
      type === conditionType && observedGeneration >= (metadata.generation ?? 0),
  );
}
