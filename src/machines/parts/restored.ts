import { findForeignFields, type ForeignFields, type FieldPolicy } from '../../kube/additions.ts';
import { refOf, type KubeObject, type ResourceType } from '../../kube/object.ts';
import { Annotation, KubernetesLabel } from '../engine/annotations.ts';
import type { Action, Observation } from '../engine/child.ts';
import type { RenderContext } from '../engine/scope.ts';
import { driftRepairBackoff } from './repair-backoff.ts';
import { specFieldPoliciesByKind } from './whose-field.ts';

const foreignFieldsCache = new WeakMap<
  KubeObject,
  { readonly desiredDigest: string; readonly additions: ForeignFields | undefined }
>();

/** The spec that is wanted with all its defaults; undefined where the live one has more than this version knows. */
export type SpecDefaulter = (desired: unknown, live: unknown) => unknown;

/** What others have added where they may not; remembered for as long as neither object changes. */
export function detectForeignFields(
  live: KubeObject,
  desired: KubeObject,
  withDefaults?: SpecDefaulter,
): ForeignFields | undefined {
  const digest = desired.metadata.annotations?.[Annotation.applied] ?? '';
  const cached = foreignFieldsCache.get(live);
  if (cached?.desiredDigest === digest) return cached.additions;
  const defaultedSpec = withDefaults?.(desired['spec'], live['spec']);
  const spec = defaultedSpec === undefined ? specFieldPoliciesByKind[live.kind] : { isAtomic: true as const };
  const additions = findForeignFields(
    { spec: defaultedSpec ?? desired['spec'] },
    live,
    objectFieldPolicy(desired, spec),
  );
  foreignFieldsCache.set(live, { desiredDigest: digest, additions });
  return additions;
}

function objectFieldPolicy(desired: KubeObject, spec: FieldPolicy = {}): FieldPolicy {
  const isRetained = desired.metadata.ownerReferences === undefined;
  return {
    fields: {
      spec,
      metadata: {
        fields: {
          // Data that gets an owner goes with it.
          ...(isRetained ? { ownerReferences: { isExclusive: true } } : {}),
          // With this label a Service is nothing to kube-proxy, and leads nowhere.
          labels: { fields: { [KubernetesLabel.serviceProxy]: { isExclusive: true } } },
        },
      },
    },
  };
}

/** From so many times in a row a person is told that somebody does not give in. */
const stalledAfterRepairs = 2;

/**
 * Takes away what others have added: at once, and then ever more seldom. A tool that puts it back each time would
 * otherwise restart Pods without end; how often it was done stands on the object itself.
 */
export function removeForeignFields<Spec>(
  scope: RenderContext<Spec>,
  type: ResourceType,
  live: KubeObject,
  { descriptions, fields, patch }: Omit<ForeignFields, 'patched'>,
): Partial<Observation> {
  const description = descriptions.join(', ').slice(0, 300);
  const action = {
    verb: 'patch',
    type,
    ref: refOf(live),
    patch,
    fields,
    revertsDrift: true,
    why: `reverting changes made by another client (${description})`,
  } as const;
  return repairWithBackoff(
    scope,
    live,
    action,
    `another client repeated a change that the operator had reverted (${description})`,
  );
}

/**
 * Brings back what others have changed, in the same turns: an admission policy changes it again as it is written, and no
 * apply ever helps. `instead`: what to do about that one.
 */
export function revertDrift<Spec>(
  scope: RenderContext<Spec>,
  live: KubeObject,
  action: RepairAction,
  hint = '',
): Partial<Observation> {
  if (action.cause !== undefined) return { action };
  const description = `${action.why}. The operator reverted this change, but an admission policy or another client repeated it${hint}`;
  return repairWithBackoff(scope, live, action, description);
}

/** What others have added is taken away first, for that brings back the rest; `repair` where something else differs. */
export function correctDrift<Spec>(
  scope: RenderContext<Spec>,
  type: ResourceType,
  live: KubeObject,
  additions: ForeignFields | undefined,
  repair: RepairAction | undefined,
): Partial<Observation> {
  if (additions !== undefined) return removeForeignFields(scope, type, live, additions);
  return repair === undefined ? {} : revertDrift(scope, live, repair);
}

type RepairAction = Extract<Action, { verb: 'apply' | 'patch' }>;

function repairWithBackoff<Spec>(
  scope: RenderContext<Spec>,
  live: KubeObject,
  action: RepairAction,
  description: string,
): Partial<Observation> {
  const { times, next, annotation } = driftRepairBackoff(scope, live, action.fields ?? []);
  if (next > scope.now) {
    const name = `${scope.namespace} ${live.kind.toLowerCase()}/${live.metadata.name}`;
    return {
      health: 'progressing',
      reason: 'Overridden',
      message:
        `${live.kind}/${live.metadata.name}: ${description}. To identify the client, run 'kubectl get -n ${name} -o yaml --show-managed-fields'. ` +
        `The operator reverts the change again at ${new Date(next).toISOString()}`,
      warning: true,
      ...(times >= stalledAfterRepairs ? { stalled: true } : {}),
      requeueAt: next,
    };
  }
  return { action: withAnnotations(action, live, { [Annotation.restored]: annotation }) };
}

function withAnnotations(
  action: RepairAction,
  live: KubeObject,
  extraAnnotations: Readonly<Record<string, string>>,
): Action {
  if (action.verb === 'apply') {
    const { metadata } = action.object;
    return {
      ...action,
      object: {
        ...action.object,
        metadata: { ...metadata, annotations: { ...metadata.annotations, ...extraAnnotations } },
      },
    };
  }
  const { metadata, ...rest } = action.patch as { metadata?: { annotations?: object } };
  const annotations = { ...metadata?.annotations, ...extraAnnotations };
  return { ...action, patch: { ...rest, metadata: { ...metadata, uid: live.metadata.uid, annotations } } };
}
