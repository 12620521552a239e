/** Runs a worker as one Deployment per storage backend, so that a broken backend does not restart the others. */

import { Builtin } from '../../../kube/object.ts';
import { expandInstances, type ManagedResource } from '../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { resourcePerName, wrapWithInstances } from '../../resources/for-each.ts';
import { optionalWorkload } from '../../resources/optional-resource.ts';
import { hasTerminalPhase, isPodTerminating, listComponentPods } from '../../resources/pods/pods.ts';
import { waitingFor, withGates } from '../../engine/gate.ts';

/**
 * Declares the Deployment `<id>-<backend>` for each backend. It also deletes a Deployment named `id`, in which one Pod
 * ran all backends. Two processes must never own one backend, so a Deployment is created only after the previous owner
 * has terminated.
 */
export function deploymentPerBackend<Spec>(
  id: string,
  backends: (spec: Spec) => readonly string[],
  deploymentFor: (id: string, backend: string) => ManagedResource<Spec>,
): ManagedResource<Spec> {
  const findPreviousOwner = (scope: RenderContext<Spec>, ownId: string): string | undefined => {
    const pods = [...listComponentPods(scope, id), ...listComponentPods(scope, ownId).filter(isPodTerminating)];
    const pod = pods.find((each) => !hasTerminalPhase(each));
    if (pod !== undefined) return `Pod/${pod.metadata.name} to terminate`;
    const name = managedResourceName(scope, id);
    return scope.lookup.get(Builtin.Deployment, { namespace: scope.namespace, name }) && `the deletion of ${name}`;
  };
  const gate = waitingFor<Spec>('backend-order', ({ scope, managed, action }) =>
    action.verb === 'create' ? findPreviousOwner(scope, managed.id) : undefined,
  );
  const whileListed = (deployment: ManagedResource<Spec>) =>
    optionalWorkload(withGates(deployment, gate), (spec) =>
      backends(spec).some((name) => deployment.id === `${id}-${name}`),
    );
  const perBackend = wrapWithInstances(
    resourcePerName({ id, names: backends, resourceFor: deploymentFor }),
    whileListed,
  );
  const combined = whileListed(deploymentFor(id, ''));
  return { ...perBackend, instances: (scope) => [...expandInstances([perBackend], scope), combined] };
}
