import { Builtin, refOf, type KubeObject, type ResourceType } from '../../kube/object.ts';
import type { Action } from '../engine/managed-resource.ts';

type DeleteAction = Extract<Action, { verb: 'delete' }>;

/** Returns an action that deletes the object. A UID precondition protects a later object with the same name. */
export function buildDeleteAction(
  type: ResourceType,
  live: KubeObject,
  propagation: DeleteAction['propagation'],
  why: string,
): DeleteAction {
  return { verb: 'delete', type, ref: refOf(live), uid: live.metadata.uid ?? '', propagation, why };
}

/** A Pod that has become ready in the meantime must be replaced in the normal rollout order. */
export function deleteUnchangedPod(pod: KubeObject, why: string): DeleteAction {
  return { ...buildDeleteAction(Builtin.Pod, pod, 'Background', why), resourceVersion: pod.metadata.resourceVersion };
}
