import type { KubeObject } from '../../../kube/object.ts';
import { isSameInputValue } from '../../engine/checkpoint.ts';
import { waitingFor, withHold } from '../../engine/holds.ts';
import type { FileTemplates, ManagedResource } from '../../engine/managed-resource.ts';
import { cachedPerContext, type RenderContext } from '../../engine/render-context.ts';
import type { SecretValueRef } from '../../engine/secret-template.ts';
import { readStatusCheckpoint } from '../../engine/status/stored-status.ts';
import type { UndeterminedState } from '../../resources/applied-resource.ts';
import { wrapWithInstances } from '../../resources/for-each.ts';
import { optionalWorkload } from '../../resources/optional-resource.ts';
import type { PodScheduling } from '../../resources/pods/pod-spec.ts';
import { secretDigest, userSecret } from '../../resources/data/secret.ts';
import { cephCheckDeployment, cephCheckId, type CheckSettings } from './check.ts';
import type { CephSpec } from './spec.ts';
import { checkStorageChange, recordStorageLocations, type StorageLocations } from './storage-change.ts';

/** A Ceph user of a service, and the pools that it writes to. */
interface CephUser {
  readonly user: string;
  readonly secretName: string;
  readonly pools: readonly string[];
}

interface CephClientOptions<Spec> {
  /**
   * Maps the name of each spec field that configures a Ceph user, such as `rbd`, to a function that returns that user.
   * The function returns undefined if the spec does not use the user.
   */
  readonly users: Readonly<Record<string, (spec: Spec) => CephUser | undefined>>;
  /** An image of the service that has Ceph's Python bindings, and the UID to run it with. */
  readonly image: (scope: RenderContext<Spec>) => string;
  readonly uid: number;
  readonly locations: StorageLocations<Spec>;
}

/** The objects and files that connect a service to Ceph. The service uses them only if `spec.ceph` is set. */
export interface CephClient<Spec> {
  /** The user-provided Secrets that hold the keys of the Ceph users. */
  readonly secrets: readonly ManagedResource<Spec>[];
  /** The Deployment that repeatedly checks whether each Ceph user can write to its pools. */
  readonly check: ManagedResource<Spec>;
  /** Returns `ceph.conf` and the keyrings, for the `-config` Secret. */
  readonly files: (scope: RenderContext<Spec>) => FileTemplates;
  /**
   * Maps the mount paths of `ceph.conf` and the keyrings to their keys in the `-config` Secret. Each Ceph user of the
   * service has its own spec field and keyring. `fields`, such as `['rbd']`, selects users. Defaults to all users.
   */
  readonly mountedFiles: (spec: Spec, fields?: readonly string[]) => Readonly<Record<string, string>>;
  /**
   * Returns an error that blocks configuration updates if the spec drops a storage location, such as a pool, that can
   * still hold data. Returns undefined if it drops none, or if a user has confirmed the change.
   */
  readonly configBlocker: (scope: RenderContext<Spec>) => UndeterminedState | undefined;
  /**
   * Wraps `resource` so that it is not created or updated until the Ceph check has passed once with the current Ceph
   * settings and keys. A later Ceph outage does not delay updates.
   */
  readonly holdUntilChecked: <S extends Spec>(resource: ManagedResource<S>) => ManagedResource<S>;
}

export const cephConfigPath = '/etc/ceph/ceph.conf';

/** The timeout of each Ceph request from Glance and Cinder. Without a timeout, a write to a full pool hangs forever. */
export const radosTimeoutSeconds = 30;

/** Returns a reference to a Ceph user's key in its Secret. The entry is named `userKey`, as in Rook and Ceph CSI. */
export function cephKeyRef({ secretName }: Pick<CephUser, 'secretName'>): SecretValueRef {
  return { secret: secretName, key: 'userKey', providedBy: 'user', encoding: 'cephx' };
}

/**
 * Returns the name of an entry in `checkpoint.digests`. The entry holds the digest of the last Ceph key that passed the
 * check. `field` is the spec field that configures the Ceph user, such as `rbd`.
 */
const acceptedKeyEntry = (field: string): string => `${cephCheckId}/${field}`;

/**
 * Returns true if the current value of `key` has passed the Ceph check of `service`, such as a Cinder resource. `field`
 * is the spec field of `service` that configures the Ceph user.
 */
export function isKeyAccepted<Spec>(
  scope: RenderContext<Spec>,
  service: KubeObject,
  field: string,
  key: SecretValueRef,
): boolean {
  const accepted = readStatusCheckpoint(service)?.digests[acceptedKeyEntry(field)];
  return accepted !== undefined && isSameInputValue(accepted, secretDigest(scope, key));
}

