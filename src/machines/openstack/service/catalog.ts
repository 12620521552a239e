import type { ManagedResource, FileTemplates } from '../../engine/managed-resource.ts';
import { invalidateForNewData, type CheckpointPatch, type JobInputs } from '../../engine/checkpoint.ts';
import { cachedPerContext, managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { cleanupJob, hasOwnedSecret } from '../clients/cleanup.ts';
import { secretDigest } from '../../resources/data/secret.ts';
import { jobResource } from '../../resources/jobs/job.ts';
import type { ContainerOptions } from '../../resources/pods/pod-spec.ts';
import { kollaVenvBinary, configFileMounts } from '../pods/service-container.ts';
import type { ApiEndpointSpec } from '../clients/api.ts';
import { listCatalogApis, type Registration } from './registration.ts';
import { apiCABundleEnv } from '../tls/api-tls.ts';
import {
  dependencyAdminPasswordRef,
  keystoneDependencyUrl,
  keystoneUid,
  getKeystoneRegion,
  keystoneDataEntry,
} from '../clients/identity.ts';
import { dependencyImage } from '../pods/images.ts';
import { unkeyedHash } from '../../engine/digest.ts';
import { Annotation } from '../operator.ts';
import { pythonProgram } from '../../engine/asset.ts';
import { getLiveJob } from '../../resources/jobs/live-job.ts';
import type { BlockedResult } from '../../resources/jobs/job-options.ts';

/** Describes a service's registration in Keystone: its user and its catalog entry. */
export interface CatalogEntry<Spec> extends Registration {
  readonly url: (scope: RenderContext<Spec>) => string;
  /**
   * A Keystone domain in which the service creates users. `admin` is the name of the domain's administrator, whose
   * password is in the `-domain-password` Secret. The roles in `roles` are created if they do not exist.
   */
  readonly domain?: { readonly name: string; readonly admin: string; readonly roles: readonly string[] };
}

/** The managed resource ID of the Secret that holds the password of a service's domain administrator. */
export const domainPasswordSecretId = 'domain-password';

/** Returns the IDs of the Secrets whose passwords the registration Job sets in Keystone. */
const passwordSecretIds = ({ domain }: Pick<CatalogEntry<unknown>, 'domain'>): readonly string[] =>
  domain === undefined ? ['service-password'] : ['service-password', domainPasswordSecretId];

/** Returns the files that the catalog Jobs read from the `-config` Secret. They contain no passwords. */
export function catalogJobFiles<Spec extends ApiEndpointSpec>(
  scope: RenderContext<Spec>,
  entry: CatalogEntry<Spec>,
): FileTemplates {
  const [api, ...otherApis] = listCatalogApis(entry, entry.url(scope), scope.cr.spec.publicEndpoint);
  const desiredEntry = {
    auth_url: `${keystoneDependencyUrl(scope)}/v3`,
    region: getKeystoneRegion(scope),
    ...api,
    roles: entry.roles,
    other_apis: otherApis,
    domain: entry.domain,
    // Record which custom resource owns the catalog entry. Without an owner, two resources that manage the same entry
    // would overwrite each other's changes forever.
    owner: `${scope.kind} ${scope.namespace}/${scope.name}`,
  };
  return { 'catalog.json': [JSON.stringify(desiredEntry)] };
}

/**
 * Returns the Job `-endpoint-create`. It creates or updates the service user with its roles and password, the catalog
 * service, and the internal and public endpoints.
 */
export function catalogRegistrationJob<Spec extends ApiEndpointSpec>(entry: CatalogEntry<Spec>): ManagedResource<Spec> {
  return jobResource<Spec>({
    id: 'endpoint-create',
    inputs: (scope) => {
      const [password, domainPassword] = passwordSecretIds(entry).map((id) =>
        secretDigest(scope, { secret: managedResourceName(scope, id), key: 'password' }),
      );
      // Wait for the Secrets that the Job's Pod mounts. The Job can start before the provisioning step that creates
      // them has completed.
      if (password === undefined) return blockedOnSecret(scope, 'service-password');
      if (entry.domain && domainPassword === undefined) return blockedOnSecret(scope, domainPasswordSecretId);
      if (!hasOwnedSecret(scope, 'config')) return blockedOnSecret(scope, 'config');
      const [keystone, region] = [scope.dependency('identity').name, getKeystoneRegion(scope)];
      const { publicEndpoint } = scope.cr.spec;
      return {
        keystone,
        region,
        url: entry.url(scope),
        ...(publicEndpoint === undefined ? {} : { public: publicEndpoint }),
        ...(entry.alias && { alias: entry.alias.type }),
        ...getRepairInput(scope),
        user: entry.name,
        password,
        ...(domainPassword === undefined ? {} : { domainPassword }),
      };
    },
    checkpointOnSuccess: (scope) => ({ entries: keystoneDataEntry.write(getKeystoneDataID(scope)) }),
    container: (scope) => {
      const container = catalogContainer(scope, 'create');
      const passwords = passwordSecretIds(entry).map((id) => ({
        path: `/etc/catalog/${id}`,
        secret: managedResourceName(scope, id),
        file: 'password',
      }));
      return { ...container, mounts: [...container.mounts, ...passwords] };
    },
  });
}

/** Returns the input with which the annotation `repair` reruns a Job that creates objects in Keystone. */
export function getRepairInput(scope: RenderContext<unknown>): JobInputs {
  const request = getRepairRequest(scope);
  return request === undefined ? {} : { repair: unkeyedHash(request) };
}

/** The cache keeps the Job from depending on the other annotations. */
const getRepairRequest = cachedPerContext(
  ({ cr }: RenderContext<unknown>) => cr.metadata.annotations?.[Annotation.repair],
);

function getKeystoneDataID<Spec>(scope: RenderContext<Spec>): string | undefined {
  return scope.dependency('identity').object?.status?.dataID;
}

/**
 * Reruns the catalog registration Job if Keystone's database was replaced after the last run. Returns the necessary
 * update to the checkpoint.
 */
export function onKeystoneDataReplaced<Spec>(scope: RenderContext<Spec>): CheckpointPatch | undefined {
  const currentDataID = getKeystoneDataID(scope);
  const inputs = scope.checkpoint.jobs['endpoint-create'];
  const recordedDataID = keystoneDataEntry.read(scope.checkpoint);
  if (currentDataID === undefined || inputs === undefined || recordedDataID === currentDataID) return undefined;
  const entries = keystoneDataEntry.write(currentDataID);
  // Store the identifier of Keystone's database if none is recorded yet. Do not rerun the Job, because only a changed
  // identifier indicates a replaced database.
  if (recordedDataID === undefined) return { entries };
  return {
    entries,
    jobs: { 'endpoint-create': invalidateForNewData(inputs, getLiveJob(scope, 'endpoint-create')?.metadata.uid) },
  };
}

function blockedOnSecret<Spec>(scope: RenderContext<Spec>, id: string): BlockedResult {
  const name = managedResourceName(scope, id);
  const message = `Secret/${name} does not exist yet`;
  return { blocked: { reason: 'Waiting', message, involvedObject: { kind: 'Secret', name } } };
}

/**
 * Returns the Job `-endpoint-remove`, which runs for `deletionPolicy: Delete`. It is skipped if there is no entry to
 * remove or no Keystone to call.
 */
export function catalogRemovalJob<Spec>(): ManagedResource<Spec> {
  const removalJob = jobResource<Spec>({
    id: 'endpoint-remove',
    inputs: (scope) => ({ uid: scope.cr.metadata.uid ?? '' }),
    container: (scope) => catalogContainer(scope, 'remove'),
  });
  const messagePrefix = 'The operator did not remove this service from the Keystone catalog';
  return {
    ...cleanupJob(removalJob, { dependency: 'identity', setupJobId: 'endpoint-create', messagePrefix }),
    removes: 'Keystone catalog entries',
  };
}

/**
 * Returns the container of a Job that creates or removes a catalog entry. It runs Keystone's image, so that the
 * service's own image never has access to the admin password.
 */
function catalogContainer<Spec>(scope: RenderContext<Spec>, verb: 'create' | 'remove'): ContainerOptions {
  const admin = dependencyAdminPasswordRef(scope);
  return {
    name: `endpoint-${verb}`,
    image: dependencyImage(scope, 'identity', 'keystone'),
    user: keystoneUid,
    servers: [new URL(keystoneDependencyUrl(scope)).host],
    command: [kollaVenvBinary('python3'), catalogScript, verb],
    env: { ...apiCABundleEnv(scope) },
    mounts: [
      ...configFileMounts(scope, { '/etc/catalog/catalog.json': 'catalog.json' }),
      { path: '/etc/catalog/admin-password', secret: admin.secret, file: admin.key },
    ],
  };
}

export const catalogScript = pythonProgram(import.meta.url, 'scripts/catalog.py');
