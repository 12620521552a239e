/** Reads and matches the Kubernetes objects that several checks use. */
import type { V1LabelSelector, V1Node } from '@kubernetes/client-node';
import type { ApiObject } from '../../../../kube/object.ts';

export type Node = ApiObject<'Node', V1Node>;

export function isNodeReady({ status }: Node): boolean {
  return status?.conditions?.find(({ type }) => type === 'Ready')?.status === 'True';
}

export function matchesLabelSelector(
  { matchLabels = {}, matchExpressions = [] }: V1LabelSelector,
  labels: Readonly<Record<string, string>> = {},
): boolean {
  return (
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every(({ key, operator, values }) => {
      const value = labels[key];
      const isPresent = value !== undefined && (!operator.endsWith('In') || values?.includes(value) === true);
      return isPresent === (operator === 'In' || operator === 'Exists');
    })
  );
}
