import type { KubeObject } from '../../kube/object.ts';
import { Annotation } from './annotations.ts';
import type { Child, Finding } from './child.ts';
import type { Told } from './kind.ts';
import type { StepFact } from './machine/facts.ts';
import { peerTrouble } from './status/peers.ts';
import type { World } from './world.ts';

/** The condition type that reports a requested rotation that has not started. */
export const ROTATION_PENDING = 'RotationPending';

/** A `rotate` annotation that ends with this suffix does not wait. The rotation may be what repairs the resource. */
export const FORCE_SUFFIX = ':force';

/** A change of a dependent resource does not trigger a reconcile. */
const POLL_MS = 10_000;

/** Returns true if the finding's action replaces a credential that cannot coexist with its successor, and is not forced. */
export function isGatedRotation({ rotationRestarts }: Child<unknown>, { due }: Finding): boolean {
  return rotationRestarts !== undefined && due?.verb === 'rotate' && due.nonce?.endsWith(FORCE_SUFFIX) === false;
}

/**
 * Returns the `RotationPending` condition if the rotation of a child must wait, or undefined if it can start.
 *
 * The old credential stops working at once, so every Pod that uses it must be replaceable (ADR 32). `steps` are the
 * resource's steps without the rotation.
 */
export function pendingRotation(
  cr: KubeObject,
  child: Child<unknown>,
  steps: readonly StepFact[],
  world: World,
): Told | undefined {
  const dependents = child.rotationRestarts === 'dependents' ? world.dependents() : [];
  const paused = [cr, ...dependents].find(({ metadata }) => metadata.annotations?.[Annotation.paused] === 'true');
  const target = cr.metadata.annotations?.[Annotation.rotate]?.split('=')[0];
  const condition = (reason: string, cause: string, action: string): Told => ({
    type: ROTATION_PENDING,
    status: 'True',
    reason,
    message: `The rotation of ${target} starts when ${action}, because all Pods must receive the new value: ${cause}`,
    ...(dependents.length === 0 ? {} : { wakeAt: world.now + POLL_MS }),
  });
  if (paused !== undefined)
    return condition('Paused', `${paused.kind}/${paused.metadata.name} is paused`, 'reconciliation resumes');
  const blocker =
    steps.find((step) => step.is !== 'done' || !step.healthy) ??
    dependents
      .map((object) => peerTrouble({ kind: object.kind, name: object.metadata.name, object }))
      .find((trouble) => trouble !== undefined);
  return blocker && condition('RolloutBlocked', blocker.message, 'the affected resources are Ready');
}
