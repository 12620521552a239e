import type { Pod, WithPodTemplate } from '../../kube/object.ts';

/** A Pod, and the template of the Pod that is about to replace it. */
export interface PodReplacement {
  /** The name of the Pod. A workload without Pods passes a substitute that has only its owner and its PVCs. */
  readonly pod: string | Pod;
  readonly template: NonNullable<NonNullable<WithPodTemplate['spec']>['template']>;
}

/** The result of checking a `PodReplacement`. It is empty if the new Pod can run. */
export interface ReplacementVerdict {
  /** The message with which the API server rejects the new Pod. */
  readonly rejection?: string;
  /** A clause that explains why no node has room for the new Pod. */
  readonly misfit?: string;
  /** A clause such as "Node/a is cordoned", if the new Pod has room only on nodes that accept no Pod at present. */
  readonly obstacle?: string;
}
