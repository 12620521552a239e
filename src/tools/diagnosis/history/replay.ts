import type { KubeObject } from '../../../kube/object.ts';
import { getTransitionHistory, type RunTransition } from '../../../machines/engine/status/run.ts';

/** One recorded transition of a resource. The replay slider of the state diagram has one position for each frame. */
export interface ReplayFrame extends RunTransition {
  /**
   * Identifies the frame in a URL. It is the time of the transition, followed by `_N` if `N` earlier frames have the
   * same time. Unlike an index, it stays valid when the operator drops old history entries.
   */
  readonly key: string;
}

/** Returns the recorded transitions of a resource, oldest first. */
export function listReplayFrames(cr: KubeObject): ReplayFrame[] {
  let position = 0;
  return getTransitionHistory(cr).map((transition, index, all) => {
    position = all[index - 1]?.at === transition.at ? position + 1 : 0;
    return { ...transition, key: position === 0 ? transition.at : `${transition.at}_${position}` };
  });
}

/**
 * Returns the index of the frame that `at` selects. `at` is the key of a frame, or an RFC 3339 time that selects the
 * last frame at or before that time. Returns -1 if all frames are later, and undefined if `at` is not a valid time.
 */
export function findFrameIndex(frames: readonly ReplayFrame[], at: string): number | undefined {
  // The start of an incident is rounded down, so a time without a fraction stands for its whole second.
  const time = Date.parse(at.split('_')[0] ?? '') + (at.includes('.') ? 0 : 999);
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
