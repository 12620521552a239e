/**
 * The allowed formats for the output of a successful Job. The operator copies matching output into the status without
 * redaction. A format must therefore never match a value in an operator-managed Secret. All other Pod output is
 * redacted.
 */
export const jobOutputPatterns = {
  uuid: /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/,
  /** A comma-separated list of `<host>=servers` and `<host>=up` entries, or `none`. */
  hosts: /^(none|[-a-z0-9.]+=(servers|up)(,[-a-z0-9.]+=(servers|up))*)$/,
} as const;

/** Returns true if the text matches one of `jobOutputPatterns` and is therefore safe to store without redaction. */
export function isValidJobOutput(text: string): boolean {
  return Object.values(jobOutputPatterns).some((pattern) => pattern.test(text.trim()));
}
