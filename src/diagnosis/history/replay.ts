import type { KubeObject } from '../../kube/object.ts';
import { readStoredStatus, type Outage, type TransitionRecord } from '../../machines/engine/status/stored-status.ts';
import { getRecordedOutages } from './outages.ts';

/** One recorded transition of a resource. The replay slider of the state diagram has one position for each frame. */
export interface ReplayFrame extends TransitionRecord {
  /**
   * Identifies the frame in a URL. It is the time of the transition, followed by `_N` if `N` earlier frames have the
   * same time. Unlike an index, it stays valid when the operator drops old history entries.
   */
  readonly key: string;
  /** The outage that began with this transition. Undefined for all other transitions. */
  readonly outage?: Outage;
}

/** Returns the transitions recorded in the resource's status, oldest first. */
export function getTransitionHistory(cr: KubeObject): readonly TransitionRecord[] {
  return readStoredStatus(cr)?.machine.history ?? [];
}

/**
 * Returns the recorded transitions of a resource, oldest first. The status records the transitions between Ready and
 * Degraded as outages, so this function converts the outages back to transitions.
 */
export function listReplayFrames(cr: KubeObject): ReplayFrame[] {
  const history = getTransitionHistory(cr);
  const fromOutages = getRecordedOutages(cr).flatMap((outage): Omit<ReplayFrame, 'key'>[] => {
    const { startTime, endTime, message } = outage;
    return [
      ...(startTime === undefined ? [] : [{ at: startTime, from: 'Ready', to: 'Degraded', reason: message, outage }]),
      ...(endTime === undefined ? [] : [{ at: endTime, from: 'Degraded', to: 'Ready', reason: 'The outage ended' }]),
    ];
  });
  const frames: ReplayFrame[] = [];
  let state = history.find(({ workflow }) => workflow === undefined)?.from ?? 'Ready';
  for (const frame of [...history, ...fromOutages].sort((a, b) => Date.parse(a.at) - Date.parse(b.at))) {
    // Skip a transition derived from an outage if the resource was not in its `from` state. This happens when an outage
    // occurs in a provisioning step, and the history already has the transitions for that case.
    if (fromOutages.includes(frame) && frame.from !== state) continue;
    if (frame.workflow === undefined) state = frame.to;
    const position = frames.filter(({ at }) => at === frame.at).length;
    frames.push({ ...frame, key: position === 0 ? frame.at : `${frame.at}_${position}` });
  }
  return frames;
}

/**
 * Returns the index of the frame that `at` selects. `at` is the key of a frame, or an RFC 3339 time that selects the
 * last frame at or before that time. Returns -1 if all frames are later, and undefined if `at` is not a valid time.
 */
export function findFrameIndex(frames: readonly ReplayFrame[], at: string): number | undefined {
  const time = Date.parse(at.split('_')[0] ?? '');
  if (Number.isNaN(time)) return undefined;
  const index = frames.findIndex(({ key }) => key === at);
  return index >= 0 ? index : frames.findLastIndex((frame) => Date.parse(frame.at) <= time);
}

/**
 * Returns the state that a region had after `frames[index]`. `workflow` is undefined for the provisioning region.
 * Returns undefined if the region has no recorded transitions.
 */
export function stateAtFrame(
  frames: readonly ReplayFrame[],
  index: number,
  workflow: string | undefined,
): string | undefined {
  const isInRegion = (frame: ReplayFrame): boolean => frame.workflow === workflow;
  return frames.slice(0, index + 1).findLast(isInRegion)?.to ?? frames.find(isInRegion)?.from;
}

/** A period that a region spent in one state. The times are in epoch milliseconds. */
export interface StateVisit {
  readonly state: string;
  readonly workflow: string | undefined;
  readonly start: number;
  /** Undefined if the region is still in the state. */
  readonly end: number | undefined;
  /** The state that the region entered next. Undefined if the region is still in `state`. */
  readonly next: string | undefined;
}

/**
 * Returns the periods between consecutive transitions of each region, oldest first. If the history reaches back to the
 * creation of the resource, the first period is the time in `Pending`.
 */
export function listStateVisits(cr: KubeObject, transitions: readonly TransitionRecord[]): StateVisit[] {
  const first = transitions.find(({ workflow }) => workflow === undefined);
  const createdAt = cr.metadata.creationTimestamp;
  const isComplete = createdAt !== undefined && (first?.from ?? readStoredStatus(cr)?.state) === 'Pending';
  const entries: readonly Pick<TransitionRecord, 'at' | 'to' | 'workflow'>[] = [
    ...(isComplete ? [{ at: createdAt, to: 'Pending' }] : []),
    ...transitions,
  ];
  return entries.map(({ at, to, workflow }, index) => {
    const next = entries.slice(index + 1).find((later) => later.workflow === workflow);
    // The history records only the compound state `Deleting`. Replace it with its initial child state.
    const state = to === 'Deleting' ? 'Deleting.Requested' : to;
    return { state, workflow, start: Date.parse(at), end: next && Date.parse(next.at), next: next?.to };
  });
}
