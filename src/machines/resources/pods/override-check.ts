/** Gives a kind its overrides, and reports each one that cannot take effect. */

import type * as z from 'zod';
import { asWorkload, Builtin } from '../../../kube/object.ts';
import { Label } from '../../engine/annotations.ts';
import { isProvisioned } from '../../engine/checkpoint.ts';
import {
  defineKind,
  type ConditionInput,
  type CrdDefinition,
  type ReconcilePlan,
  type TypedKind,
} from '../../engine/kind.ts';
import { warning } from '../../engine/status/problem.ts';
import { notNeeded, type ManagedResource } from '../../engine/managed-resource.ts';
import type { PodOverride } from '../../engine/pod-override.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { isAcceptedSpec } from '../../engine/revision.ts';
import { fileCopies } from './override-files.ts';
import { findDeclarationId, findEnvProblem } from './overrides.ts';

export const overridesConditionType = 'OverridesMatched';

/** The declaration of a workload or a Job. */
type Component = Pick<ManagedResource<never>, 'id' | 'type' | 'instances' | 'isNodeBound'>;

const podKinds = new Set(['Deployment', 'StatefulSet', 'DaemonSet', 'Job']);

/** Returns the declarations of a kind that create Pods. Their IDs are the components that an override can name. */
export function listPodComponents({
  steps,
  cleanUp = [],
}: Pick<ReconcilePlan<never>, 'steps' | 'cleanUp'>): Component[] {
  return [...Object.values(steps).flatMap(({ resources }) => resources), ...cleanUp].filter(({ type }) =>
    podKinds.has(type.kind),
  );
}

function findComponent(components: readonly Component[], name: string): Component | undefined {
  const ids = components.filter(({ id, instances }) => id === name || instances !== undefined).map(({ id }) => id);
  return components.find(({ id }) => id === findDeclarationId(name, ids));
}

const placementFields = ['nodeSelector', 'tolerations', 'topologyKey'] as const;

/**
 * Returns why `override` cannot apply to `target`, which is `COMPONENT[/CONTAINER]`. The text continues the sentence
 * "The target X".
 */
export function findTargetProblem(components: readonly Component[], target: string, override: PodOverride) {
  const [name = '', container] = target.split('/');
  const component = findComponent(components, name);
  if (component === undefined) {
    const [jobs, workloads] = [true, false].map((isJob) =>
      components.flatMap(({ id, type }) => ((type === Builtin.Job) === isJob ? id : [])).join(', '),
    );
    return `matches no component. The workloads are ${workloads}${jobs ? `. The Jobs are ${jobs}` : ''}`;
  }
  const reject = (fields: readonly (keyof PodOverride)[], cause: string) => {
    const field = fields.find((each) => override[each] !== undefined);
    return field && `must not have ${field}, because ${cause}`;
  };
  if (component.type === Builtin.Job)
    return container === undefined
      ? reject(['topologyKey'], 'a Job has one Pod')
      : 'must not name a container, because the settings of a Job apply to all of its containers';
  if (container !== undefined) return reject([...placementFields, 'priorityClassName'], 'it names a container');
  return component.isNodeBound && reject(placementFields, 'the labels of the nodes determine where its Pods run');
}

/** Tells `defineKindWithOverrides` where the overrides of a kind are. */
export interface OverrideSource<Spec> {
  /** Returns all entries of the spec. Their variables must be allowed, and their files must exist. */
  readonly all: (spec: Spec) => readonly PodOverride[];
  /** Returns the entries for the Pods of the custom resource itself. */
  readonly own: (spec: Spec) => readonly PodOverride[];
  /** Returns the first target that is invalid, followed by the cause. */
  readonly findInvalidTarget: (spec: Spec, ownComponents: readonly Component[]) => string | undefined;
}

/** Returns the first target for which `findProblem` returns a cause, followed by that cause. */
export function describeInvalidTarget<Entry extends PodOverride>(
  entries: readonly Entry[],
  findProblem: (target: string, entry: Entry) => string | undefined,
): string | undefined {
  return entries.flatMap((entry) =>
    (entry.targets ?? []).flatMap((target) => {
      const problem = findProblem(target, entry);
      return problem === undefined ? [] : `'${target}' ${problem}`;
    }),
  )[0];
}

const readField = (spec: unknown) => (spec as { overrides?: readonly PodOverride[] }).overrides ?? [];

