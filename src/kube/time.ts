/** Formats milliseconds since the epoch as Kubernetes does: RFC 3339 in UTC, without fractions of a second. */
export function toKubernetesTime(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z');
}

/** Formats milliseconds since the epoch as a metav1.MicroTime. The API server requires exactly six fractional digits. */
export function microTime(ms: number): string {
  return new Date(ms).toISOString().replace('Z', '000Z');
}

/** Matches the Go durations that consist of whole hours, minutes and seconds, such as `90s` or `1h30m`. */
export const durationPattern = /^([0-9]{1,6}[hms]){1,3}$/;

const secondsPerUnit: Readonly<Record<string, number>> = { h: 3600, m: 60, s: 1 };

/** Converts a duration to seconds. Returns NaN unless it matches `durationPattern`. */
export function durationToSeconds(duration: string): number {
  if (!durationPattern.test(duration)) return NaN;
  return [...duration.matchAll(/(\d{1,6})([hms])/g)].reduce(
    (sum, [, count, unit = '']) => sum + Number(count) * (secondsPerUnit[unit] ?? NaN),
    0,
  );
}
