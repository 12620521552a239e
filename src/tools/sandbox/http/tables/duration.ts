/**
 * Formats the time since `timestamp` like kubectl's AGE column. The result has at most two units, and older times are
 * less precise. `now` is in epoch milliseconds.
 */
export function formatTimestampAge(timestamp: unknown, now: number): string {
  const timeMs = typeof timestamp === 'string' ? Date.parse(timestamp) : NaN;
  return Number.isNaN(timeMs) ? '<unknown>' : formatHumanDuration(now - timeMs);
}

export function formatHumanDuration(ms: number): string {
  const seconds = Math.trunc(ms / 1000);
  // A negative age means that the timestamp is in the future. Allow one second of clock skew before reporting it as
  // invalid.
  if (seconds < -1) return '<invalid>';
  if (seconds < 0) return '0s';
  if (seconds < 2 * MINUTE) return `${seconds}s`;
  if (seconds < 10 * MINUTE) return formatUnits(seconds, MINUTE, 'm', 1, 's');
  if (seconds < 3 * HOUR) return formatUnits(seconds, MINUTE, 'm');
  if (seconds < 8 * HOUR) return formatUnits(seconds, HOUR, 'h', MINUTE, 'm');
  if (seconds < 2 * DAY) return formatUnits(seconds, HOUR, 'h');
  if (seconds < 8 * DAY) return formatUnits(seconds, DAY, 'd', HOUR, 'h');
  if (seconds < 2 * YEAR) return formatUnits(seconds, DAY, 'd');
  if (seconds < 8 * YEAR) return formatUnits(seconds, YEAR, 'y', DAY, 'd');
  return formatUnits(seconds, YEAR, 'y');
}

const MINUTE = 60;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;
const YEAR = 365 * DAY;

function formatUnits(seconds: number, large: number, largeUnit: string, small?: number, smallUnit?: string): string {
  const rest = small === undefined ? 0 : Math.floor((seconds % large) / small);
  return `${Math.floor(seconds / large)}${largeUnit}${rest === 0 ? '' : `${rest}${smallUnit}`}`;
}
