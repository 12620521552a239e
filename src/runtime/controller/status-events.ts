import type { EventSpec } from '../../machines/engine/managed-resource.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { provisioningState } from '../../machines/engine/machine/state-value.ts';
import { isOutageTransition, omitPassedStates } from '../../machines/engine/status/status.ts';
import {
  describeChange,
  findRootPeriod,
  ifOpen,
  listOpenPeriods,
  type Disruption,
  type Run,
} from '../../machines/engine/status/run.ts';
import type { TransitionRecord, CustomResourceStatus } from '../../machines/engine/status/stored-status.ts';

/** The transitions and Kubernetes Events to report after one status update. */
export interface StatusEvents {
  /**
   * The state transitions to report in logs and metrics. Transitions between Ready and Degraded appear only for outages
   * long enough to be reported.
   */
  readonly transitions: readonly TransitionRecord[];
  readonly events: readonly EventSpec[];
}

/** Compares the previous and the new status and returns the transitions and Events to report. The function is pure. */
export function eventsForStatusChange(
  kind: KindDefinition,
  before: CustomResourceStatus | undefined,
  after: CustomResourceStatus,
  takenTransitions: readonly TransitionRecord[],
): StatusEvents {
  const recorded = takenTransitions.filter((transition) => !isOutageTransition(transition));
  const outages = outageEvents(before, after);
  const regions = Map.groupBy(omitPassedStates(recorded), ({ workflow }) => workflow).values();
  const transitionEvents = [...regions].map((transitions) => transitionEvent(kind, after, transitions));
  const changeEvents = [...transitionEvents, ...outages.events, ...outcomeEvents(before, after)];
  const hasWarning = changeEvents.some(({ type }) => type === 'Warning');
  return {
    transitions: [...recorded, ...outages.transitions],
    events: [...changeEvents, ...(hasWarning ? [] : failureEvents(before, after))],
  };
}

/** Returns an Event, such as `UpgradeCompleted`, if requested work has ended. A failure already has a Warning. */
function outcomeEvents(before: CustomResourceStatus | undefined, { run }: CustomResourceStatus): EventSpec[] {
  if (run?.endTime === undefined || (before?.run?.id === run.id && before.run.endTime !== undefined)) return [];
  const { type, outcome, message, changes, transitions } = run;
  const isRequested = ['Upgrade', 'Rotation', 'Restore'].includes(type) || (type === 'Change' && changes.length > 0);
  if (!isRequested || transitions.length === 0) return [];
  return [{ type: 'Normal', reason: type + outcome, message: [message, ...changes.map(describeChange)].join('. ') }];
}

/**
 * Combines consecutive state transitions into one Kubernetes Event. The transitions belong to one parallel region of
 * the state machine.
 */
function transitionEvent(
  kind: KindDefinition,
  { cause, state, step, workflows = [] }: CustomResourceStatus,
  transitions: readonly TransitionRecord[],
): EventSpec {
  const [from, to] = [transitions[0]?.from ?? '', transitions.at(-1)?.to ?? ''];
  const reasons = transitions.map(({ reason }) => reason).join('; ');
  const message = `${from} → ${to}: ${reasons}`;
  const workflow = workflows.find(({ name }) => name === transitions[0]?.workflow);
  if (workflow !== undefined) {
    const type = workflow.category === 'fault' ? 'Warning' : 'Normal';
    const position = type === 'Normal' ? ` (step ${workflow.step} of ${workflow.total})` : '';
    return { type, reason: workflow.state, message: `${from} → ${to}${position}: ${reasons}` };
  }
  if (to === 'Progressing')
    return { type: 'Normal', reason: state, message: `${from} → ${state} (${step}): ${reasons}` };
  const order = ['Pending', ...kind.stepNames, 'Progressing', 'Ready', 'Degraded'];
  const isRegression =
    (to === 'Degraded' && from === 'Progressing') ||
    (to !== 'Ready' && order.includes(to) && order.indexOf(to) < order.indexOf(from));
  if (!isRegression || cause === undefined || state === 'Paused')
    return { type: 'Normal', reason: to.split('.').at(-1) ?? to, message };
  const isWarning = cause.needs === 'UserAction' || cause.needs === 'Retry';
  return { type: isWarning ? 'Warning' : 'Normal', reason: cause.reason, message };
}

/** The history already has the transition of an outage that has interrupted a change. */
function hasInterruptedChange({ run, incident }: CustomResourceStatus): boolean {
  const all = [run, incident].flatMap((each) => each?.transitions.filter(({ workflow }) => !workflow) ?? []);
  const last = all.sort((a, b) => (a.sequence ?? 0) - (b.sequence ?? 0)).at(-1);
  return last?.from === 'Progressing' && last.to === 'Degraded';
}

