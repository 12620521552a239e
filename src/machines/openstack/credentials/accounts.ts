/** Keystone accounts for clients that are not OpenStack services, with a maintained `clouds.yaml`. */

import type { JobInputs } from '../../engine/checkpoint.ts';
import type { FileTemplates, ManagedResource } from '../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import type { SecretTemplate } from '../../engine/secret-template.ts';
import { isSettled } from '../../engine/status/dependencies.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';
import { generatedSecret, passwordGenerator, secretDigest } from '../../resources/data/secret.ts';
import { jobResource } from '../../resources/jobs/job.ts';
import type { ContainerMount, ContainerOptions, PodScheduling } from '../../resources/pods/pod-spec.ts';
import { findUnsettled } from '../../resources/unsettled.ts';
import { caFileName } from '../tls/server-tls.ts';
import type { TlsSpec } from '../tls/tls-spec.ts';
import { configSecret, configSourceDigest } from '../config/config-secret.ts';
import type { ApiEndpointSpec } from '../clients/api.ts';
import { keystoneAdminPasswordRef, keystoneApiUrl, keystoneUid, type KeystoneSpec } from '../clients/identity.ts';
import { kollaVenvBinary } from '../pods/service-container.ts';
import { waitingFor, withGates } from '../../engine/gate.ts';
import { pythonProgram } from '../../engine/asset.ts';
import type { PythonProgram } from '../../engine/programs.ts';

/** A user with roles in one project. Both are in the default domain. They and the roles are created if missing. */
interface Account {
  readonly user: string;
  readonly project: string;
  readonly roles: readonly string[];
  /** The endpoints in `clouds.yaml`. Defaults to `internal`. `public` needs Keystone's `publicEndpoint`. */
  readonly interface?: 'internal' | 'public';
  /** If set, the client gets an application credential that allows only these requests, and no password. */
  readonly accessRules?: readonly { readonly service: string; readonly method: string; readonly path: string }[];
}

export type KeystoneResource = StoredResource<
  KeystoneSpec & TlsSpec & ApiEndpointSpec & PodScheduling,
  { dataID?: string }
>;

interface AccountsOptions<Spec> {
  /** The prefix of the name suffixes `-password`, `-config` and `-account`. `<id>-password` is the rotation target. */
  readonly id: string;
  /** Maps the name of each entry in `clouds.yaml` to its account. */
  readonly accounts: Readonly<Record<string, Account>>;
  /** Returns the Keystone and its image, or undefined while it is not deployed. Existing objects then stay as they are. */
  readonly identity: (scope: RenderContext<Spec>) => { keystone: KeystoneResource; image: string } | undefined;
  /** Returns additional inputs of the Job. It runs again when they change. */
  readonly inputs?: (scope: RenderContext<Spec>) => JobInputs;
}

/** The directory at which a client mounts the `-config` Secret. OpenStack clients search it for `clouds.yaml`. */
export const cloudsDirectory = '/etc/openstack';

const caPath = `${cloudsDirectory}/ca.crt`;
const credentialName = 'openstack-operator';
const script = pythonProgram(import.meta.url, 'scripts/accounts.py');

const authUrlOf = ({ metadata: { name, namespace = '' }, spec }: KeystoneResource): string =>
  `${keystoneApiUrl({ name, namespace, tls: spec?.tls })}/v3`;

/** Returns the `host:port` for which a new Pod must wait before it logs in. */
export const listServers = (keystone: KeystoneResource): string[] => [new URL(authUrlOf(keystone)).host];

/**
 * Declares a Secret with generated passwords, a Secret with `clouds.yaml` and `ca.crt`, and the Job that creates the
 * accounts. The Job runs again after a rotation, and after Keystone's database was restored or replaced.
 */