/** Defines the connection of a service to Ceph. Pass the result as the option `ceph` of the service. */
export function defineCephClient<Spec extends CephSpec & PodScheduling>(
  options: CephClientOptions<Spec>,
): CephClient<Spec> {
  const isEnabled = (spec: Spec): boolean => spec.ceph !== undefined;
  const listUsers = (spec: Spec) =>
    Object.entries(options.users).flatMap(([field, read]) => {
      const user = isEnabled(spec) ? read(spec) : undefined;
      return user === undefined ? [] : [{ ...user, field, keyring: `ceph-${field}.keyring` }];
    });
  const settings = (spec: Spec): CheckSettings => ({
    fsid: spec.ceph?.fsid ?? '',
    monitors: spec.ceph?.monitors ?? [],
    targets: listUsers(spec).flatMap(({ user, secretName, pools }) =>
      pools.map((pool) => ({ user, secretName, pool })),
    ),
  });
  const digest = cachedPerContext((scope: RenderContext<Spec>) => {
    const keys = listUsers(scope.cr.spec).map((user) => secretDigest(scope, cephKeyRef(user)));
    return scope.digest(JSON.stringify([settings(scope.cr.spec), keys]));
  });
  const mountedFiles: CephClient<Spec>['mountedFiles'] = (spec, fields) => {
    // Mount each keyring at Ceph's default path, because os-brick does not read it from any other path.
    const keyrings = listUsers(spec)
      .filter(({ field }) => fields?.includes(field) !== false)
      .map(({ user, keyring }) => [`/etc/ceph/ceph.client.${user}.keyring`, keyring]);
    return isEnabled(spec) ? { [cephConfigPath]: 'ceph.conf', ...Object.fromEntries(keyrings) } : {};
  };

  const deployment = optionalWorkload(cephCheckDeployment({ ...options, settings, digest, mountedFiles }), isEnabled);
  const observeDeployment = cachedPerContext(deployment.observe);
  const hasPassed = (scope: RenderContext<Spec>): boolean => {
    if (!isEnabled(scope.cr.spec) || isSameInputValue(scope.checkpoint.digests[cephCheckId], digest(scope)))
      return true;
    const { health, action } = observeDeployment(scope);
    return health === 'ready' && action === undefined;
  };
  const passedDigests = (scope: RenderContext<Spec>): Record<string, string | undefined> => {
    const users = listUsers(scope.cr.spec);
    const keys = Object.keys(options.users).map((field) => {
      const user = users.find((each) => each.field === field);
      return [acceptedKeyEntry(field), user && secretDigest(scope, cephKeyRef(user))];
    });
    return { [cephCheckId]: isEnabled(scope.cr.spec) ? digest(scope) : undefined, ...Object.fromEntries(keys) };
  };
  const check: ManagedResource<Spec> = {
    ...deployment,
    observe: (scope) => {
      const observation = observeDeployment(scope);
      const { checkpointPatch: patch } = observation;
      const passed = hasPassed(scope) && passedDigests(scope);
      const locations = recordStorageLocations(scope, options.locations, hasPassed(scope));
      return { ...observation, checkpointPatch: { ...patch, ...locations, digests: { ...patch?.digests, ...passed } } };
    },
  };

  return {
    secrets: Object.keys(options.users).map((field) =>
      userSecret<Spec>({
        id: `${field}-key`,
        name: (spec) => listUsers(spec).find((user) => user.field === field)?.secretName,
        key: 'userKey',
        field: `${field}.secretName`,
      }),
    ),
    check,
    files: ({ cr: { spec } }) => {
      if (spec.ceph === undefined) return {};
      const keyrings = listUsers(spec).map((each) => [
        each.keyring,
        [`[client.${each.user}]\nkey = `, cephKeyRef(each), '\n'],
      ]);
      return { 'ceph.conf': [renderCephConfig(spec.ceph)], ...Object.fromEntries(keyrings) };
    },
    mountedFiles,
    configBlocker: (scope) => checkStorageChange(scope, options.locations),
    holdUntilChecked: (resource) =>
      wrapWithInstances(resource, (each) =>
        withHold(
          each,
          waitingFor(({ scope }) =>
            hasPassed(scope) ? undefined : `Deployment/${check.name(scope)} to verify the Ceph settings`,
          ),
        ),
      ),
  };
}

function renderCephConfig({ fsid, monitors }: NonNullable<CephSpec['ceph']>): string {
  return [
    '[global]',
    `fsid = ${fsid}`,
    `mon_host = ${monitors.join(',')}`,
    // Shorten the wait for an unreachable monitor, which is five minutes by default.
    `client_mount_timeout = ${radosTimeoutSeconds}`,
    // Force clone format 2, because with format 1 Glance cannot delete an image that has clones. Ceph defaults to
    // format 1 unless an administrator has raised the cluster's minimum client version.
    'rbd_default_clone_format = 2',
    '',
  ].join('\n');
}
