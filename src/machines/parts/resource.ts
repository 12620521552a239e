import { z } from 'zod';
import type { KubeObject } from '../../kube/object.ts';
import type { Child } from '../engine/child.ts';
import { parsedSpec, type Kind } from '../engine/kind.ts';
import { objectFor } from '../engine/ownership.ts';
import { childName, type Scope } from '../engine/scope.ts';
import { availabilityOf, peerTrouble } from '../engine/status/peers.ts';
import { storedStatus } from '../engine/status/stored.ts';
import { applied, type Judgement } from './applied.ts';
import { releaseSaid } from './data/releases.ts';
import { optional } from './optional.ts';

/** One resource that another is made of. */
export interface ResourcePart<Spec> {
  /** The suffix of its name. */
  readonly id: string;
  readonly kind: Kind;
  /** Its spec; undefined where there is to be none, and one that is there goes. */
  readonly spec: (scope: Scope<Spec>) => object | undefined;
  /** Why it is not as it is to be in the end, and is left so for now. */
  readonly held?: (scope: Scope<Spec>) => string | undefined;
}

/**
 * A resource of another kind. It counts as done once it was Ready at its own generation: that it is no more for a
 * while undoes nothing that was built on it.
 */
export function resource<Spec>(part: ResourcePart<Spec>): Child<Spec> {
  const child = applied<Spec>({
    id: part.id,
    type: part.kind.type,
    want: (scope, self) => ({ object: { ...objectFor(scope, self, part.id), spec: part.spec(scope) ?? {} } }),
    complete: (wanted, live) => completed(part.kind, wanted as Scaled, live as Scaled | undefined),
    judge: (scope, live) => judge(scope, part, live),
  });
  const wanted = optional(child, (scope) => {
    if (part.spec(scope) !== undefined) return undefined;
    return { reason: 'NotNeeded', message: `The spec does not enable ${part.kind.declaration.kind}` };
  });
  return {
    ...wanted,
    isDesired: (scope) => part.spec(scope) !== undefined,
    policyIn: (scope) => (part.spec(scope) as { deletionPolicy?: string } | undefined)?.deletionPolicy,
    // One that is asked for again is another one.
    look: (scope) => {
      const observed = wanted.look(scope);
      const key = releaseKey(part.id);
      if (part.spec(scope) === undefined)
        return { ...observed, learned: { completed: { [part.id]: undefined }, jobOutputs: { [key]: undefined } } };
      const jobOutputs = { [key]: currentRelease(scope, part) };
      const found = { ...observed, learned: { ...observed.learned, jobOutputs } };
      const held = found.is === 'ready' ? part.held?.(scope) : undefined;
      if (held === undefined) return found;
      return { ...found, is: 'progressing', reason: 'Waiting', message: held, rolling: true };
    },
  };
}

const releaseKey = (id: string): string => `${id}-release`;

/** Returns the release in the spec of a child resource. While the child is being recreated, returns its last known release. */
export function currentRelease<Spec>(
  scope: Scope<Spec>,
  { id, kind }: Pick<ResourcePart<Spec>, 'id' | 'kind'>,
): string | undefined {
  const live = scope.lookup.get(kind.type, { namespace: scope.namespace, name: childName(scope, id) });
  return live === undefined ? scope.record.jobOutputs[releaseKey(id)] : releaseSaid(live);
}

interface Scaled {
  readonly replicas?: number;
}

/** By the live spec, which stays the same object while its status is written. */
const completions = new WeakMap<object, { readonly text: string; readonly whole: object | undefined }>();

/** What is wanted, with every default; undefined where the live one cannot be read. */
function completed(kind: Kind, wanted: Scaled, live: Scaled | undefined): object | undefined {
  if (live === undefined || typeof parsedSpec(kind, live) === 'string') return undefined;
  const text = JSON.stringify(wanted);
  let known = completions.get(live);
  if (known?.text !== text)
    completions.set(live, (known = { text, whole: kind.declaration.spec.safeParse(wanted).data }));
  // How many there are is left to whoever scales it where this resource does not say.
  const isLeft = kind.plan.scales !== undefined && wanted.replicas === undefined;
  return isLeft ? { ...known.whole, replicas: live.replicas } : known.whole;
}

