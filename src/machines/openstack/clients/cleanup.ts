import { Builtin } from '../../../kube/object.ts';
import type { ResourceObservation } from '../../engine/managed-resource.ts';
import { ownedObjectExists } from '../../engine/ownership.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';

/** Returns true if the Secret `<name>-<id>` exists and this custom resource owns it. */
export function hasOwnedSecret<Spec>(scope: RenderContext<Spec>, id: string): boolean {
  return ownedObjectExists(scope, { id, type: Builtin.Secret, retain: false, name: managedResourceName(scope, id) });
}

/**
 * Returns a `Skipped` observation if a cleanup Job is impossible or unnecessary, or undefined if the Job should run.
 * The Job needs its configuration Secret and the dependency that it cleans up. Skipping emits a warning Event only if
 * the setup Job (`setupJobId`) had completed.
 */
export function observeSkippedCleanup<Spec>(
  scope: RenderContext<Spec>,
  options: {
    readonly dependency: string;
    /** The ID of the Job whose effect the cleanup reverts. */
    readonly setupJobId: string;
    /**
     * The start of the message that reports a skipped cleanup, such as `The operator did not drop this service's
     * database`.
     */
    readonly messagePrefix: string;
  },
): ResourceObservation | undefined {
  const { kind, name, object } = scope.dependency(options.dependency);
  const skip = (cause: string, isSilent = false): ResourceObservation => {
    const message = `${options.messagePrefix}: ${cause}`;
    const observation = {
      health: 'ready',
      completed: true,
      reason: 'Skipped',
      message,
      involvedObject: { kind, name },
    } as const;
    return isSilent
      ? observation
      : { ...observation, events: [{ type: 'Warning', reason: 'CleanUpSkipped', message }] };
  };
  if (scope.checkpoint.jobs[options.setupJobId] === undefined)
    return skip(
      `no cleanup is needed, because the setup Job (${options.setupJobId}) of ${scope.kind}/${scope.name} never completed`,
      true,
    );
  if (scope.namespaceTerminating) return skip('the namespace is being deleted');
  if (object === undefined) return skip(`${kind}/${name} no longer exists`);
  // Skip the cleanup during a foreground deletion. The garbage collector would delete each new Job immediately, and the
  // operator would recreate it in an endless loop.
  if (scope.cr.metadata.finalizers?.includes('foregroundDeletion') === true)
    return skip(
      `${scope.kind}/${scope.name} was deleted with --cascade=foreground, so Kubernetes would immediately delete the cleanup Job`,
    );
  const config = managedResourceName(scope, 'config');
  if (!hasOwnedSecret(scope, 'config'))
    return skip(`Secret/${config}, which the cleanup Job requires, no longer exists`);
  return undefined;
}
