import * as z from 'zod';
import type { KubeObject } from '../../kube/object.ts';
import type { ManagedResource, ResourceObservation, ActionGate } from './managed-resource.ts';
import { getLiveObject, cachedPerContext, type RenderContext } from './render-context.ts';
import { dependencyNotReady, isServingWithHeldChange, isSettled } from './status/dependencies.ts';
import { defineWorkflow, type Workflow } from './workflow.ts';
import { isPauseRequest } from './annotations.ts';
import { defineEntry } from './checkpoint-entry.ts';
import { observeResource } from './gate.ts';
import { withRunOrder } from './workflow-gates.ts';
import { applyReport } from './report.ts';
import { warning } from './status/problem-predicates.ts';

/** The condition type that reports a requested rotation that has not started. */
export const ROTATION_PENDING = 'RotationPending';

/**
 * A suffix for the `rotate` annotation's value. With it, the rotation starts even if the resource is not Ready. Users
 * need it when the rotation itself repairs the resource.
 */
export const FORCE_ROTATION_SUFFIX = ':force';

/**
 * The interval at which a waiting rotation rechecks dependent resources. Polling is needed because their changes do not
 * trigger a reconcile of this resource.
 */
const DEPENDENT_POLL_MS = 10_000;

/** The value of the `rotate` annotation whose rotation has finished, including the restart of all affected Pods. */
const rolledOutEntry = defineEntry('rotation-rolled-out', 'data', z.string());

/** A requested rotation that has not started, or whose Pods are still restarting. */
interface Rotation {
  readonly isForced: boolean;
  /** True once the Secret holds the new value. */
  readonly isGenerated: boolean;
  /** Set while a custom resource that uses the password is paused or not Ready. */
  readonly blocker: { readonly reason: 'Paused' | 'RolloutBlocked'; readonly message: string } | undefined;
  readonly requeueAt: number | undefined;
}

/**
 * The workflow that rotates a password in place. `observe` returns the rotation in
 * progress, or undefined if there is none.
 */
export interface PasswordRotation<Spec> {
  readonly workflow: Workflow<Spec, 'Idle' | 'Pending' | 'GeneratingPassword' | 'RestartingPods'>;
  readonly observe: (scope: RenderContext<Spec>) => Rotation | undefined;
}

/**
 * Defines the password rotation workflow for the Secrets that set `rotationRestarts`. Returns undefined if there are
 * none. Most old passwords stop working immediately, so the workflow first waits until every Pod that uses it can
 * restart (ADR 19).
 */
export function definePasswordRotation<Spec>(
  resources: readonly ManagedResource<Spec>[],
): PasswordRotation<Spec> | undefined {
  const secrets = resources.filter(({ rotationRestarts }) => rotationRestarts !== undefined);
  if (secrets.length === 0) return undefined;
  const observe = cachedPerContext((scope: RenderContext<Spec>) => observeRotation(scope, secrets));
  const when = (holds: (rotation: Rotation) => boolean) => (scope: RenderContext<Spec>) => {
    const rotation = observe(scope);
    return rotation !== undefined && holds(rotation);
  };
  const workflow = defineWorkflow({
    name: 'PasswordRotation',
    description: 'Replaces a password, and restarts the Pods that use it.',
    activity: 'Progressing',
    runType: 'Rotation',
    guards: {
      'rotation forced': when(({ isForced }) => isForced),
      'rotation requested': when(() => true),
      'all Pods can restart': when(({ isGenerated, blocker }) => isGenerated || blocker === undefined),
      'password replaced': when(({ isGenerated }) => isGenerated),
    },
    states: {
      Idle: {
        description: 'No password rotation is in progress.',
        transitions: [
          { guard: 'rotation forced', target: 'GeneratingPassword' },
          { guard: 'rotation requested', target: 'Pending' },
        ],
      },
      Pending: {
        description: 'The old password stays in use until all custom resources that use it are Ready and not paused.',
        rollsBack: true,
        transitions: [{ guard: 'all Pods can restart', target: 'GeneratingPassword' }],
      },
      GeneratingPassword: {
        description: 'The operator writes a new password to the Secret.',
        runs: secrets.map(({ id }) => id),
        transitions: [{ guard: 'password replaced', target: 'RestartingPods' }],
      },
      RestartingPods: { description: 'The operator applies the new password and restarts the Pods that use it.' },
    },
  });
  const gate: ActionGate<Spec> = {
    name: 'password-rotation',
    until: ({ observation }) => (isRequestedRotation(observation) ? {} : undefined),
  };
  return { workflow: withRunOrder(workflow, gate), observe };
}

/**
 * Adds the progress of the `PasswordRotation` workflow to the observation of a Secret. In the state `Pending`, that is
 * the `RotationPending` condition, which explains the delay.
 */
