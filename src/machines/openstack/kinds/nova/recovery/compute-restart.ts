import { Builtin } from '../../../../../kube/object.ts';
import type { ManagedResource } from '../../../../engine/managed-resource.ts';
import { managedResourceName, type CachedPod, type RenderContext } from '../../../../engine/render-context.ts';
import { buildDeleteAction } from '../../../../resources/delete-action.ts';
import { task } from '../../../../resources/operation.ts';
import { isPodTerminating } from '../../../../resources/pods/pods.ts';
import { findComputePod, listHostsIn, readRecovery } from './hosts.ts';

export const computeRestartId = 'compute-restart';

/**
 * Deletes the nova-compute Pod of a returned node. If the node was only disconnected, its old guests run until
 * nova-compute starts again.
 */
export const computeRestart: ManagedResource<unknown> = {
  ...task({
    id: computeRestartId,
    type: Builtin.Pod,
    name: (scope) => findStalePod(scope)?.metadata.name ?? managedResourceName(scope, 'compute'),
    done: 'No returned node waits for a restart of nova-compute',
    next: (scope) => {
      const pod = findStalePod(scope);
      return pod && buildDeleteAction(Builtin.Pod, pod, 'Background', 'restarting nova-compute on a returned node');
    },
  }),
  isBackground: true,
};

function findStalePod(scope: RenderContext<unknown>): CachedPod | undefined {
  return (readRecovery(scope).isLoading ? [] : listHostsIn(scope, 'cleaning'))
    .map(({ host, stalePod }) => ({ pod: findComputePod(scope, host), stalePod }))
    .find(({ pod, stalePod }) => pod !== undefined && pod.metadata.uid === stalePod && !isPodTerminating(pod))?.pod;
}