export function defineAccounts<Spec>({ id, accounts, identity, inputs }: AccountsOptions<Spec>) {
  const passwordId = `${id}-password`;
  const clouds = Object.keys(accounts);
  const passwords = generatedSecret<Spec>({
    id: passwordId,
    keys: Object.fromEntries(clouds.map((cloud) => [cloud, passwordGenerator(32)])),
    rotate: { target: passwordId },
  });
  const waitForKeystone = (resource: ManagedResource<Spec>, scope: RenderContext<Spec>) => {
    const involvedObject = { kind: resource.type.kind, name: resource.name(scope) };
    const message = `${involvedObject.kind}/${involvedObject.name} is waiting for Keystone`;
    return { reason: 'Waiting', message, involvedObject };
  };
  const renderFiles = (scope: RenderContext<Spec>): FileTemplates => {
    const { keystone } = identity(scope) ?? {};
    return keystone ? renderClientFiles(keystone, accounts, passwords.name(scope)) : {};
  };
  const config: ManagedResource<Spec> = configSecret<Spec>({
    id: `${id}-config`,
    files: renderFiles,
    blocker: (scope) => (identity(scope) ? undefined : { unknown: waitForKeystone(config, scope) }),
  });
  const mount = (scope: RenderContext<Spec>): ContainerMount => ({ path: cloudsDirectory, secret: config.name(scope) });
  const job: ManagedResource<Spec> = jobResource<Spec>({
    id: `${id}-account`,
    inputs: (scope) => {
      const { dataID } = identity(scope)?.keystone.status ?? {};
      const digests = clouds.map((key) => secretDigest(scope, { secret: passwords.name(scope), key }));
      if (dataID === undefined || digests.includes(undefined)) return { blocked: waitForKeystone(job, scope) };
      return {
        data: dataID,
        accounts: scope.digest(JSON.stringify(accounts)),
        password: scope.digest(digests.join()),
        ...inputs?.(scope),
      };
    },
    container: (scope) => {
      const { keystone, image } = identity(scope)!;
      const container = adminContainer(keystone, image, script, config.name(scope));
      return { ...container, env: { ...container.env, ACCOUNTS: JSON.stringify(accounts) } };
    },
  });
  // Keystone is not Ready while the admin password or its own URL is changing.
  const gate = waitingFor<Spec>('keystone-api', ({ scope }) =>
    isSettled(identity(scope)?.keystone) && !findUnsettled(scope, [config]) ? undefined : 'Keystone',
  );
  return {
    passwords,
    config,
    job: withGates(job, gate),
    mount,
    /** Returns a digest that changes with the content of the `-config` Secret. */
    digest: (scope: RenderContext<Spec>) => configSourceDigest(scope, renderFiles),
  };
}

/**
 * Returns a container that runs a Python program with the admin password, and with Keystone's URL in `AUTH_URL`.
 *
 * @param secret The Secret to mount at `cloudsDirectory`. It must have the result of `renderCAFile`.
 */
export function adminContainer(
  keystone: KeystoneResource,
  image: string,
  program: PythonProgram,
  secret: string,
): Omit<ContainerOptions, 'name'> {
  const admin = keystoneAdminPasswordRef(keystone.metadata.name, keystone.spec ?? {});
  return {
    image,
    user: keystoneUid,
    servers: listServers(keystone),
    command: [kollaVenvBinary('python3'), '-u', '-Wignore', program],
    env: { AUTH_URL: authUrlOf(keystone), HOME: '/tmp', ...(keystone.spec?.tls && { REQUESTS_CA_BUNDLE: caPath }) },
    mounts: [
      { path: cloudsDirectory, secret },
      { path: '/etc/catalog/admin-password', secret: admin.secret, file: admin.key },
      { path: '/tmp', empty: true },
    ],
  };
}

/** Returns `ca.crt` if the internal endpoints use TLS. */
export function renderCAFile({ kind, metadata, spec }: KeystoneResource): FileTemplates {
  const source = { secret: managedResourceName(metadata, 'config'), owner: `${kind}/${metadata.name}` };
  return spec?.tls ? { 'ca.crt': [{ ...source, key: caFileName('apis'), encoding: 'pem' }] } : {};
}

/**
 * Returns `clouds.yaml`, in the JSON syntax, and the CA file that it refers to.
 *
 * @param secret The Secret that has the password of each account under the name of its entry.
 */
export function renderClientFiles(
  keystone: KeystoneResource,
  accounts: Readonly<Record<string, Account>>,
  secret: string,
): FileTemplates {
  const { region, tls, publicEndpoint } = keystone.spec ?? {};
  const isPublic = (account: Account): boolean => account.interface === 'public';
  const entries = Object.entries(accounts).flatMap(([cloud, account], index): SecretTemplate => {
    const { user, project, accessRules } = account;
    const auth = accessRules
      ? { application_credential_name: credentialName, application_credential_secret: '' }
      : { project_name: project, project_domain_id: 'default', password: '' };
    const url = isPublic(account) ? `${publicEndpoint}/v3` : authUrlOf(keystone);
    const entry = JSON.stringify({
      auth_type: accessRules ? 'v3applicationcredential' : 'v3password',
      region_name: region,
      // K-ORC reads only `endpoint_type`, and defaults to the public endpoints.
      ...(isPublic(account)
        ? { interface: 'public', cacert: tls?.passthrough ? 'ca.crt' : undefined }
        : { interface: 'internal', endpoint_type: 'internal', cacert: tls && caPath }),
      auth: { auth_url: url, username: user, user_domain_id: 'default', ...auth },
    });
    // The secret is the last value of the entry.
    const end = '"}}';
    const start = `${index === 0 ? '' : ','}${JSON.stringify(cloud)}:${entry.slice(0, -end.length)}`;
    return [start, { secret, key: cloud, encoding: 'json' }, end];
  });
  return {
    'clouds.yaml': ['{"clouds":{', ...entries, '}}'],
    ...(Object.values(accounts).every(isPublic) && tls?.passthrough !== true ? {} : renderCAFile(keystone)),
  };
}
