/** The input and the output of the checks. */

import type { Alert } from './alerts.ts';
import type { Incident } from './incidents.ts';
import type { Period } from './truth.ts';
import type { Reading, Views } from './views.ts';

/** An edit that causes no problem. `mention` matches a text that refers to it. */
export const innocentEdit = {
  patch: { placement: { replicas: 2 } },
  manager: 'innocent-editor',
  mention: /innocent-editor|placement\.replicas/,
};

/** The truth and the views at one time. */
export interface Moment extends Views {
  readonly phase: 'during' | 'after';
  readonly now: number;
  /** The incidents of the case. They have been repaired in the phase `after`. */
  readonly incidents: readonly Incident[];
  /** The actions that fail for a user. */
  readonly lost: readonly string[];
  /** All periods so far in which an action has failed. */
  readonly outages: readonly Period[];
  readonly isPaused: boolean;
  /** True if the monitor has been silent for more than five minutes. */
  readonly isSilent: boolean;
  /** True if the operator has had no means to detect the incident. */
  readonly isBlind: boolean;
  readonly alerts: readonly Alert[];
}

export type Rule =
  | 'looks-better'
  | 'false-alarm'
  | 'cause-missing'
  | 'cause-repeated'
  | 'innocent-blamed'
  | 'culprit-missing'
  | 'count-differs'
  | 'time-differs'
  | 'no-recovery';

export interface Finding {
  readonly view: Reading['view'] | 'history' | 'activity' | 'alerts' | 'cloud';
  readonly rule: Rule;
  readonly detail: string;
}

/** Returns a finding if `isViolated` is true. */
export function findIf(isViolated: boolean, view: Finding['view'], rule: Rule, detail: string): Finding[] {
  return isViolated ? [{ view, rule, detail }] : [];
}
