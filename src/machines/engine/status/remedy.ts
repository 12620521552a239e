/** What to do about a reason. */
export interface RunbookEntry {
  /** The reason always requires user action, even if the resource is not Stalled. */
  readonly requiresUserAction?: true;
  /** In one sentence. */
  readonly description: string;
  /**
   * `$NS`, `$OBJECT` (as `pod/keystone-api-0`), `$CONTAINER` (as `-c api`), `$RESOURCE` (as `keystone/keystone`) and
   * `$SPEC` (whose spec decides: the control plane that made it, if one did) and `$OPERATOR` (the namespace where that runs)
   * stand for what is concerned.
   */
  readonly commands: readonly string[];
  /** Where more is said of it, from the folder docs. */
  readonly docsPage?: string;
}

export const logsCommand = 'kubectl -n $NS logs $OBJECT $CONTAINER --tail=50';
export const previousLogsCommand = 'kubectl -n $NS logs $OBJECT $CONTAINER --previous';
export const describeObjectCommand = 'kubectl -n $NS describe $OBJECT';
export const retryJobCommand = 'kubectl openstack retry -n $NS $RESOURCE';
export const editSpecCommand = 'kubectl -n $NS edit $SPEC';
export const describeResourceCommand = 'kubectl -n $NS describe $RESOURCE';
export const listCertificatesCommand =
  'kubectl -n $NS get certificates,certificaterequests,issuers,clusterissuers -o wide';
