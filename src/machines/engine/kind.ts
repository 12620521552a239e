import type { z } from 'zod';
import type { ResourceType } from '../../kube/object.ts';
import type { Child } from './child.ts';
import { tlsPort, type Reached, type ReachedBy } from './reached.ts';
import type { Lesson } from './ledger.ts';
import { GROUP, VERSION } from './resource.ts';
import type { Scope } from './scope.ts';

/** What users see of a kind: its names, its fields, its columns. The CRD is generated from it. */
export interface Declaration<S extends z.ZodObject> {
  readonly kind: string;
  readonly plural: string;
  readonly shortNames?: readonly string[];
  /** One sentence for `kubectl explain` and the docs. */
  readonly about: string;
  readonly spec: S;
  /** Kind-specific fields of the status. */
  readonly status?: z.ZodObject;
  /** Those of them that repeat for readers how other resources stand: nobody goes by them. */
  readonly mirrors?: readonly string[];
  readonly rules?: readonly Rule[];
  readonly columns?: readonly Column[];
  /** The least that a spec has to say, where an empty one is refused. */
  readonly minimal?: z.input<S>;
  /** The most characters of a name, where its children's names need the room; 32 otherwise. */
  readonly longestName?: number;
}

/** A CEL rule on the spec. The message says what to write instead. */
export interface Rule {
  readonly rule: string;
  readonly message: string;
}

export interface Column {
  readonly name: string;
  readonly jsonPath: string;
  /** 1 shows only under `-o wide`. */
  readonly priority?: 0 | 1;
}

/** Another custom resource of the same namespace that this one builds on. */
export interface Use<Spec> {
  readonly kind: string;
  /** Its name; undefined where this resource goes without. */
  readonly ref: (spec: Spec) => string | undefined;
  /** Every request needs it: without it, this resource does not serve either. */
  readonly vital?: true;
}

/**
 * How a kind comes up: steps in order. A step's name is its state and its condition, and says what is true
 * once every child of it is there.
 */
export interface Plan<Spec, Uses extends string = string> {
  /** Counts up when the meaning of a state changes; a stored state of another version is translated or dropped. */
  readonly version: number;
  /** Old state name → today's. */
  readonly migrate?: Readonly<Record<string, string>>;
  readonly uses?: Readonly<Record<Uses, Use<Spec>>> & Readonly<Record<string, Use<Spec>>>;
  readonly steps: Readonly<Record<string, Step<Spec, Uses>>>;
  /** What `deletionPolicy: Delete` does before the data goes; a Job as every other. */
  readonly cleanUp?: readonly Child<Spec>[];
  /** The id of the workload that has `spec.replicas` Pods: `kubectl scale` and a HorizontalPodAutoscaler set them by the resource. */
  readonly scales?: string;
  /** The API that users call: the workload that `scales` names answers, behind a Service with the same suffix. */
  readonly api?: Api;
  /** Default: its API by anybody, if it has one. */
  readonly reached?: Reached;
  /** The generated Secret whose annotation keeps what must outlive the status. */
  readonly recordOn?: string;
  readonly status?: (scope: Scope<Spec>) => Record<string, unknown>;
  /** Conditions of its own, beside those that every kind has. */
  readonly conditions?: (scope: Scope<Spec>) => readonly Told[];
  /** In this order: each rewrites what is recorded where it was recorded on data that was replaced. */
  readonly rebase?: readonly ((scope: Scope<Spec>) => Lesson | undefined)[];
}

export interface Api {
  readonly port: number;
  /** Requests take as long as whole images do. */
  readonly transfers?: true;
}

/** Who has business with the resources of a kind, by the declarations of all. */
export function reachedBy({ declaration, plan }: Kind, kinds: readonly Kind[]): ReachedBy {
  const uses = (other: Kind): boolean =>
    Object.values(other.plan.uses ?? {}).some((use) => use.kind === declaration.kind);
  const { reached = plan.api === undefined ? {} : { anybody: [plan.api.port, tlsPort(plan.api.port)] } } = plan;
  return { ...reached, kinds: kinds.filter(uses).map((other) => other.declaration.kind) };
}

