/** The parts of a run that changes and incidents have in common. */

import { omitUndefined } from '../../kube/object.ts';
import { isFault, needsAction } from '../../machines/engine/status/problem.ts';
import { RunTransition, type Run } from '../../machines/engine/status/run.ts';
import { omitPassedStates } from '../../machines/engine/status/status.ts';
import { conditionStatus, countTransitions, type RunObservation } from './observation.ts';

export function createRun(id: number, type: Run['type'], startTime: string): Run {
  return {
    id,
    type,
    startTime,
    outcome: 'InProgress',
    message: '',
    changes: [],
    disruptions: [],
    failedAttempts: 0,
    transitions: [],
  };
}

/** Adds the transitions and the failed Jobs of one reconcile. Only one run of a resource may receive them. */
export function appendTransitions(run: Run, observation: RunObservation): Run {
  const failedAttempts = run.failedAttempts + observation.failedAttempts;
  return { ...run, failedAttempts, transitions: updateTransitions(run, observation) };
}

const healthsBySeverity = RunTransition.shape.health.unwrap().options;

function findHealth({ state, problems, childRun }: RunObservation): RunTransition['health'] {
  const roots = problems.filter((problem) => isFault(problem) && problem.cause === undefined);
  if (state === 'Paused') return 'paused';
  if (roots.length > 0) return roots.some(needsAction) ? 'actionRequired' : 'failed';
  if (state === 'Progressing') return 'active';
  const first = problems.find((problem) => isFault(problem) || problem.severity === 'Planned');
  return first && (first.cause !== undefined && childRun === undefined ? 'waiting' : 'active');
}

/** Appends the new transitions, and updates the health that the resource has had since the last one. */
function updateTransitions(run: Run, observation: RunObservation): RunTransition[] {
  const { kind, status, failedAttempts } = observation;
  const currentHealth = findHealth(observation);
  const first = countTransitions(observation.cr.status);
  const added = omitPassedStates(observation.transitions).map((each, index) => ({ ...each, sequence: first + index }));
  const transitions: RunTransition[] = [...run.transitions, ...added];
  const last = transitions.at(-1);
  const health = healthsBySeverity.findLast((each) => each === currentHealth || each === last?.health);
  if (last === undefined || health === undefined) return transitions;
  const isUnhealthy = (step: string) =>
    last.unhealthySteps?.includes(step) === true || conditionStatus(status, step) === 'False';
  const cause = health === last.health ? last.cause : status.cause && `${status.cause.kind}/${status.cause.name}`;
  const isBlocking = (step: string): boolean =>
    health === last.health
      ? step === last.unhealthySteps?.[0]
      : status.conditions.some(({ type, message }) => type === step && message === status.waitingFor);
  return transitions.with(transitions.length - 1, {
    ...last,
    health,
    unhealthySteps: kind.stepNames.filter(isUnhealthy).sort((a, b) => Number(isBlocking(b)) - Number(isBlocking(a))),
    ...omitUndefined({ cause, failedAttempts: (last.failedAttempts ?? 0) + failedAttempts || undefined }),
  });
}
