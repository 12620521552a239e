import type { z } from 'zod';
import type { ResourceType } from '../../kube/object.ts';
import type { ManagedResource } from './child.ts';
import { tlsPort, type IngressRules, type ResolvedIngressRules } from './reached.ts';
import type { CheckpointPatch } from './ledger.ts';
import { API_GROUP, API_VERSION } from './resource.ts';
import type { RenderContext } from './scope.ts';

/** What users see of a kind: its names, its fields, its columns. The CRD is generated from it. */
export interface CrdDefinition<S extends z.ZodObject> {
  readonly kind: string;
  readonly plural: string;
  readonly shortNames?: readonly string[];
  /** One sentence for `kubectl explain` and the docs. */
  readonly description: string;
  readonly spec: S;
  /** Kind-specific fields of the status. */
  readonly status?: z.ZodObject;
  /** Those of them that repeat for readers how other resources stand: nobody goes by them. */
  readonly aggregatedStatusFields?: readonly string[];
  readonly rules?: readonly CelValidationRule[];
  readonly columns?: readonly PrinterColumn[];
  /** The least that a spec has to say, where an empty one is refused. */
  readonly minimalSpec?: z.input<S>;
  /** The most characters of a name, where its children's names need the room; 32 otherwise. */
  readonly maxNameLength?: number;
}

/** A CEL rule on the spec. The message says what to write instead. */
export interface CelValidationRule {
  readonly rule: string;
  readonly message: string;
}

export interface PrinterColumn {
  readonly name: string;
  readonly jsonPath: string;
  /** 1 shows only under `-o wide`. */
  readonly priority?: 0 | 1;
}

/** Another custom resource of the same namespace that this one builds on. */
export interface Dependency<Spec> {
  readonly kind: string;
  /** Its name; undefined where this resource goes without. */
  readonly ref: (spec: Spec) => string | undefined;
  /** Every request needs it: without it, this resource does not serve either. */
  readonly critical?: true;
}

/**
 * How a kind comes up: steps in order. A step's name is its state and its condition, and says what is true
 * once every child of it is there.
 */
export interface ReconcilePlan<Spec, DependencyName extends string = string> {
  /** Counts up when the meaning of a state changes; a stored state of another version is translated or dropped. */
  readonly version: number;
  /** Old state name → today's. */
  readonly migrate?: Readonly<Record<string, string>>;
  readonly dependencies?: Readonly<Record<DependencyName, Dependency<Spec>>> &
    Readonly<Record<string, Dependency<Spec>>>;
  readonly steps: Readonly<Record<string, ReconcileStep<Spec, DependencyName>>>;
  /** What `deletionPolicy: Delete` does before the data goes; a Job as every other. */
  readonly cleanUp?: readonly ManagedResource<Spec>[];
  /** The id of the workload that has `spec.replicas` Pods: `kubectl scale` and a HorizontalPodAutoscaler set them by the resource. */
  readonly scaleTarget?: string;
  /** The API that users call: the workload that `scales` names answers, behind a Service with the same suffix. */
  readonly api?: ApiEndpoint;
  /** Default: its API by anybody, if it has one. */
  readonly allowFrom?: IngressRules;
  /** The generated Secret whose annotation keeps what must outlive the status. */
  readonly checkpointSecret?: string;
  readonly status?: (scope: RenderContext<Spec>) => Record<string, unknown>;
  /** Conditions of its own, beside those that every kind has. */
  readonly conditions?: (scope: RenderContext<Spec>) => readonly ConditionInput[];
  /** In this order: each rewrites what is recorded where it was recorded on data that was replaced. */
  readonly onDataReplaced?: readonly ((scope: RenderContext<Spec>) => CheckpointPatch | undefined)[];
}

export interface ApiEndpoint {
  readonly port: number;
  /** Requests take as long as whole images do. */
  readonly hasLongTransfers?: true;
}

/** Who has business with the resources of a kind, by the declarations of all. */
export function resolveIngressRules(
  { declaration, plan }: KindDefinition,
  kinds: readonly KindDefinition[],
): ResolvedIngressRules {
  const dependsOnKind = (other: KindDefinition): boolean =>
    Object.values(other.plan.dependencies ?? {}).some((dependency) => dependency.kind === declaration.kind);
  const { allowFrom = plan.api === undefined ? {} : { publicPorts: [plan.api.port, tlsPort(plan.api.port)] } } = plan;
  return { ...allowFrom, dependentKinds: kinds.filter(dependsOnKind).map((other) => other.declaration.kind) };
}

