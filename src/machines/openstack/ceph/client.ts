import type { FileTemplates, Report } from '../../engine/managed-resource.ts';
import { cachedPerContext, type RenderContext } from '../../engine/render-context.ts';
import type { SecretValueRef } from '../../engine/secret-template.ts';
import { wrapWithInstances } from '../../resources/for-each.ts';
import type { PodScheduling } from '../../resources/pods/pod-spec.ts';
import { secretDigest, userSecret } from '../../resources/data/secret.ts';
import { defineStorageCheck, type StorageClient } from '../service/storage-check.ts';
import { cephCheckScript, cephProblems, type CheckSettings } from './check.ts';
import {
  addInstanceUser,
  readInstanceUsers,
  recordInstanceUsers,
  selectSecretUuid,
  untilKeyIsOnNodes,
  type InstanceUser,
} from './instance-users.ts';
import { listMonitorAddresses, type CephSpec } from './spec.ts';
import {
  checkStorageChange,
  listUsedLocations,
  recordStorageLocations,
  type StorageLocations,
} from './storage-change.ts';
import { withGates } from '../../engine/gate.ts';
import { withReport } from '../../resources/refinement.ts';

/** A Ceph user of a service, and the pools or the file system that it writes to. */
interface CephUser {
  readonly user: string;
  readonly secretName: string;
  readonly pools: readonly string[];
  readonly fileSystem?: string;
}

interface CephClientOptions<Spec> {
  /**
   * Maps the name of each spec field that configures a Ceph user, such as `rbd`, to a function that returns that user.
   * The function returns undefined if the spec does not use the user.
   */
  readonly users: Readonly<Record<string, (spec: Spec) => CephUser | undefined>>;
  /** Set if instances connect as the user in `spec.rbd`. Returns the libvirt secret UUID of the first such user. */
  readonly firstSecretUuid?: (fsid: string) => string;
  /** An image of the service that has Ceph's Python bindings, and the UID to run it with. */
  readonly image: (scope: RenderContext<Spec>) => string;
  readonly uid: number;
  readonly locations: StorageLocations<Spec>;
  /** The checks of the `locations` outside Ceph. A new location is recorded only after they have passed too. */
  readonly otherChecks?: readonly { readonly hasPassed: (scope: RenderContext<Spec>) => boolean }[];
}

/** The objects and files that connect a service to Ceph. The service uses them only if `spec.ceph` is set. */
interface CephClient<Spec> extends StorageClient<Spec> {
  /** Returns `ceph.conf` and the keyrings that have passed the check, for the `-config` Secret. */
  readonly files: (scope: RenderContext<Spec>) => FileTemplates;
  /**
   * Maps the mount paths of `ceph.conf` and the keyrings to their keys in the `-config` Secret. Each Ceph user of the
   * service has its own spec field and keyring. `fields`, such as `['rbd']`, selects users. Defaults to all users.
   */
  readonly mountedFiles: (spec: Spec, fields?: readonly string[]) => Readonly<Record<string, string>>;
  /** Returns the user for new disks or attachments of instances, or undefined if the spec has none. */
  readonly getInstanceUser: (scope: RenderContext<Spec>) => InstanceUser | undefined;
  /** Returns the current and earlier users of instances that have passed the check. */
  readonly listInstanceUsers: (scope: RenderContext<Spec>) => InstanceUser[];
}

const cephCheckId = 'ceph-check';

export const cephConfigPath = '/etc/ceph/ceph.conf';

/** The timeout of each Ceph request from Glance and Cinder. Without a timeout, a write to a full pool hangs forever. */
export const radosTimeoutSeconds = 30;

/** Returns a reference to a Ceph user's key in its Secret. The entry is named `userKey`, as in Rook and Ceph CSI. */
export function cephKeyRef({ secretName }: Pick<CephUser, 'secretName'>): SecretValueRef {
  return { secret: secretName, key: 'userKey', providedBy: 'user', encoding: 'cephx' };
}

