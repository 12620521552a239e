import type { KubeObject } from '../../kube/object.ts';
import { Annotation } from './annotations.ts';
import type { ManagedResource, Observation } from './managed-resource.ts';
import type { ConditionInput } from './kind.ts';
import type { StepStatus } from './machine/machine-input.ts';
import { dependencyNotReady } from './status/dependencies.ts';
import type { ClusterSnapshot } from './cluster-snapshot.ts';

/** The condition type that reports a requested rotation that has not started. */
export const ROTATION_PENDING = 'RotationPending';

/**
 * A suffix for the `rotate` annotation's value. With it, the rotation starts even if the resource is not Ready. Users
 * need it when the rotation itself repairs the resource.
 */
export const FORCE_ROTATION_SUFFIX = ':force';

/**
 * The interval at which a waiting rotation rechecks dependent resources. Polling is needed because their changes do not
 * trigger a reconcile of this resource.
 */
const DEPENDENT_POLL_MS = 10_000;

/**
 * Returns true if the action is a credential rotation that must wait until Pods can be replaced. A rotation must wait
 * if it invalidates the old credential immediately, unless the user forced it.
 */
export function isGatedRotation({ rotationRestarts }: ManagedResource<unknown>, { action }: Observation): boolean {
  return (
    rotationRestarts !== undefined &&
    action?.verb === 'rotate' &&
    action.nonce?.endsWith(FORCE_ROTATION_SUFFIX) === false
  );
}

/**
 * Returns the `RotationPending` condition if a credential rotation must wait, or undefined if it can start.
 *
 * The old credential stops working immediately, so every Pod that uses it must be replaceable (ADR 32). `steps` holds
 * the status of each provisioning step, computed as if no rotation were requested.
 */
export function rotationPendingCondition(
  cr: KubeObject,
  managed: ManagedResource<unknown>,
  steps: readonly StepStatus[],
  snapshot: ClusterSnapshot,
): ConditionInput | undefined {
  const dependents = managed.rotationRestarts === 'dependents' ? snapshot.dependents() : [];
  const paused = [cr, ...dependents].find(({ metadata }) => metadata.annotations?.[Annotation.paused] === 'true');
  const credential = cr.metadata.annotations?.[Annotation.rotate]?.split('=')[0];
  const condition = (reason: string, cause: string, startCondition: string): ConditionInput => ({
    type: ROTATION_PENDING,
    status: 'True',
    reason,
    message: `The rotation of ${credential} is postponed until the operator can restart all Pods that use this credential. ${startCondition}. Blocked by: ${cause}`,
    ...(dependents.length === 0 ? {} : { requeueAt: snapshot.now + DEPENDENT_POLL_MS }),
  });
  if (paused !== undefined)
    return condition(
      'Paused',
      `${paused.kind}/${paused.metadata.name} is paused`,
      'The rotation starts when you resume the paused custom resource with kubectl openstack resume',
    );
  const blocker =
    steps.find((step) => step.progress !== 'done' || !step.healthy) ??
    dependents
      .map((object) => dependencyNotReady({ kind: object.kind, name: object.metadata.name, object }))
      .find((status) => status !== undefined);
  return (
    blocker &&
    condition(
      'RolloutBlocked',
      blocker.message,
      'The rotation starts when all custom resources that use the credential are Ready',
    )
  );
}
