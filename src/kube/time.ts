/** Formats milliseconds since the epoch as Kubernetes does: RFC 3339 in UTC, without fractions of a second. */
export function toKubernetesTime(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z');
}