/** Defines the connection of a service to Ceph. List the result in the option `storage` of the service. */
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
    monitors: listMonitorAddresses(spec.ceph),
    targets: listUsers(spec).flatMap(({ user, secretName, pools, fileSystem }) => [
      ...pools.map((pool) => ({ user, secretName, pool })),
      ...(fileSystem === undefined ? [] : [{ user, secretName, fileSystem }]),
    ]),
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
  const requestedFiles: CephClient<Spec>['files'] = ({ cr: { spec } }) => {
    if (spec.ceph === undefined) return {};
    const keyrings = listUsers(spec).map((each) => [
      each.keyring,
      [`[client.${each.user}]\nkey = `, cephKeyRef(each), '\n'],
    ]);
    return { 'ceph.conf': [renderCephConfig(spec.ceph)], ...Object.fromEntries(keyrings) };
  };
  const configBlocker = (scope: RenderContext<Spec>) => checkStorageChange(scope, options.locations);

  const { secrets, check, checkFiles, claim, hasPassed, isClaimed, findKeptEntry, holdUntilChecked } =
    defineStorageCheck<Spec>({
      id: cephCheckId,
      system: 'Ceph',
      isEnabled,
      address: settings,
      secrets: Object.keys(options.users).map((field) =>
        userSecret<Spec>({
          id: `${field}-key`,
          name: (spec) => listUsers(spec).find((user) => user.field === field)?.secretName,
          key: 'userKey',
          field: `${field}.secretName`,
        }),
      ),
      files: requestedFiles,
      configBlocker,
      image: options.image,
      uid: options.uid,
      script: cephCheckScript,
      env: ({ cr }) => {
        const { targets, ...cluster } = settings(cr.spec);
        return {
          CEPH_CHECK: JSON.stringify({ ...cluster, targets: targets.map(({ secretName: _, ...target }) => target) }),
        };
      },
      mountedFiles: ({ cr }) => mountedFiles(cr.spec),
      digest,
      problems: cephProblems(settings),
    });
  const files: CephClient<Spec>['files'] = (scope) => {
    const kept = listUsers(scope.cr.spec).flatMap(({ keyring }) => findKeptEntry(scope, keyring) ?? []);
    return { ...requestedFiles(scope), ...Object.fromEntries(kept.map((ref) => [ref.key, [ref]])) };
  };
  const getInstanceUser: CephClient<Spec>['getInstanceUser'] = (scope) => {
    const { spec } = scope.cr;
    const rbd = listUsers(spec).find(({ field }) => field === 'rbd');
    if (spec.ceph === undefined || rbd === undefined || options.firstSecretUuid === undefined) return undefined;
    const user = { fsid: spec.ceph.fsid, user: rbd.user, secretName: rbd.secretName };
    return { ...user, uuid: selectSecretUuid(scope, user, options.firstSecretUuid(user.fsid)) };
  };
  const listInstanceUsers = cachedPerContext((scope: RenderContext<Spec>): InstanceUser[] => {
    const user = getInstanceUser(scope);
    if (user && hasPassed(scope))
      return addInstanceUser(scope, { ...user, keyDigest: secretDigest(scope, cephKeyRef(user)) });
    // Instances can name a user that has passed the check with an earlier key.
    return user && isClaimed(scope) ? addInstanceUser(scope, user) : readInstanceUsers(scope.checkpoint);
  });
  const recordUsage = (scope: RenderContext<Spec>): Report => {
    const isUsable = [{ hasPassed }, ...(options.otherChecks ?? [])].every((each) => each.hasPassed(scope));
    const locations = recordStorageLocations(scope, options.locations, isUsable);
    const [user, users] = [getInstanceUser(scope), listInstanceUsers(scope)];
    const recorded = user && users.length > 0 && recordInstanceUsers(scope, users, user.uuid);
    return { checkpointPatch: { entries: { ...locations.entries, ...recorded } } };
  };

  return {
    secrets,
    check: withReport(check, recordUsage),
    checkFiles,
    claim,
    files,
    mountedFiles,
    listLocations: (scope) => listUsedLocations(scope, options.locations),
    configBlocker,
    holdUntilChecked: (resource) =>
      wrapWithInstances(holdUntilChecked(resource), (each) =>
        withGates(each, { name: 'ceph-key-on-nodes', until: untilKeyIsOnNodes(getInstanceUser) }),
      ),
    getInstanceUser,
    listInstanceUsers,
  };
}

function renderCephConfig(ceph: NonNullable<CephSpec['ceph']>): string {
  return [
    '[global]',
    `fsid = ${ceph.fsid}`,
    `mon_host = ${listMonitorAddresses(ceph).join(',')}`,
    // Shorten the wait for an unreachable monitor, which is five minutes by default.
    `client_mount_timeout = ${radosTimeoutSeconds}`,
    // Force clone format 2, because with format 1 Glance cannot delete an image that has clones. Ceph defaults to
    // format 1 unless an administrator has raised the cluster's minimum client version.
    'rbd_default_clone_format = 2',
    '',
  ].join('\n');
}
