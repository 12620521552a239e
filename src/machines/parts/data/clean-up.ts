import { Builtin } from '../../../kube/object.ts';
import type { Observation } from '../../engine/child.ts';
import { ownedObjectExists } from '../../engine/ownership.ts';
import { managedResourceName, type RenderContext } from '../../engine/scope.ts';

/** Whether the resource has its own Secret of this suffix, and not one that has its name. */
export function hasOwnedSecret<Spec>(scope: RenderContext<Spec>, id: string): boolean {
  return ownedObjectExists(scope, { id, type: Builtin.Secret, holds: 'nothing', name: managedResourceName(scope, id) });
}

/**
 * Why a clean-up Job is not run; undefined when it can be. It needs the resource it cleans up at, and its own
 * configuration; what was never made is passed over without a word.
 */
export function observeSkippedCleanup<Spec>(
  scope: RenderContext<Spec>,
  options: {
    readonly dependency: string;
    /** The Job whose work is undone. */
    readonly setupJobId: string;
    /** `the database was not dropped`. */
    readonly messagePrefix: string;
  },
): Observation | undefined {
  const { kind, name, object } = scope.dependency(options.dependency);
  const skip = (cause: string, isSilent = false): Observation => {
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
    return skip('the setup Job never completed, so no cleanup is needed', true);
  if (scope.namespaceTerminating) return skip('the namespace is being deleted');
  if (object === undefined) return skip(`${kind}/${name} no longer exists`);
  // Whatever we make for it the garbage collector deletes at once, and we would make it again, without end.
  if (scope.cr.metadata.finalizers?.includes('foregroundDeletion') === true)
    return skip(
      `${scope.kind}/${scope.name} was deleted with --cascade=foreground, so Kubernetes would immediately delete the cleanup Job`,
    );
  const config = managedResourceName(scope, 'config');
  if (!hasOwnedSecret(scope, 'config'))
    return skip(`Secret/${config}, which the cleanup Job requires, no longer exists`);
  return undefined;
}
