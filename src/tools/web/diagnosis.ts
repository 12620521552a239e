import * as z from 'zod';
import { omitUndefined, type KubeObject } from '../../kube/object.ts';
import { goalState, type KindDefinition } from '../../machines/engine/kind.ts';
import { evaluateGuard, outgoingTransitions } from '../../machines/engine/machine/next-state.ts';
import { deletionSteps, type StepStatus } from '../../machines/engine/machine/machine-input.ts';
import type { MachineTransition } from '../../machines/engine/machine/state-value.ts';
import { readStoredStatus } from '../../machines/engine/status/stored-status.ts';
import type { ResourceEvaluation, OperatorView } from '../../runtime/server/operator-view.ts';
import type { Authorizer } from './access/access.ts';
import { isMereWarning } from '../diagnosis/problems.ts';
import { nameOf } from '../diagnosis/history/activity.ts';
import { SuggestedAction } from '../diagnosis/advice.ts';
import { BlockingChain, describeChain, findBlockingStep, ResourceRef } from '../diagnosis/root-cause.ts';
import { getStatusMessage } from '../diagnosis/summary.ts';
import { listVisibleSummaries, type requireVisibleResource } from './context.ts';
import { RootCauseResponse, suggestAction, toRootCauseResponse, listVisibleCauses } from './problems.ts';

/** The result of a state machine guard, with the observed value and the required value. */
const GuardDiagnosis = z.object({
  name: z.string(),
  path: z.string().describe('Name of the observed value that the guard reads'),
  value: z.string(),
  expected: z.string(),
  object: z.string().optional().describe('Object that determines the value, as Kind/name'),
  message: z.string(),
});

/** An outgoing transition and the result of its guard. */
const TransitionDiagnosis = z.object({
  from: z.string(),
  to: z.string(),
  workflow: z.string().optional().describe('Workflow that the states belong to. Omitted for provisioning states.'),
  direction: z
    .enum(['forward', 'backward', 'other'])
    .describe(
      'forward: to a later state. backward: to an earlier state. other: for example, pausing or starting a workflow.',
    ),
  satisfied: z.boolean(),
  guard: GuardDiagnosis.optional().describe('Omitted if the transition is unconditional'),
});
type TransitionDiagnosis = z.infer<typeof TransitionDiagnosis>;

/**
 * The progress and health of one step, which is a stage of the resource's provisioning or deletion. `involvedObject` is
 * the Kubernetes object that determines the step's status.
 */
const StepDiagnosis = z.object({
  name: z.string(),
  progress: z.string(),
  healthy: z.boolean(),
  reason: z.string(),
  message: z.string(),
  involvedObject: ResourceRef.optional(),
});

/**
 * Explains why a resource is in its current state. The explanation uses the same state machine evaluation as the
 * reconciler.
 */
export const ResourceDiagnosis = z.object({
  message: z.string().describe('Value of status.waitingFor, or a fixed message if the resource is Ready'),
  state: z.string(),
  transitions: z.array(TransitionDiagnosis).describe('Outgoing transitions of the current state, with their guards'),
  steps: z.array(StepDiagnosis),
  gates: z
    .array(z.object({ gate: z.string(), action: z.string().optional(), message: z.string() }))
    .describe('Closed gates, each with the action that it delays. The action is omitted while an input is missing.'),
  blockedBy: z.array(ResourceRef).describe('Object that blocks the resource'),
  rootCauses: z.array(RootCauseResponse).describe('Root causes of all problems of the resource, the most urgent first'),
  cause: BlockingChain.optional().describe('First root cause. Present only if it is in another resource.'),
  blocks: z.array(ResourceRef).describe('Resources in the same namespace that are waiting for this one'),
  attempts: z.record(z.string(), z.int()).describe('Number of failed attempts for each owned object'),
  retryAt: z.string().optional(),
  advice: SuggestedAction.optional().describe('Suggested action for the first root cause that is not only a warning'),
  commands: z.array(z.string()).describe('Commands of the suggested action'),
});
export type ResourceDiagnosis = z.infer<typeof ResourceDiagnosis>;

/**
 * Explains a resource's current state. `evaluation` is the state machine's result, or an error message if the
 * evaluation failed. After a failure, the diagnosis has no steps or transitions.
 */
