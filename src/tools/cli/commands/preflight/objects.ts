/** Reads and matches the Kubernetes objects that several checks use. */
import type { V1LabelSelector } from '@kubernetes/client-node';
import type { Node } from '../../../../kube/node-fit.ts';
import { matchesTerm } from '../../../../kube/node-selector-terms.ts';

export function isNodeReady({ status }: Node): boolean {
  return status?.conditions?.find(({ type }) => type === 'Ready')?.status === 'True';
}

export function matchesLabelSelector(
  { matchLabels = {}, matchExpressions = [] }: V1LabelSelector,
  labels: Readonly<Record<string, string>> = {},
): boolean {
  return (
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value) && matchesTerm(matchExpressions, labels)
  );
}