export function reportPasswordRotation(
  passwordRotation: PasswordRotation<unknown> | undefined,
  scope: RenderContext<unknown>,
  managed: ManagedResource<unknown>,
  observation: ResourceObservation,
): ResourceObservation {
  const request = findRequest(scope, managed);
  if (passwordRotation === undefined || request === undefined) return observation;
  const state = scope.workflowState(passwordRotation.workflow);
  if (state === 'GeneratingPassword') return observation;
  const { blocker, requeueAt } = passwordRotation.observe(scope) ?? {};
  if (state !== 'Idle') {
    const condition =
      state === 'Pending' ? blocker && pendingCondition(scope.operator.plugin, request, blocker) : undefined;
    return { ...observation, ...(condition && { condition }), ...(requeueAt !== undefined && { requeueAt }) };
  }
  if (!isGeneratedFor(scope, managed, request)) return observation;
  // The Pods have restarted with the new password. Record the request as finished, so that a later Pod failure does not
  // move the workflow back to `RestartingPods`.
  return applyReport(observation, { checkpointPatch: { entries: rolledOutEntry.write(request) } });
}

/**
 * Returns the value of the `rotate` annotation if it targets this Secret. Returns undefined otherwise, or if rotating
 * this Secret restarts no Pods.
 */
function findRequest<Spec>({ cr, operator }: RenderContext<Spec>, secret: ManagedResource<Spec>): string | undefined {
  const request = cr.metadata.annotations?.[operator.annotations.rotate];
  if (request === undefined || secret.rotationRestarts === undefined) return undefined;
  return [secret.rotationTargets].flat().includes(request.split('=')[0]) ? request : undefined;
}

function isRequestedRotation({ action }: ResourceObservation): boolean {
  return action?.verb === 'rotate' && action.nonce !== undefined;
}

function isGeneratedFor<Spec>(scope: RenderContext<Spec>, secret: ManagedResource<Spec>, request: string): boolean {
  const live = getLiveObject(scope, secret);
  return live?.metadata.annotations?.[scope.operator.annotations.rotatedFor] === request;
}

function observeRotation<Spec>(
  scope: RenderContext<Spec>,
  secrets: readonly ManagedResource<Spec>[],
): Rotation | undefined {
  const secret = secrets.find((candidate) => findRequest(scope, candidate) !== undefined);
  const request = secret && findRequest(scope, secret);
  if (secret === undefined || request === undefined) return undefined;
  const isGenerated = isGeneratedFor(scope, secret, request);
  const isInProgress = isGenerated
    ? rolledOutEntry.read(scope.checkpoint) !== request
    : isRequestedRotation(observeResource(scope, secret));
  if (!isInProgress) return undefined;
  const dependents = secret.rotationRestarts === 'dependents' ? scope.dependents() : [];
  const blocker = findBlocker(scope, dependents);
  if (isGenerated && blocker === undefined) return undefined;
  const requeueAt = dependents.length === 0 ? undefined : scope.now + DEPENDENT_POLL_MS;
  return { isForced: request.endsWith(FORCE_ROTATION_SUFFIX), isGenerated, blocker, requeueAt };
}

function findBlocker<Spec>(scope: RenderContext<Spec>, dependents: readonly KubeObject[]): Rotation['blocker'] {
  const paused = [scope.cr, ...dependents].find(({ metadata }) =>
    isPauseRequest(metadata.annotations?.[scope.operator.annotations.paused]),
  );
  if (paused !== undefined) return { reason: 'Paused', message: `${paused.kind}/${paused.metadata.name} is paused` };
  const unhealthy =
    scope.findUnhealthyStep() ??
    dependents
      .map((object) => ({ kind: object.kind, name: object.metadata.name, object }))
      .filter((dependent) => !isServingWithHeldChange(dependent) && !isSettled(dependent.object))
      .map((dependent) => dependencyNotReady(scope.operator, dependent))
      .find((status) => status !== undefined);
  return unhealthy && { reason: 'RolloutBlocked', message: unhealthy.message };
}

function pendingCondition(
  plugin: string | undefined,
  request: string,
  { reason, message }: NonNullable<Rotation['blocker']>,
): ResourceObservation['condition'] {
  const startCondition =
    reason === 'Paused'
      ? `The rotation starts when you resume the paused custom resource${plugin === undefined ? '' : ` with ${plugin} resume`}`
      : 'The rotation starts when all custom resources that use the credential are Ready';
  return {
    type: ROTATION_PENDING,
    problem: warning,
    status: 'True',
    reason,
    message: `The rotation of ${request.split('=')[0]} is postponed until the operator can restart all Pods that use this credential. ${startCondition}. Blocked by: ${message}`,
  };
}
