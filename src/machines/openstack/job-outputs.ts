const releases = String.raw`[-a-z0-9.]+=\d{4}\.\d(,[-a-z0-9.]+=\d{4}\.\d)*`;
/** An optional last field, which lists the Secrets that lack a key for their data. */
const missingKeys = '( [-a-z0-9.]{1,128}(,[-a-z0-9.]{1,128}){0,63})?';

/** The allowed formats for the output of a successful Job. See `OperatorDeclaration.jobOutputs`. */
export const jobOutputPatterns = {
  /** A grant Job has found no credential to revoke. */
  onlyCredential: /^only-credential$/,
  uuid: /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/,
  /** A comma-separated list of `<host>=<why it was not changed>` entries, or `none`. */
  hosts: /^(none|[-a-z0-9.]+=(servers|up|aggregates)(,[-a-z0-9.]+=(servers|up|aggregates))*)$/,
  /**
   * The progress of node drains: `none`, or a comma-separated list of `<host>=<remaining instances>/<total instances>`.
   * Each instance that cannot move adds `:<UUID>=<cause>` to its host's entry.
   */
  drains: /^(none|[-a-z0-9.]+=\d+\/\d+(,[-a-z0-9.]+=\d+\/\d+|:[-0-9a-f]{36}=[a-z_]{1,20})*)$/,
  /**
   * The result of a restore's check: `backup <ID> <service>=<release>,… <keys> <time> <writer> [<Secret>,…]`,
   * optionally followed by ` bytes=<size of the dump>,<size of the data>`.
   * `<keys>` holds the encryption keys of the services in base64. Only the user's private key can decrypt them.
   */
  backup: new RegExp(
    `^backup [-a-z0-9.]{1,63} ${releases} [A-Za-z0-9+/]{344,}={0,2} [-+:.\\dTZ]{20,32} [-a-z0-9]{1,64}${missingKeys}( bytes=\\d{1,15},\\d{1,15})?$`,
  ),
  /** The result of a backup's verification: `verified <size in bytes> <service>=<release>,… [<Secret>,…]`. */
  verification: new RegExp(`^verified \\d{1,15} ${releases}${missingKeys}$`),
  /** The result of an OVN sync that could not create every object. A complete sync reports nothing. */
  incompleteSync: /^incomplete$/,
  /**
   * The counts of an audit: `audit none` or `audit <difference>:<type>=<count>,…`. `!` marks a dangerous type.
   * Nova adds ` volumes=<ID prefix>,…` for the volumes that differ, or ` volumes=unknown` if it cannot list them all.
   */
  audit: /^audit (none|[a-z]+:[a-z]+!?=\d+(,[a-z]+:[a-z]+!?=\d+)*)( volumes=(unknown|[0-9a-f]{8}(,[0-9a-f]{8})*))?$/,
  /** The unknown options in `extraConfig`: `unknown <total> <index>[=<closest section>/<closest name>] …`. */
  unknownOptions: /^unknown \d{1,4}( \d{1,4}(=(DEFAULT|[-a-z0-9_.:]{1,64})\/[a-z0-9_]{1,64})?){1,4}$/,
  /** The optional patches whose targets a new image lacks: `skipped <name> …`. */
  skippedPatches: /^skipped( [a-z]+(-[a-z]+){1,3}){1,32}$/,
  /** The address of a compute node on the migration network, which an init container of nova-compute reports. */
  migrationAddress: /^migration-address ([0-9a-f.:]{2,45})$/,
  /**
   * The fault of a node's link: `link-fault <interface> <provider network> [<MTU> <required MTU>]`. The network is `-`
   * for the tunnel interface. Without the MTUs, the interface has no carrier.
   */
  linkFault: /^link-fault ([-\w.]{1,15}) ([-\w]{1,32})(?: (\d{1,5}) (\d{4}))?$/,
} as const;