const specField: OverrideSource<unknown> = {
  all: readField,
  own: readField,
  findInvalidTarget: (spec, components) =>
    describeInvalidTarget(readField(spec), (target, entry) => findTargetProblem(components, target, entry)),
};

/**
 * Like `defineKind`, for a kind whose spec has `overrides`. They apply to every workload and Job of the plan. A spec
 * with an invalid target, a variable that is not allowed or a missing file is not accepted.
 */
export function defineKindWithOverrides<
  S extends z.ZodObject,
  const DependencyName extends string = never,
  Status extends z.ZodObject = z.ZodObject,
>(
  declaration: CrdDefinition<S, Status>,
  plan: ReconcilePlan<z.output<S>, DependencyName>,
  source: OverrideSource<z.output<S>> = specField,
): TypedKind<z.input<S>, z.output<Status>> {
  const components = listPodComponents(plan);
  const componentIds = components.map(({ id }) => id);
  const checks = [overrideCheck(source, components), fileCopies(source.all)];
  const steps = Object.entries(plan.steps).map(
    ([name, step], index) =>
      [name, index === 0 ? { ...step, resources: [...checks, ...step.resources] } : step] as const,
  );
  return defineKind<S, DependencyName, Status>(declaration, {
    ...plan,
    steps: Object.fromEntries(steps),
    podDefaults: (scope) => {
      const entries = source.own(scope.cr.spec);
      const overrides = { entries, componentIds, owner: scope.name };
      return { ...plan.podDefaults?.(scope), ...(entries.length > 0 && { overrides }) };
    },
    conditions: (scope) => {
      const conditions = plan.conditions?.(scope) ?? [];
      return conditions.some(({ type }) => type === overridesConditionType)
        ? conditions
        : [...conditions, ...reportUnusedTargets(scope, source.own(scope.cr.spec), components)];
    },
  });
}

function overrideCheck<Spec>(source: OverrideSource<Spec>, components: readonly Component[]): ManagedResource<Spec> {
  return {
    id: 'overrides',
    type: Builtin.Secret,
    verb: 'require',
    retain: true,
    checksSpec: true,
    name: () => '',
    observe: (scope) => {
      const involvedObject = { kind: scope.kind, name: scope.name };
      const target = source.findInvalidTarget(scope.cr.spec, components);
      const problem =
        target === undefined
          ? findEnvProblem(scope, source.all(scope.cr.spec))
          : { reason: 'OverrideInvalid', message: `spec.overrides: the target ${target}`, stalled: true };
      if (problem === undefined) return { involvedObject, ...notNeeded('spec.overrides is valid') };
      // A fault that arises in the accepted spec, such as a revoked variable, must not stop the repair of other objects.
      const isTolerated = isAcceptedSpec(scope);
      return { involvedObject, health: 'blocked', completed: isTolerated, isTolerated, ...problem };
    },
  };
}

/**
 * Warns about the targets that name a workload or a container that does not exist. That is not an error, because a later
 * stage of the same edit can create it.
 */
function reportUnusedTargets(
  scope: RenderContext<unknown>,
  entries: readonly PodOverride[],
  components: readonly Component[],
): ConditionInput[] {
  const targets = new Set(entries.flatMap((entry) => entry.targets ?? []));
  if (targets.size === 0 || !isProvisioned(scope.checkpoint, scope.cr)) return [];
  const unused = [...targets].flatMap((target) => {
    const [name = '', container] = target.split('/');
    const component = findComponent(components, name);
    if (component === undefined || component.type === Builtin.Job) return [];
    const pods = scope.lookup.listLabeled(component.type).flatMap((live) => {
      const id = live.metadata.labels?.[Label.component] ?? '';
      const isMatch = id === name || findComponent(components, id)?.id === name;
      return (isMatch && asWorkload(live)?.spec?.template.spec) || [];
    });
    if (pods.length === 0) return `'${target}' (no such ${component.type.kind} exists)`;
    const names = pods.flatMap((pod) => [...pod.containers, ...(pod.initContainers ?? [])].map((each) => each.name));
    if (container === undefined || names.includes(container)) return [];
    return `'${target}' (the containers are ${[...new Set(names)].join(', ')})`;
  });
  const message = `These targets in spec.overrides of ${scope.kind}/${scope.name} have no effect: ${unused.slice(0, 4).join(', ')}`;
  return unused.length === 0
    ? []
    : [{ type: overridesConditionType, status: 'False', reason: 'OverrideUnused', message, problem: warning }];
}
