/**
 * What Jobs may say as they end well. It goes into statuses as it is, so it has a form that no Secret of ours has; of
 * anything else a Pod says nothing is told before it is cleaned.
 */
export const jobOutputPatterns = {
  uuid: /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/,
  /** Hosts, each with one of two words; or none. */
  hosts: /^(none|[-a-z0-9.]+=(servers|up)(,[-a-z0-9.]+=(servers|up))*)$/,
} as const;

export function isValidJobOutput(text: string): boolean {
  return Object.values(jobOutputPatterns).some((pattern) => pattern.test(text.trim()));
}
