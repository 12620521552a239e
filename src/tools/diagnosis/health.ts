import { isOperatingState } from '../../machines/engine/machine/state-value.ts';
import { isFault, isLoss, isSameSubject, needsAction } from '../../machines/engine/status/problem-predicates.ts';
import type { Problem } from '../../machines/engine/status/problem.ts';

// Each health value has its own icon, label and border, so the UI does not rely on color alone.
export const healthValues = ['active', 'done', 'waiting', 'failed', 'actionRequired', 'unknown', 'paused'] as const;
export type ResourceHealth = (typeof healthValues)[number];

/** The character that represents each health value in terminal output. */
export const healthGlyphs: Readonly<Record<ResourceHealth, string>> = {
  active: '▶',
  done: '✓',
  waiting: '◷',
  failed: '✕',
  actionRequired: '!',
  unknown: '?',
  paused: '⏸',
};

/** The text that the web UI and the CLI show for each health value. */
export const healthLabels: Readonly<Record<ResourceHealth, string>> = {
  active: 'in progress',
  done: 'Ready',
  waiting: 'waiting',
  failed: 'failing',
  actionRequired: 'action required',
  unknown: 'unknown',
  paused: 'paused',
};

const progressLabels: Readonly<Record<string, string>> = {
  todo: 'not started',
  working: healthLabels.active,
  blocked: healthLabels.waiting,
  failed: healthLabels.failed,
  lost: 'object missing',
};

/** The text that the web UI shows for the progress of a step. */
export function stepProgressLabel(progress: string): string {
  return progressLabels[progress] ?? progress;
}

/** Returns true if the resource has failed or needs user action. */
export function isFailure(health: ResourceHealth | undefined): boolean {
  return health === 'failed' || health === 'actionRequired';
}

export const healthBySeverity: readonly ResourceHealth[] = [
  'actionRequired',
  'failed',
  'unknown',
  'active',
  'waiting',
  'paused',
  'done',
];

type Availability = Pick<HealthInput, 'problems'> & { readonly available?: string | undefined; readonly state: string };

/** Returns true if a resource lacks a capability, unless that is only because it is being created or deleted. */
export function isDown({ available, state, problems }: Availability): boolean {
  const hasFailed = problems.some((problem) => isFault(problem) && isLoss(problem));
  return available === 'False' && (hasFailed || isOperatingState(state) || state === 'Paused');
}

interface HealthInput {
  readonly problems: readonly Problem[];
  readonly paused: boolean;
  /** Set during a planned change of a deployed resource. */
  readonly activity?: string | undefined;
  /** The resource itself and its components. It only waits for a problem that another custom resource causes. */
  readonly parts?: readonly Problem['subject'][];
}

/** Returns the health of a custom resource. A fault is a fault also during a pause. */
export function assessHealth({ problems, paused, activity, parts = [] }: HealthInput): ResourceHealth {
  const origins = [...parts, ...problems.flatMap(({ cause, subject }) => (cause === undefined ? subject : []))];
  const own = problems.filter(({ cause }) => !cause || origins.some((origin) => isSameSubject(origin, cause)));
  if (own.some(needsAction)) return 'actionRequired';
  if (own.some(isFault)) return 'failed';
  if (problems.some(({ severity }) => severity === 'Unknown')) return 'unknown';
  if (paused) return 'paused';
  const first = problems.find((problem) => problem.severity !== 'Warning' || isLoss(problem));
  if (first === undefined) return 'done';
  return activity !== undefined || (first.severity === 'Planned' && own.includes(first)) ? 'active' : 'waiting';
}