const ifReported = (incident: Run | undefined) => (incident?.isReported === true ? incident : undefined);
const listFailures = (incident: Run | undefined) => listOpenPeriods(incident).filter(({ isPlanned }) => !isPlanned);
const report = (event?: EventSpec, ...transitions: TransitionRecord[]) => ({
  transitions,
  events: event ? [event] : [],
});

/** Reports the start and the end of an incident that has lasted long enough. Planned downtime is never reported. */
function outageEvents(before: CustomResourceStatus | undefined, after: CustomResourceStatus): StatusEvents {
  const [previous, latest] = [ifReported(before?.incident), ifReported(after.incident)];
  const root = latest && (findRootPeriod({ disruptions: listFailures(latest) }) ?? findRootPeriod(latest));
  if (!latest || !root || (previous?.id === latest.id && previous.endTime === latest.endTime)) return report();
  const { reason, message } = root.cause;
  const warning = { type: 'Warning', reason, message } as const;
  if (reason === 'Unobserved' || (latest.endTime === undefined && after.state !== 'Degraded')) return report(warning);
  if (latest.endTime === undefined) {
    const from = hasInterruptedChange(after) ? 'Progressing' : 'Ready';
    const event = {
      ...warning,
      message: `${from} → Degraded${root.available ? ' (still available)' : ''}: ${message}`,
    };
    const at = root.startTime ?? latest.startTime;
    return from === 'Ready' ? report(event, { at, from, to: 'Degraded', reason: message }) : report(event);
  }
  return endEvents(before, after, latest, root);
}

function endEvents(
  before: CustomResourceStatus | undefined,
  after: CustomResourceStatus,
  latest: Run,
  root: Disruption,
) {
  if (provisioningState(after.machine.value)?.startsWith('Deleting') === true) return report();
  const { kind, name, reason } = root.cause;
  const down = latest.disruptions.filter(({ available }) => !available);
  const times = (down.length > 0 ? down : [latest]).flatMap(({ startTime, endTime }) => [startTime, endTime]).sort();
  const incident = `${down.length > 0 ? 'an outage' : 'a degradation'} that lasted from ${times[0]} to ${times.at(-1)} (${kind}/${name}: ${reason})`;
  if (latest.outcome === 'Unknown')
    return report({ type: 'Normal', reason: 'Unknown', message: `Nothing confirms the end of ${incident}` });
  const recovery = `The custom resource recovered from ${incident}`;
  if (after.state !== 'Ready' || before?.state === 'Progressing')
    return report({ type: 'Normal', reason: 'Recovered', message: recovery });
  const transition = { at: latest.endTime ?? latest.startTime, from: 'Degraded', to: 'Ready', reason: recovery };
  return report({ type: 'Normal', reason: 'Ready', message: `Degraded → Ready: ${recovery}` }, transition);
}

/** Returns the reason of the latest failure of the incident, if it is in progress and has been reported. */
function getReportedReason(status: CustomResourceStatus | undefined): string | undefined {
  return listFailures(ifReported(ifOpen(status?.incident))).at(-1)?.cause.reason;
}

/**
 * Returns a Warning Event in three cases: a problem now needs manual intervention, an attempt failed, or an outage's
 * cause became known.
 */
function failureEvents(before: CustomResourceStatus | undefined, after: CustomResourceStatus): readonly EventSpec[] {
  const blocker = findBlocker(after);
  const [reported, latest] = [before, after].map(getReportedReason);
  // Emit no Warning if the ongoing outage was already reported with the same reason.
  if (blocker !== undefined && reported === blocker.reason) return [];
  if (blocker !== undefined && findBlocker(before)?.reason !== blocker.reason) return [{ type: 'Warning', ...blocker }];
  const previousAttempts = before?.machine.attempts ?? {};
  const hasFailed = Object.entries(after.machine.attempts ?? {}).some(
    ([resourceId, { key, failures }]) =>
      failures > (previousAttempts[resourceId]?.key === key ? previousAttempts[resourceId].failures : 0),
  );
  const isCauseIdentified = reported && latest && reported !== latest && before?.cause?.needs === 'Wait';
  if (!(hasFailed || isCauseIdentified) || after.cause === undefined) return [];
  return [{ type: 'Warning', reason: after.cause.reason, message: after.waitingFor ?? '' }];
}

/** Returns the reason and message of a problem that requires manual intervention, if there is one. */
function findBlocker(status: CustomResourceStatus | undefined): Pick<EventSpec, 'reason' | 'message'> | undefined {
  const stalled = status?.conditions.find((condition) => condition.type === 'Stalled' && condition.status === 'True');
  if (stalled !== undefined) return { reason: stalled.reason, message: stalled.message };
  const { cause, waitingFor = '', state } = status ?? {};
  return cause?.needs === 'UserAction' && state !== 'Paused'
    ? { reason: cause.reason, message: waitingFor }
    : undefined;
}
