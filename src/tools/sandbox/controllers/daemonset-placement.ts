import type { KubeObject } from '../../../kube/object.ts';
import { recordAt } from '../json.ts';
import { hashPodTemplate } from './pods.ts';

export const REVISION_HASH_LABEL = 'controller-revision-hash';

/** A node and the Pods that one DaemonSet has on that node. The oldest Pod comes first. */
export interface DaemonSetPlacement {
  readonly node: KubeObject;
  readonly pods: readonly KubeObject[];
  readonly shouldRun: boolean;
}

/** Returns the hash of the DaemonSet's current Pod template. Pods carry this hash in their revision label. */
export function daemonSetRevisionHash(daemonSet: KubeObject): string {
  return hashPodTemplate(recordAt(daemonSet, 'spec', 'template'));
}
