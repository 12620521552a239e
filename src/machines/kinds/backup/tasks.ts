/** Building blocks for custom resources that run once and change objects that they do not own. */

import type { ResourceType } from '../../../kube/object.ts';
import type { ReconcileStep } from '../../engine/kind.ts';
import type { Action, ManagedResource, Observation } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import type { BlockedResult } from '../../resources/jobs/job.ts';
import { annotate } from './cloud.ts';
import { Annotation, API_GROUP, API_VERSION } from '../../openstack/operator.ts';

/**
 * Builds the API type of one of the operator's kinds from its name. This lets a kind refer to its own type before
 * `defineKind` has returned.
 */
export function customResourceType(kind: string): ResourceType {
  return { group: API_GROUP, version: API_VERSION, kind, plural: `${kind.toLowerCase()}s`, namespaced: true };
}

/** The next step of a task: an API request, a reason to wait, or undefined if the task is done. */
export type TaskProgress = Action | BlockedResult | undefined;

/** Declares a task that checks or changes objects that the custom resource does not own. */
export function task<Spec>(options: {
  readonly id: string;
  /** `type` and `name` identify the object that the task checks or changes. */
  readonly type: ResourceType;
  readonly name: (scope: RenderContext<Spec>) => string;
  /** The status message of the finished task. */
  readonly done: string;
  readonly next: (scope: RenderContext<Spec>) => TaskProgress;
}): ManagedResource<Spec> {
  const { id, type, name, done, next } = options;
  const observe = (scope: RenderContext<Spec>): Observation => {
    const progress = next(scope);
    const involvedObject = { kind: type.kind, name: name(scope) };
    if (progress === undefined) return succeeded(done, involvedObject);
    if ('blocked' in progress) return { ...progress.blocked, health: 'blocked', completed: false };
    const message = `The operator is ${'why' in progress ? progress.why : 'working'}`;
    return { health: 'progressing', completed: false, reason: 'Waiting', message, involvedObject, action: progress };
  };
  return { id, type, verb: 'apply', retain: false, isForeign: true, name, observe };
}

function succeeded(message: string, involvedObject: Observation['involvedObject']): Observation {
  return { health: 'ready', completed: true, reason: 'Succeeded', message, involvedObject };
}

/** An annotation on a custom resource that marks some of its steps as permanently complete. */
type Milestone = 'importedAt' | 'completed';

export function getMilestone({ cr }: Pick<RenderContext<unknown>, 'cr'>, milestone: Milestone): string | undefined {
  return cr.metadata.annotations?.[Annotation[milestone]];
}

/**
 * Wraps `steps` so that they run only once. When all of them are complete, the operator sets the annotation that
 * `milestone` names to `value`. From then on, it skips these steps. The marker is an annotation because, unlike the
 * status, an annotation survives an export and import of the custom resource.
 */
export function runOnce<Spec>(
  type: ResourceType,
  milestone: Milestone,
  value: (scope: RenderContext<Spec>) => string,
  steps: Readonly<Record<string, ReconcileStep<Spec, never>>>,
): Record<string, ReconcileStep<Spec, never>> {
  const entries = Object.entries(steps);
  const resources = entries.flatMap(([, step]) => step.resources);
  const isMarked = (scope: RenderContext<Spec>): boolean => getMilestone(scope, milestone) !== undefined;
  const marker = task<Spec>({
    id: milestone.toLowerCase(),
    type,
    name: (scope) => scope.name,
    done: `The annotation ${Annotation[milestone]} is set`,
    next: (scope) => {
      if (isMarked(scope)) return undefined;
      const pending = resources.map((resource) => resource.observe(scope)).find(({ completed }) => !completed);
      if (pending === undefined)
        return annotate(type, scope.cr, { [Annotation[milestone]]: value(scope) }, 'recording the completed steps');
      const { reason, message, involvedObject } = pending;
      return { blocked: { reason, message, involvedObject, nonBlocking: true } };
    },
  });
  const untilMarked = (resource: ManagedResource<Spec>, index: number): ManagedResource<Spec> => ({
    ...resource,
    watches: (scope) => (isMarked(scope) ? [] : (resource.watches?.(scope) ?? [])),
    observe: (scope) =>
      isMarked(scope)
        ? { ...succeeded('This step has completed', { kind: scope.kind, name: scope.name }), isUnneeded: index > 0 }
        : resource.observe(scope),
  });
  return Object.fromEntries(
    entries.map(([name, step], index) => {
      const wrapped = step.resources.map(untilMarked);
      return [name, { ...step, resources: index === entries.length - 1 ? [...wrapped, marker] : wrapped }];
    }),
  );
}
