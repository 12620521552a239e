/** Defines custom resources that run once, and the tasks with which they change objects that they do not own. */

import * as z from 'zod';
import { refOf, type KubeObject, type ResourceType } from '../../kube/object.ts';
import { defineKind, type CrdDefinition, type ReconcilePlan, type TypedKind } from '../engine/kind.ts';
import {
  completedAs,
  type Action,
  type ManagedResource,
  type ResourceObservation,
} from '../engine/managed-resource.ts';
import { getOperationTimes, type Operation } from '../engine/operation.ts';
import type { RenderContext } from '../engine/render-context.ts';
import { generatedSecret } from './data/secret.ts';
import { blockedAt } from '../engine/gate.ts';
import type { BlockedResult } from './jobs/job-options.ts';
import { optionalTextField } from './field-validation.ts';

type Steps<Spec> = ReconcilePlan<Spec, never>['steps'];

interface OperationPlan<Spec>
  extends
    Pick<ReconcilePlan<Spec>, 'version' | 'status' | 'notifies' | 'podDefaults'>,
    Pick<Operation<Spec>, 'startDeadline' | 'isSuperseded'> {
  /** The steps that change nothing. They are evaluated until the first action of `stages`, which starts the operation. */
  readonly checks: Steps<Spec>;
  /** Groups of steps. A step repeats if its result is lost, but only until the next group has started. */
  readonly stages: readonly Steps<Spec>[];
  /**
   * Set if a second run would do harm. The record then outlives the custom resource, and a new custom resource fails if an
   * earlier one with the same name has completed its first stage.
   */
  readonly refusesRepetition?: true;
}

/**
 * Defines a kind that runs its steps once, and then stays in the final state `Succeeded` or `Failed`. Its spec is
 * immutable. It fails if it misses its start deadline, or if a resource reports `isFinal`. The progress is recorded in
 * the status and in the Secret `<name>-<short name of the kind>`.
 *
 * @throws Error if the plan is inconsistent. See `defineKind`.
 */
export function defineOperation<S extends z.ZodObject>(
  declaration: CrdDefinition<S>,
  { version, checks, stages, status, notifies, podDefaults, refusesRepetition, ...options }: OperationPlan<z.output<S>>,
): TypedKind<z.input<S>, unknown> {
  type Spec = z.output<S>;
  const { operator, kind, plural, shortNames, rules = [] } = declaration;
  const type = { group: operator.group, version: operator.version, kind, plural, namespaced: true };
  const secret = generatedSecret<Spec>({
    id: shortNames?.[0] ?? kind.toLowerCase(),
    keys: {},
    retain: refusesRepetition === true,
  });
  const { originalUID } = operator.annotations;
  const identity = task<Spec>({
    id: 'uid',
    type,
    name: ({ name }) => name,
    done: `The annotation ${originalUID} is set`,
    next: ({ cr }) =>
      cr.metadata.annotations?.[originalUID] === undefined
        ? annotate(type, cr, { [originalUID]: cr.metadata.uid ?? '' }, 'recording the UID, which identifies copies')
        : undefined,
  });
  const records = [secret, identity];
  const entries = [checks, ...stages].flatMap((steps, stage) =>
    Object.entries(steps).map(([name, step]) => ({ name, step, stage })),
  );
  const clash = entries.flatMap(({ step }) => step.resources).find(({ id }) => records.some((own) => own.id === id));
  if (clash !== undefined)
    throw new Error(
      `The ID '${clash.id}' is reserved for the progress record of the operation ${kind}. Use another ID`,
    );
  const message =
    'spec must not change, because this resource runs only once. Delete the resource and create a new one';
  return defineKind(
    {
      ...declaration,
      rules: [...rules, { rule: 'self == oldSelf', message }],
      status: z.object({
        ...declaration.status?.shape,
        startTime: optionalTextField(
          32,
          'Time of the first change, in RFC 3339 format. Omitted until the operation has started.',
        ),
        completionTime: optionalTextField(32, 'Time at which the operation succeeded or failed, in RFC 3339 format.'),
      }),
    },
    {
      version,
      checkpointSecret: secret.id,
      ...(notifies && { notifies }),
      ...(podDefaults && { podDefaults }),
      operation: {
        ...options,
        records,
        refusesRepetition: refusesRepetition === true,
        stageOf: Object.fromEntries(entries.map(({ name, stage }) => [name, stage])),
      },
      steps: Object.fromEntries(
        entries.map(({ name, step }, index) => [
          name,
          index === 0 ? { ...step, resources: [...records, ...step.resources] } : step,
        ]),
      ),
      status: (scope) => ({ ...status?.(scope), ...getOperationTimes(scope) }),
    },
  );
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
  /** Set if the task creates and deletes objects of the custom resource instead. */
  readonly ownsObjects?: true;
}): ManagedResource<Spec> {
  const { id, type, name, done, next, ownsObjects } = options;
  const observe = (scope: RenderContext<Spec>): ResourceObservation => {
    const progress = next(scope);
    const involvedObject = { kind: type.kind, name: name(scope) };
    if (progress === undefined) return { ...completedAs('Succeeded', done), involvedObject };
    if ('blocked' in progress) return blockedAt('inputs', progress.blocked);
    const message = `The operator is ${'why' in progress ? progress.why : 'working'}`;
    // The changed object has another owner, so the arrival of the change in the cache triggers no reconcile.
    const poll = !ownsObjects && { requeueAt: scope.now + 1000 };
    const waiting = { health: 'progressing', completed: false, reason: 'Waiting' } as const;
    return { ...waiting, message, involvedObject, action: progress, ...poll };
  };
  return { id, type, verb: 'apply', retain: false, ...(!ownsObjects && { isForeign: true }), name, observe };
}

/**
 * Returns a patch action that sets annotations on `object`. A null value removes the annotation. The patch fails if the
 * object has changed since it was read.
 */
export function annotate(
  type: ResourceType,
  object: KubeObject,
  annotations: Readonly<Record<string, string | null>>,
  why: string,
): Action {
  const { uid, resourceVersion } = object.metadata;
  return { verb: 'patch', type, ref: refOf(object), patch: { metadata: { uid, resourceVersion, annotations } }, why };
}
