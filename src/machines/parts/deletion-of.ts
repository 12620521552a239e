import { refOf, type KubeObject, type ResourceType } from '../../kube/object.ts';
import type { Action } from '../engine/child.ts';

type DeleteAction = Extract<Action, { verb: 'delete' }>;

/** The deletion of this very object: not of one that has its name later. */
export function buildDeleteAction(
  type: ResourceType,
  live: KubeObject,
  propagation: DeleteAction['propagation'],
  why: string,
): DeleteAction {
  return { verb: 'delete', type, ref: refOf(live), uid: live.metadata.uid ?? '', propagation, why };
}
