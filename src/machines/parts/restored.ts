import { additionsTo, type Additions, type Whose } from '../../kube/additions.ts';
import { refOf, type KubeObject, type ResourceType } from '../../kube/object.ts';
import { Annotation, ForeignLabel } from '../engine/annotations.ts';
import type { Due, Finding } from '../engine/child.ts';
import type { Scope } from '../engine/scope.ts';
import { repairBackoff } from './repair-backoff.ts';
import { whoseSpec } from './whose-field.ts';

const compared = new WeakMap<KubeObject, { readonly wanted: string; readonly additions: Additions | undefined }>();

/** The spec that is wanted with all its defaults; undefined where the live one has more than this version knows. */
export type Complete = (wanted: unknown, live: unknown) => unknown;

/** What others have added where they may not; remembered for as long as neither object changes. */
export function additionsIn(live: KubeObject, wanted: KubeObject, complete?: Complete): Additions | undefined {
  const digest = wanted.metadata.annotations?.[Annotation.applied] ?? '';
  const known = compared.get(live);
  if (known?.wanted === digest) return known.additions;
  const whole = complete?.(wanted['spec'], live['spec']);
  const spec = whole === undefined ? whoseSpec[live.kind] : { isWhole: true as const };
  const additions = additionsTo({ spec: whole ?? wanted['spec'] }, live, whoseObject(wanted, spec));
  compared.set(live, { wanted: digest, additions });
  return additions;
}

function whoseObject(wanted: KubeObject, spec: Whose = {}): Whose {
  const isData = wanted.metadata.ownerReferences === undefined;
  return {
    fields: {
      spec,
      metadata: {
        fields: {
          // Data that gets an owner goes with it.
          ...(isData ? { ownerReferences: { isOurs: true } } : {}),
          // With this label a Service is nothing to kube-proxy, and leads nowhere.
          labels: { fields: { [ForeignLabel.serviceProxy]: { isOurs: true } } },
        },
      },
    },
  };
}

/** From so many times in a row a person is told that somebody does not give in. */
const stalledFrom = 2;

/**
 * Takes away what others have added: at once, and then ever more seldom. A tool that puts it back each time would
 * otherwise restart Pods without end; how often it was done stands on the object itself.
 */
export function restored<Spec>(
  scope: Scope<Spec>,
  type: ResourceType,
  live: KubeObject,
  { found, fields, patch }: Omit<Additions, 'patched'>,
): Partial<Finding> {
  const what = found.join(', ').slice(0, 300);
  const due = {
    verb: 'patch',
    type,
    ref: refOf(live),
    patch,
    fields,
    repairs: true,
    why: `reverting changes made by another client (${what})`,
  } as const;
  return inTurn(scope, live, due, `another client repeated a change that the operator had reverted (${what})`);
}

/**
 * Brings back what others have changed, in the same turns: an admission policy changes it again as it is written, and no
 * apply ever helps. `instead`: what to do about that one.
 */
export function broughtBack<Spec>(scope: Scope<Spec>, live: KubeObject, due: Repair, instead = ''): Partial<Finding> {
  if (due.cause !== undefined) return { due };
  const what = `${due.why}. The operator reverted this change, but an admission policy or another client repeated it${instead}`;
  return inTurn(scope, live, due, what);
}

/** What others have added is taken away first, for that brings back the rest; `repair` where something else differs. */
export function undone<Spec>(
  scope: Scope<Spec>,
  type: ResourceType,
  live: KubeObject,
  additions: Additions | undefined,
  repair: Repair | undefined,
): Partial<Finding> {
  if (additions !== undefined) return restored(scope, type, live, additions);
  return repair === undefined ? {} : broughtBack(scope, live, repair);
}

type Repair = Extract<Due, { verb: 'apply' | 'patch' }>;

function inTurn<Spec>(scope: Scope<Spec>, live: KubeObject, due: Repair, what: string): Partial<Finding> {
  const { times, next, annotation } = repairBackoff(scope, live, due.fields ?? []);
  if (next > scope.now) {
    const name = `${scope.namespace} ${live.kind.toLowerCase()}/${live.metadata.name}`;
    return {
      is: 'progressing',
      reason: 'Overridden',
      message:
        `${live.kind}/${live.metadata.name}: ${what}. To identify the client, run 'kubectl get -n ${name} -o yaml --show-managed-fields'. ` +
        `The operator reverts the change again at ${new Date(next).toISOString()}`,
      troubled: true,
      ...(times >= stalledFrom ? { stalled: true } : {}),
      wakeAt: next,
    };
  }
  return { due: marked(due, live, { [Annotation.restored]: annotation }) };
}

function marked(due: Repair, live: KubeObject, mark: Readonly<Record<string, string>>): Due {
  if (due.verb === 'apply') {
    const { metadata } = due.object;
    return {
      ...due,
      object: { ...due.object, metadata: { ...metadata, annotations: { ...metadata.annotations, ...mark } } },
    };
  }
  const { metadata, ...rest } = due.patch as { metadata?: { annotations?: object } };
  const annotations = { ...metadata?.annotations, ...mark };
  return { ...due, patch: { ...rest, metadata: { ...metadata, uid: live.metadata.uid, annotations } } };
}
