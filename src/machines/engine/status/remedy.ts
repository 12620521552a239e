/** What to do about a reason. */
export interface Remedy {
  /** The reason always requires user action, even if the resource is not Stalled. */
  readonly isForPeople?: true;
  /** In one sentence. */
  readonly about: string;
  /**
   * `$NS`, `$OBJECT` (as `pod/keystone-api-0`), `$CONTAINER` (as `-c api`), `$RESOURCE` (as `keystone/keystone`) and
   * `$SPEC` (whose spec decides: the control plane that made it, if one did) and `$OPERATOR` (the namespace where that runs)
   * stand for what is concerned.
   */
  readonly commands: readonly string[];
  /** Where more is said of it, from the folder docs. */
  readonly more?: string;
}

export const logs = 'kubectl -n $NS logs $OBJECT $CONTAINER --tail=50';
export const before = 'kubectl -n $NS logs $OBJECT $CONTAINER --previous';
export const describe = 'kubectl -n $NS describe $OBJECT';
export const retry = 'kubectl openstack retry -n $NS $RESOURCE';
export const edit = 'kubectl -n $NS edit $SPEC';
export const explained = 'kubectl -n $NS describe $RESOURCE';
export const issuers = 'kubectl -n $NS get certificates,certificaterequests,issuers,clusterissuers -o wide';
