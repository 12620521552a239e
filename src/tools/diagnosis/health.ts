import type { ResourceHealth } from '../../machines/engine/status/health.ts';

// Each health value has its own icon, label and border, so the UI does not rely on color alone.
export { healthValues, type ResourceHealth } from '../../machines/engine/status/health.ts';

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