export function diagnoseResource(
  view: OperatorView,
  authorizer: Authorizer,
  { kind, cr, summary }: Pick<ReturnType<typeof requireVisibleResource>, 'kind' | 'cr' | 'summary'>,
  evaluation: ResourceEvaluation | string,
): ResourceDiagnosis {
  const attempts = Object.fromEntries(
    Object.entries(readStoredStatus(cr)?.machine.attempts ?? {}).map(([child, { failures }]) => [child, failures]),
  );
  const causes = listVisibleCauses(view, authorizer, summary);
  const blocking = causes.find((cause) => !isMereWarning(cause));
  const advice = blocking && suggestAction(view, authorizer, blocking);
  const evaluated = typeof evaluation === 'string' ? undefined : evaluation;
  const steps = evaluated ? diagnoseSteps(kind, evaluated) : [];
  const isVisible = (ref: ResourceRef): boolean =>
    authorizer.canView(ref.kind, summary.namespace) || !view.kinds.some(({ type }) => type.kind === ref.kind);
  return {
    message: getStatusMessage(summary),
    state: evaluated?.decision.state ?? summary.state,
    transitions: evaluated ? diagnoseTransitions(kind, evaluated) : [],
    steps,
    gates: evaluated?.delays.map(({ gate, action, message }) => ({ gate, action, message })) ?? [],
    blockedBy: [selectBlockingStep(cr, steps)?.involvedObject ?? []].flat().filter(isVisible),
    blocks: listVisibleSummaries({ view }, authorizer, {
      namespace: summary.namespace,
      waitingOn: nameOf(summary),
    }).map((other) => ResourceRef.parse(other)),
    rootCauses: causes.map((cause) => toRootCauseResponse(view, authorizer, cause)),
    attempts,
    commands: advice?.commands ?? [],
    ...omitUndefined({ cause: blocking && describeChain(blocking), advice, retryAt: summary.retryAt }),
  };
}

/**
 * Returns the progress and health of each provisioning step of a resource. For a resource that is being deleted, it
 * returns the deletion steps instead.
 */
function diagnoseSteps(
  kind: KindDefinition,
  { machineInput }: Pick<ResourceEvaluation, 'machineInput'>,
): z.infer<typeof StepDiagnosis>[] {
  const entries: [string, StepStatus | undefined][] =
    machineInput.lifecycle === 'deleting'
      ? Object.entries(machineInput.deletion)
      : kind.stepNames.map((name) => [name, machineInput.steps[name]]);
  return entries.flatMap(([name, stepStatus]) => {
    if (stepStatus === undefined) return [];
    const { progress, healthy, reason, message, involvedObject } = stepStatus;
    return [{ name, progress, healthy, reason, message, ...(involvedObject === undefined ? {} : { involvedObject }) }];
  });
}

/**
 * Returns the step that keeps the resource from being Ready, according to its status conditions. If the conditions
 * identify no such step, returns the first unfinished step, or else the first unhealthy step.
 */
export function selectBlockingStep(cr: KubeObject, steps: ResourceDiagnosis['steps']) {
  const unhealthy = steps.filter(({ healthy }) => !healthy);
  const reported = findBlockingStep(
    cr,
    unhealthy.map(({ name }) => name),
  );
  return (
    steps.find(({ name }) => name === reported) ?? steps.find(({ progress }) => progress !== 'done') ?? unhealthy[0]
  );
}

/** Returns all outgoing transitions of the current state. */
function diagnoseTransitions(kind: KindDefinition, evaluation: ResourceEvaluation): TransitionDiagnosis[] {
  return outgoingTransitions(kind, evaluation.decision.value).map(({ guard: name, ...transition }) => {
    const direction = directionOf(kind, transition);
    if (name === undefined) return { ...transition, direction, satisfied: true };
    const { satisfied, ...result } = evaluateGuard(kind, name, evaluation.machineInput);
    return { ...transition, direction, satisfied, guard: { name, ...result } };
  });
}

function directionOf(
  kind: KindDefinition,
  { from, to, workflow }: MachineTransition,
): TransitionDiagnosis['direction'] {
  const states = kind.plan.workflows?.find(({ name }) => name === workflow)?.states;
  const order =
    states !== undefined
      ? Object.keys(states).map((state) => `${workflow}.${state}`)
      : from.startsWith('Deleting.')
        ? ['Requested', ...deletionSteps].map((state) => `Deleting.${state}`)
        : ['Pending', ...kind.stepNames, goalState(kind)];
  const [source, target] = [order.indexOf(from), order.indexOf(to)];
  // Classify a transition as `other` if it leaves the ordered sequence of states. Starting a workflow (an operation
  // that runs alongside provisioning) is also `other`, because an idle workflow is not expected to advance.
  if (source < 0 || target < 0 || (workflow !== undefined && source === 0)) return 'other';
  return target > source ? 'forward' : 'backward';
}