function judge<Spec>(scope: Scope<Spec>, { id }: ResourcePart<Spec>, live: KubeObject): Judgement {
  const { kind, metadata } = live;
  const peer = { kind, name: metadata.name, object: live };
  const trouble = peerTrouble(peer);
  const serves = availabilityOf(peer) === undefined;
  if (trouble === undefined) {
    const message = `${kind}/${metadata.name} is Ready`;
    return { is: 'ready', settled: true, reason: 'Ready', message, serves, learned: { completed: { [id]: 'Ready' } } };
  }
  const { conditions = [], cause, outages = [] } = storedStatus(live) ?? {};
  const isStalled = conditions.some(({ type, status }) => type === 'Stalled' && status === 'True');
  const isTroubled = cause?.needs === 'Retry' || cause?.needs === 'UserAction';
  const isOut = outages.length > 0 && outages.at(-1)?.endTime === undefined;
  return {
    is: 'progressing',
    settled: scope.record.completed[id] === 'Ready',
    reason: 'NotReady',
    message: trouble.message,
    serves,
    since: trouble.since,
    ...(isStalled ? { stalled: true } : {}),
    ...(isTroubled ? { troubled: true } : {}),
    // What it notes as an outage is one of the whole; else it is being changed.
    ...(serves && !isOut ? { rolling: true } : {}),
  };
}

/**
 * The fields of a kind as a block in the spec of another, without those that the other sets, and with the rules that
 * speak of what is left.
 */
export function blockOf(kind: Kind, without: readonly string[]): z.ZodObject {
  const { shape } = kind.declaration.spec;
  const fields = Object.fromEntries(
    Object.entries(shape)
      .filter(([name]) => !without.includes(name))
      .map(([name, field]) => [name, name in left ? leaving(field as z.ZodType, left[name]) : field]),
  );
  return z.strictObject(fields as z.ZodRawShape);
}

const members =
  'Number of members of this OVN database. Set to 0 to stop the database and keep its data. Defaults to 3 if spec.availability is HA, and to 1 otherwise.';

/** Fields without a default of their own, where a resource is described within another. */
const left: Readonly<Record<string, string>> = {
  deletionPolicy:
    'Whether the data, passwords and keys of this component are kept when the component is deleted. Retain keeps them. Delete removes them permanently. Defaults to the value of spec.deletionPolicy.',
  release:
    'OpenStack release that selects the container images of this component. If omitted, OpenStack services use the value of spec.release, while MariaDB, RabbitMQ, Memcached and OVN keep the release that they were created with.',
  replicas:
    'Number of Pods for this component. If spec.availability is HA, the default is 3 for MariaDB, RabbitMQ and Keystone, and 2 for Placement, Neutron and Nova. In all other cases, the component starts with 1 Pod by default, and the control plane does not revert manual or automatic scaling.',
  northboundDBReplicas: members,
  southboundDBReplicas: members,
  northdReplicas:
    'Number of ovn-northd Pods. One Pod is active, and the others are on standby. Defaults to 2 if spec.availability is HA, and to 1 otherwise.',
};

function leaving(field: z.ZodType, about = ''): z.ZodType {
  const inner = field instanceof z.ZodDefault ? (field.unwrap() as z.ZodType) : field;
  return inner.optional().describe(about);
}

/** With the rules that speak of what is left of the kind's fields. */
export function ruled<T extends z.ZodType>(block: T, kind: Kind, without: readonly string[]): T {
  const rules = (kind.declaration.rules ?? []).filter(
    ({ rule }) => !without.some((name) => new RegExp(`[sS]elf\\.${name}\\b`).test(rule)),
  );
  const validations = rules.length === 0 ? {} : { 'x-kubernetes-validations': rules };
  const { kind: name, about } = kind.declaration;
  return block.meta({
    ...validations,
    description: `Settings for the ${name} resource of the control plane. ${about}`,
  }) as T;
}

/** How a resource that was made stands, for the status of the one that made it. */
export function standingOf<Spec>(scope: Scope<Spec>, { id, kind }: ResourcePart<Spec>): Standing {
  const name = childName(scope, id);
  const live = scope.lookup.get(kind.type, { namespace: scope.namespace, name });
  const status = (live?.['status'] ?? {}) as { state?: string; waitingFor?: string };
  const release = releaseSaid(live);
  const isReady = live !== undefined && peerTrouble({ kind: live.kind, name, object: live }) === undefined;
  return {
    kind: kind.declaration.kind,
    name,
    ready: isReady,
    state: status.state ?? 'Pending',
    ...(release === undefined || kind.plan.api === undefined ? {} : { release: release.slice(0, 16) }),
    ...(isReady || status.waitingFor === undefined ? {} : { waitingFor: status.waitingFor.slice(0, 300) }),
  };
}

export const standing = z.object({
  kind: z.string().max(64).describe("Kind of the component's custom resource, such as Keystone."),
  name: z.string().max(64).describe("Name of the component's custom resource."),
  ready: z.boolean().describe('Whether the component is Ready with its latest spec.'),
  state: z
    .string()
    .max(64)
    .describe('Current reconciliation state of the component, such as Pending, Ready or Degraded.'),
  release: z.string().max(16).optional().describe('OpenStack release that the service runs or is being upgraded to.'),
  waitingFor: z.string().max(304).optional().describe('Message that explains why the component is not Ready.'),
});

type Standing = z.output<typeof standing>;
