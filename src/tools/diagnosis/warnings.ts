import type { KubeObject } from '../../kube/object.ts';
import { invalidAnnotationEvents } from '../../machines/engine/request-annotations.ts';
import type { KindOutline } from '../../machines/engine/kind-outline.ts';
import { getControllerRef } from '../../machines/engine/ownership.ts';
import { ROTATION_PENDING } from '../../machines/engine/password-rotation.ts';
import { checksConditionType } from '../../machines/engine/status/checks.ts';
import { isPrivilegeMissing } from '../../machines/engine/status/nodes.ts';
import { readStoredStatus } from '../../machines/engine/status/stored-status.ts';

/** The condition reasons of warnings that follow from the spec alone, so that a plan can predict them. */
export const specWarningReasons: ReadonlySet<string> = new Set(['InsecureOptions', 'SnapshotsSuspendInstances']);

/**
 * Returns messages about problems that do not affect readiness: unavailable capabilities (such as starting instances),
 * a pending rotation, risky settings, outdated servers, invalid annotations and a silent monitor. The cause of a failed
 * check is included if the resource reports another fault first.
 */
export function getResourceWarnings(kind: KindOutline, cr: KubeObject): string[] {
  const { conditions = [], cause } = readStoredStatus(cr) ?? {};
  // A general failure usually repeats the outage of a component, unless it is the reason for the unavailability.
  const isExplained = (reason: string): boolean =>
    reason === cause?.reason ||
    (reason === 'CheckFailed' && !conditions.some((each) => each.type === 'Available' && each.reason === reason));
  const warningConditions = conditions.filter(
    ({ type, status, reason }) =>
      (type === checksConditionType && status === 'False' && !isExplained(reason)) ||
      reason === 'MonitorNotReporting' ||
      type === ROTATION_PENDING ||
      specWarningReasons.has(reason) ||
      reason === 'InfrastructureOutdated' ||
      (type.endsWith('Available') && type !== 'Available' && reason !== 'Available'),
  );
  // Only the control plane can determine whether its cloud needs the OVN node agents. If so, it repeats this condition.
  const isComponent = getControllerRef(cr)?.kind === 'OpenStackControlPlane';
  const relevant = warningConditions.filter(
    (condition) => !(isComponent && condition.type === 'ChassisAvailable' && isPrivilegeMissing(condition)),
  );
  return [...relevant, ...invalidAnnotationEvents(kind, cr)].map(({ message }) => message);
}

/**
 * Returns the warnings of several resources, with each message once per namespace. Duplicates occur because an owner
 * repeats the warnings of its children. Each message is attributed to the first resource that reports it.
 */
export function collectUniqueWarnings(
  resources: readonly { readonly kind: KindOutline; readonly cr: KubeObject }[],
): { readonly resource: KubeObject; readonly message: string }[] {
  const seen = new Set<string>();
  return resources.flatMap(({ kind, cr }) =>
    getResourceWarnings(kind, cr).flatMap((message) => {
      const key = `${cr.metadata.namespace ?? ''}/${message}`;
      if (seen.has(key)) return [];
      seen.add(key);
      return [{ resource: cr, message }];
    }),
  );
}