/** A condition without its times. */
export interface Told {
  readonly type: string;
  readonly status: 'True' | 'False' | 'Unknown';
  readonly reason: string;
  readonly message: string;
  /** Time at which the condition must be evaluated again, in milliseconds since the epoch. It is not stored. */
  readonly wakeAt?: number;
}

export interface Step<Spec, Uses extends string = string> {
  /** Ends the sentence "In this state …"; shown in the diagram. */
  readonly about: string;
  /** Nothing new is begun here while one of these is not Ready; repair of what exists goes on. */
  readonly needs?: readonly Uses[];
  /**
   * When it is worked on. `in turn` (the default): while every step before it is done. `at once`: always, as it builds
   * on none of them. `kept`: begun in turn, and what exists of it is kept as wanted also while a step before it is not done.
   * `after`: the step that it builds on, where that is not the one before: both are worked on side by side.
   */
  readonly when?: 'in turn' | 'at once' | 'kept' | { readonly after: string };
  readonly apply: readonly Child<Spec>[];
}

/** A kind as the rest of the program sees it: `Spec` is known inside only. */
export interface Kind<Spec = unknown> {
  readonly declaration: Declaration<z.ZodObject>;
  readonly plan: Plan<Spec>;
  readonly type: ResourceType;
  readonly stepNames: readonly string[];
  /** Every child of every step, in order. */
  readonly children: readonly Child<Spec>[];
}

/**
 * Two arguments, so that `cr.spec` is typed in the plan without a word of annotation.
 * Throws where the declaration contradicts itself: that is a mistake in our code, seen at import.
 */
export function defineKind<S extends z.ZodObject, const Uses extends string = never>(
  declaration: Declaration<S>,
  plan: Plan<z.output<S>, Uses>,
): Kind {
  const children = Object.values<Step<z.output<S>, Uses>>(plan.steps).flatMap((step) => step.apply);
  const ids = children.map((child) => child.id);
  const twice = ids.find((id, index) => ids.indexOf(id) !== index);
  if (twice !== undefined) throw new Error(`${declaration.kind} declares two children with the ID '${twice}'`);
  if (plan.recordOn !== undefined && !ids.includes(plan.recordOn)) {
    throw new Error(`${declaration.kind}: recordOn must be the ID of a child, but is '${plan.recordOn}'`);
  }
  if (plan.scales !== undefined && !ids.includes(plan.scales)) {
    throw new Error(`${declaration.kind}: scales must be the ID of a child, but is '${plan.scales}'`);
  }
  const names = Object.keys(plan.steps);
  for (const [name, { when }] of Object.entries<Step<z.output<S>, Uses>>(plan.steps)) {
    const isEarlier = typeof when !== 'object' || names.slice(0, names.indexOf(name)).includes(when.after);
    if (!isEarlier) throw new Error(`${declaration.kind}: when.after of step ${name} must name an earlier step`);
  }
  const kind: Kind<z.output<S>> = {
    declaration,
    plan: plan as Plan<z.output<S>>,
    type: { group: GROUP, version: VERSION, kind: declaration.kind, plural: declaration.plural, namespaced: true },
    stepNames: names,
    children,
  };
  return kind as unknown as Kind;
}

/** By the spec, which the cache keeps from one status to the next, and shares among resources of a kind that have the same. */
const parsedSpecs = new WeakMap<object, { readonly kind: Kind; readonly spec: object | string }>();

/** A spec as it is stored, checked and defaulted; or what is wrong with it. */
export function parsedSpec(kind: Kind, said: object): object | string {
  const known = parsedSpecs.get(said);
  if (known?.kind === kind) return known.spec;
  const { data, error } = kind.declaration.spec.safeParse(said);
  const spec =
    error?.issues.map(({ path, message }) => `${['spec', ...path].join('.')}: ${message}`).join('; ') ??
    (data as object);
  if (typeof said === 'object') parsedSpecs.set(said, { kind, spec });
  return spec;
}
