/** The allowed formats for the output of a successful Job. See `OperatorDeclaration.jobOutputs`. */
export const jobOutputPatterns = {
  uuid: /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/,
  /** A comma-separated list of `<host>=servers` and `<host>=up` entries, or `none`. */
  hosts: /^(none|[-a-z0-9.]+=(servers|up)(,[-a-z0-9.]+=(servers|up))*)$/,
  /**
   * The progress of node drains: `none`, or a comma-separated list of `<host>=<remaining instances>/<total instances>`.
   * Each instance that cannot move adds `:<UUID>=<cause>` to its host's entry.
   */
  drains: /^(none|[-a-z0-9.]+=\d+\/\d+(,[-a-z0-9.]+=\d+\/\d+|:[-0-9a-f]{36}=[a-z_]{1,20})*)$/,
  /**
   * The result of a backup: `backup <ID> <service>=<release>,… <keys>`. `<keys>` holds the encryption keys of the
   * services in base64. Only the user's private key can decrypt them.
   */
  backup: /^backup [-a-z0-9.]{1,63} [a-z]+=\d{4}\.\d(,[a-z]+=\d{4}\.\d)* [A-Za-z0-9+/]{344,}={0,2}$/,
} as const;
