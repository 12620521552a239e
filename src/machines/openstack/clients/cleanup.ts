import { Builtin } from '../../../kube/object.ts';
import type { ManagedResource, Report } from '../../engine/managed-resource.ts';
import { ownedObjectExists } from '../../engine/ownership.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { skipWhile } from '../../resources/refinement.ts';

/** Returns true if the Secret `<name>-<id>` exists and this custom resource owns it. */
export function hasOwnedSecret<Spec>(scope: RenderContext<Spec>, id: string): boolean {
  return ownedObjectExists(scope, { id, type: Builtin.Secret, retain: false, name: managedResourceName(scope, id) });
}

interface CleanupOptions {
  readonly dependency: string;
  /** The ID of the Job whose effect the cleanup reverts. */
  readonly setupJobId: string;
  /** The start of the message of a skipped cleanup, such as `The operator did not drop this service's database`. */
  readonly messagePrefix: string;
}

/**
 * Makes `job` revert a setup Job. It is skipped without its configuration Secret or the dependency that it cleans up.
 * Skipping emits a warning Event only if the setup Job had completed.
 */
export function cleanupJob<Spec>(job: ManagedResource<Spec>, options: CleanupOptions): ManagedResource<Spec> {
  return { ...skipWhile(job, (scope) => findSkipReason(scope, options)), undoes: options.setupJobId };
}

function findSkipReason(scope: RenderContext<unknown>, options: CleanupOptions) {
  const { kind, name, object } = scope.dependency(options.dependency);
  const skip = (cause: string, isSilent = false): Report & { message: string } => {
    const message = `${options.messagePrefix}: ${cause}`;
    const report = { reason: 'Skipped', message, involvedObject: { kind, name }, impact: { isUnneeded: false } };
    return isSilent ? report : { ...report, events: [{ type: 'Warning', reason: 'CleanUpSkipped', message }] };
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
