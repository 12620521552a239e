/** Troubleshooting advice for one condition reason. */
export interface RunbookEntry {
  /** Set if a problem with this condition reason always needs user action, even if the resource is not Stalled. */
  readonly requiresUserAction?: true;
  /** Set if a resource with this cause is part of a planned change, even if it is paused. It is no fault of its dependents. */
  readonly isPlanned?: true;
  /** Explains the problem and how to resolve it. */
  readonly description: string;
  /**
   * Shell commands, which can contain these placeholders:
   *
   * - `$NS`: the namespace.
   * - `$OBJECT`: the involved object, such as `pod/book-server-0`.
   * - `$NAME`: the name of that object.
   * - `$CONTAINER`: the container flag, such as `-c api`.
   * - `$RESOURCE`: the custom resource, such as `guestbook/book`.
   * - `$SPEC`: the resource to edit, which is the parent for a nested resource.
   * - `$OPERATOR`: the operator's namespace.
   */
  readonly commands: readonly string[];
  /** The path of a page with more information, relative to `docs/`. */
  readonly docsPage?: string;
}

/** Troubleshooting advice by condition reason. */
export type Runbook = Readonly<Record<string, RunbookEntry>>;

export const logsCommand = 'kubectl -n $NS logs $OBJECT $CONTAINER';
export const previousLogsCommand = 'kubectl -n $NS logs $OBJECT $CONTAINER --previous';
export const describeObjectCommand = 'kubectl -n $NS describe $OBJECT';
export const editSpecCommand = 'kubectl -n $NS edit $SPEC';
export const describeResourceCommand = 'kubectl -n $NS describe $RESOURCE';
export const listCertificatesCommand =
  'kubectl -n $NS get certificates,certificaterequests,issuers,clusterissuers -o wide';
