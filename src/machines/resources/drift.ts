import { findForeignFields, type ForeignFields, type FieldPolicy } from '../../kube/foreign-fields.ts';
import { withAnnotations, Builtin, refOf, type KubeObject, type ResourceType } from '../../kube/object.ts';
import { KubernetesLabel } from '../engine/annotations.ts';
import type { Action, ResourceObservation } from '../engine/managed-resource.ts';
import type { CachedSecret, RenderContext } from '../engine/render-context.ts';
import { driftRepairBackoff } from './drift-backoff.ts';
import { specFieldPoliciesByKind } from './field-policy.ts';

/**
 * Returns the desired spec with all defaults filled in. Returns undefined if the live spec has fields that this
 * operator version does not recognize.
 */
export type SpecDefaulter = (desired: unknown, live: unknown) => unknown;

/** Returns the fields that other clients added but only the operator may set. */
export function detectForeignFields(
  live: KubeObject,
  desired: KubeObject,
  withDefaults?: SpecDefaulter,
): ForeignFields | undefined {
  const defaultedSpec = withDefaults?.(desired['spec'], live['spec']);
  const spec = defaultedSpec === undefined ? specFieldPoliciesByKind[live.kind] : { isAtomic: true as const };
  return findForeignFields({ spec: defaultedSpec ?? desired['spec'] }, live, objectFieldPolicy(desired, spec));
}

function objectFieldPolicy(desired: KubeObject, spec: FieldPolicy = {}): FieldPolicy {
  const isRetained = desired.metadata.ownerReferences === undefined;
  return {
    fields: {
      spec,
      metadata: {
        fields: {
          // If the object must outlive its custom resource, forbid other clients to add owner references. Deleting such
          // an owner would make the garbage collector delete the object.
          ...(isRetained ? { ownerReferences: { isExclusive: true } } : {}),
          // Forbid other clients to add the service-proxy label. kube-proxy routes no traffic to a Service with that
          // label.
          labels: { fields: { [KubernetesLabel.serviceProxy]: { isExclusive: true } } },
        },
      },
    },
  };
}

/** The custom resource reports `Stalled` after this many consecutive drift repairs of the same fields. */
const stalledAfterRepairs = 2;

/**
 * Removes the fields that other clients added. The first removal is immediate, and later ones back off. Without the
 * back-off, a tool that adds the field again each time would restart the Pods endlessly. An annotation on the object
 * counts the repairs.
 */
export function removeForeignFields<Spec>(
  scope: RenderContext<Spec>,
  type: ResourceType,
  live: KubeObject,
  { descriptions, fields, patch }: Omit<ForeignFields, 'patched'>,
): Partial<ResourceObservation> {
  const description = descriptions.join(', ').slice(0, 300);
  const action = {
    verb: 'patch',
    type,
    ref: refOf(live),
    patch,
    fields,
    revertsDrift: true,
    why: `reverting changes that a user or another controller made to this object (${description})`,
  } as const;
  return repairWithBackoff(scope, live, action, description);
}

/**
 * Reverts the fields that other clients changed. Repeated reverts back off, because a mutating admission policy would
 * repeat its change on every apply.
 *
 * @param hint A sentence of advice for the status message.
 */
export function revertDrift<Spec>(
  scope: RenderContext<Spec>,
  live: KubeObject,
  action: RepairAction,
  hint = '',
): Partial<ResourceObservation> {
  if (action.cause !== undefined) return { action };
  return repairWithBackoff(scope, live, action, action.why, hint);
}

/**
 * Corrects drift. If other clients added fields, it removes them. If not, it reverts changed fields with `repair`.
 * Removal comes first, because the removal patch also restores any displaced fields.
 */
export function correctDrift<Spec>(
  scope: RenderContext<Spec>,
  type: ResourceType,
  live: KubeObject,
  additions: ForeignFields | undefined,
  repair: RepairAction | undefined,
): Partial<ResourceObservation> {
  if (additions !== undefined) return removeForeignFields(scope, type, live, additions);
  return repair === undefined ? {} : revertDrift(scope, live, repair);
}

type RepairAction = Extract<Action, { verb: 'apply' | 'patch' }>;

function repairWithBackoff<Spec>(
  scope: RenderContext<Spec>,
  live: KubeObject,
  action: RepairAction,
  changedFields: string,
  hint = '',
): Partial<ResourceObservation> {
  const { times, next, annotation } = driftRepairBackoff(scope, live, action.fields ?? []);
  if (next > scope.now) {
    const objectName = `${live.kind}/${live.metadata.name}`;
    const retryTime = new Date(next).toISOString();
    const message =
      `Another API client, such as a controller or an admission policy, keeps changing ${objectName} (${changedFields}). ` +
      `The operator will revert the change again at ${retryTime}. ` +
      `To identify the client, run 'kubectl get -n ${scope.namespace} ${objectName.toLowerCase()} -o yaml --show-managed-fields'`;
    return {
      health: 'progressing',
      reason: 'Overridden',
      message: hint === '' ? message : `${message}. ${hint}`,
      severity: 'Failing',
      ...(times >= stalledAfterRepairs ? { stalled: true } : {}),
      requeueAt: next,
    };
  }
  return { action: annotateRepair(action, live, { [scope.operator.annotations.restored]: annotation }) };
}

function annotateRepair(action: RepairAction, live: KubeObject, extraAnnotations: Record<string, string>): Action {
  if (action.verb === 'apply') return { ...action, object: withAnnotations(action.object, extraAnnotations) };
  const { metadata, ...rest } = action.patch as { metadata?: { annotations?: object } };
  const annotations = { ...metadata?.annotations, ...extraAnnotations };
  return { ...action, patch: { ...rest, metadata: { ...metadata, uid: live.metadata.uid, annotations } } };
}

/** Plans the removal of the keys that another client added to a Secret. `expected` has the keys that belong there. */
export function removeExtraKeys(scope: RenderContext<unknown>, live: CachedSecret, expected: object) {
  const keys = Object.keys(live.digests).filter((key) => !Object.hasOwn(expected, key));
  if (keys.length === 0) return {};
  return removeForeignFields(scope, Builtin.Secret, live, {
    descriptions: keys.map((key) => `the key '${key}' was added`),
    fields: keys.map((key) => `data.${key}`),
    patch: { data: Object.fromEntries(keys.map((key) => [key, null])) },
  });
}