/** A condition without its times. */
export interface ConditionInput {
  readonly type: string;
  readonly status: 'True' | 'False' | 'Unknown';
  readonly reason: string;
  readonly message: string;
  /** Time at which the condition must be evaluated again, in milliseconds since the epoch. It is not stored. */
  readonly requeueAt?: number;
}

export interface ReconcileStep<Spec, DependencyName extends string = string> {
  /** Ends the sentence "In this state …"; shown in the diagram. */
  readonly description: string;
  /** Nothing new is begun here while one of these is not Ready; repair of what exists goes on. */
  readonly dependsOn?: readonly DependencyName[];
  /**
   * When it is worked on. `in turn` (the default): while every step before it is done. `at once`: always, as it builds
   * on none of them. `kept`: begun in turn, and what exists of it is kept as wanted also while a step before it is not done.
   * `after`: the step that it builds on, where that is not the one before: both are worked on side by side.
   */
  readonly order?: 'in turn' | 'at once' | 'kept' | { readonly after: string };
  readonly resources: readonly ManagedResource<Spec>[];
}

/** A kind as the rest of the program sees it: `Spec` is known inside only. */
export interface KindDefinition<Spec = unknown> {
  readonly declaration: CrdDefinition<z.ZodObject>;
  readonly plan: ReconcilePlan<Spec>;
  readonly type: ResourceType;
  readonly stepNames: readonly string[];
  /** Every child of every step, in order. */
  readonly managedResources: readonly ManagedResource<Spec>[];
}

/**
 * Two arguments, so that `cr.spec` is typed in the plan without a word of annotation.
 * Throws where the declaration contradicts itself: that is a mistake in our code, seen at import.
 */
export function defineKind<S extends z.ZodObject, const DependencyName extends string = never>(
  declaration: CrdDefinition<S>,
  plan: ReconcilePlan<z.output<S>, DependencyName>,
): KindDefinition {
  const managedResources = Object.values<ReconcileStep<z.output<S>, DependencyName>>(plan.steps).flatMap(
    (step) => step.resources,
  );
  const ids = managedResources.map((managed) => managed.id);
  const duplicateId = ids.find((id, index) => ids.indexOf(id) !== index);
  if (duplicateId !== undefined)
    throw new Error(`${declaration.kind} declares two children with the ID '${duplicateId}'`);
  if (plan.checkpointSecret !== undefined && !ids.includes(plan.checkpointSecret)) {
    throw new Error(`${declaration.kind}: recordOn must be the ID of a child, but is '${plan.checkpointSecret}'`);
  }
  if (plan.scaleTarget !== undefined && !ids.includes(plan.scaleTarget)) {
    throw new Error(`${declaration.kind}: scales must be the ID of a child, but is '${plan.scaleTarget}'`);
  }
  const names = Object.keys(plan.steps);
  for (const [name, { order }] of Object.entries<ReconcileStep<z.output<S>, DependencyName>>(plan.steps)) {
    const isEarlier = typeof order !== 'object' || names.slice(0, names.indexOf(name)).includes(order.after);
    if (!isEarlier) throw new Error(`${declaration.kind}: when.after of step ${name} must name an earlier step`);
  }
  const kind: KindDefinition<z.output<S>> = {
    declaration,
    plan: plan as ReconcilePlan<z.output<S>>,
    type: {
      group: API_GROUP,
      version: API_VERSION,
      kind: declaration.kind,
      plural: declaration.plural,
      namespaced: true,
    },
    stepNames: names,
    managedResources,
  };
  return kind as unknown as KindDefinition;
}

/** By the spec, which the cache keeps from one status to the next, and shares among resources of a kind that have the same. */
const parsedSpecs = new WeakMap<object, { readonly kind: KindDefinition; readonly spec: object | string }>();

/** A spec as it is stored, checked and defaulted; or what is wrong with it. */
export function parseSpec(kind: KindDefinition, rawSpec: object): object | string {
  const cached = parsedSpecs.get(rawSpec);
  if (cached?.kind === kind) return cached.spec;
  const { data, error } = kind.declaration.spec.safeParse(rawSpec);
  const spec =
    error?.issues.map(({ path, message }) => `${['spec', ...path].join('.')}: ${message}`).join('; ') ??
    (data as object);
  if (typeof rawSpec === 'object') parsedSpecs.set(rawSpec, { kind, spec });
  return spec;
}
