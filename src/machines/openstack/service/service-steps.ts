/** The reconcile steps of a service. */

import type { ReconcilePlan, ReconcileStep } from '../../engine/kind.ts';
import type { FileTemplates, ManagedResource } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import type { UndeterminedState } from '../../resources/applied-resource.ts';
import { withPreviousPasswordRemoval } from '../../resources/data/secret-transitions.ts';
import { ingressNetworkPolicy } from '../../resources/network/network-policy.ts';
import { optionalResource } from '../../resources/optional-resource.ts';
import { findUnsettled } from '../../resources/unsettled.ts';
import { addImageCheck } from '../../resources/workloads/image-check.ts';
import { configSecret } from '../config/config-secret.ts';
import { nodeConfigSecretId } from '../pods/kolla-pod.ts';
import type { CredentialRotation } from '../credentials/credential-rotation.ts';
import { lockKeyRotation, migrationResources } from '../database/database-lock.ts';
import {
  checkDatabaseAddress,
  databaseCreateJob,
  databasePasswordSecrets,
  databaseSqlFiles,
  getServiceDatabase,
} from '../database/database.ts';
import { dbSyncJob, dbSyncJobId, type SchemaMigrationOptions, dbContractJob } from '../database/db-sync.ts';
import { recordKeyChange } from '../database/key-changes.ts';
import { listAgentsWithNodes } from '../nodes/node-agent.ts';
import { patchInspection } from './patch-check.ts';
import { apiCertificateResources } from '../tls/api-certificate.ts';
import { blockIfRejected, defineServiceUpgrade, contractStages } from './service-upgrade.ts';
import { auditJob } from './audit.ts';
import { defineBrokerClaim } from './broker-claim.ts';
import { recordCacheServers } from '../clients/cache.ts';
import { catalogJobFiles, catalogRegistrationJob, type CatalogEntry } from './catalog.ts';
import { checkedConfigResources } from './config-check.ts';
import { brokerUrlFiles } from '../clients/external-brokers.ts';
import { housekeepingJob } from './housekeeping.ts';
import { httpProxySecrets } from '../clients/http-proxy.ts';
import { checkKeystoneExists, servicePasswordSecret } from '../clients/identity.ts';
import { policyResources } from './policy.ts';
import { messagingIntegration, notificationsIntegration } from './service-brokers.ts';
import { listComponents, configFileNames } from './service-config.ts';
import { housekeepingOptions } from './service-jobs.ts';
import type { StandardStepName, AnyServiceOptions, ServiceScope } from './service-options.ts';
import type { BaseServiceSpec } from './service-spec.ts';
import { caBundleSecrets } from '../clients/site-cas.ts';
import { withGates, waitingFor } from '../../engine/gate.ts';

/** The parts that `defineOpenStackService` derives from a declaration, and that the steps contain. */
export interface ServiceParts {
  readonly entry: CatalogEntry<BaseServiceSpec>;
  /** False only for Keystone, which has no catalog Job and no service user. */
  readonly isKeystoneClient: boolean;
  readonly standardDependencies: Readonly<Record<string, unknown>>;
  readonly migration: SchemaMigrationOptions<BaseServiceSpec>;
  readonly files: (scope: ServiceScope) => FileTemplates;
  readonly workloads: readonly ManagedResource<BaseServiceSpec>[];
  /** The workloads whose Pods must all be replaced before an old credential is revoked. */
  readonly credentialUsers: readonly ManagedResource<BaseServiceSpec>[];
  readonly credentialRotation: CredentialRotation<BaseServiceSpec>;
}

export function buildStandardSteps(
  options: AnyServiceOptions,
  parts: ServiceParts,
): Record<StandardStepName, ReconcileStep<BaseServiceSpec>> {
  const { entry, isKeystoneClient, standardDependencies, migration, credentialRotation } = parts;
  const { kind, storage = [], internalApis = {}, workers = {} } = options;
  const { workload = 'api' } = options.api;
  const otherServices = listComponents(options).filter((id) => id in internalApis || workers[id]?.service);
  const housekeeping = housekeepingOptions(options);
  const criticalDependencies = Object.entries(options.dependencies ?? {}).filter(([, { critical }]) => critical);
  const createJob = databaseCreateJob<BaseServiceSpec>({ baseNames: migration.baseNames ?? [] });
  const syncJob = dbSyncJob(migration, blockIfRejected);
  const usesBroker = 'messaging' in standardDependencies || 'notifications' in standardDependencies;
  const [configFile] = configFileNames(options);
  const checkOptions = { service: entry.name, image: migration.image, uid: options.uid };
  const brokerSecrets = [
    ...messagingIntegration(options.messaging).secrets,
    ...notificationsIntegration(options).secrets,
  ];
  const brokerClaims = usesBroker ? [defineBrokerClaim({ ...checkOptions, configFile, secrets: brokerSecrets })] : [];
  const claims = [...storage.map(({ claim }) => claim), ...brokerClaims];
  const blocker = (scope: RenderContext<BaseServiceSpec>) =>
    (isKeystoneClient ? checkKeystoneExists(scope) : undefined) ??
    storage.map((client) => client.configBlocker?.(scope)).find(Boolean) ??
    claims.map((claim) => claim.blocker(scope)).find(Boolean) ??
    checkDatabaseAddress(scope) ??
    options.configBlocker?.(scope);
  const config = recordCacheServers(
    configSecret<BaseServiceSpec>({
      id: 'config',
      files: (scope) => ({
        ...parts.files(scope),
        ...Object.fromEntries(storage.flatMap(({ checkFiles }) => Object.entries(checkFiles(scope)))),
        ...(isKeystoneClient && catalogJobFiles(scope, entry)),
        ...brokerUrlFiles(scope),
        ...databaseSqlFiles(getServiceDatabase(scope, migration.baseNames)),
      }),
      blocker,
    }),
  );
  // The Job reads the entry from the configuration. With an outdated file, it would register the old entry, and the
  // operator would record the new one as registered.
  const registrationJob = withGates(
    catalogRegistrationJob(entry),
    waitingFor(
      'configuration',
      ({ scope }) => findUnsettled(scope, [config]) && `Secret/${config.name(scope)} to be updated`,
    ),
  );
  return {
    SecretsReady: {
      actor: 'createSecrets',
      description:
        options.stepDescriptions?.SecretsReady ??
        'The Secrets that contain the passwords and configuration files of the service exist.',
      completeWhen: 'Secrets exist',
      resources: [
        ingressNetworkPolicy(),
        ...databasePasswordSecrets<BaseServiceSpec>(),
        ...brokerSecrets,
        ...storage.flatMap(({ secrets }) => secrets),
        ...(isKeystoneClient ? [servicePasswordSecret<BaseServiceSpec>()] : []),
        ...credentialRotation.secrets,
        ...(options.secrets ?? []),
        ...apiCertificateResources(workload, ...otherServices),
        ...httpProxySecrets,
        ...caBundleSecrets,
        ...claims.map(({ input }) => input),
        ...storage.map(({ claim }) => claim.job),
        ...checkedConfigResources([config, ...nodeConfigSecrets(options, blocker)], {
          ...checkOptions,
          backendSections: options.backendSections,
        }),
        ...policyResources({ ...checkOptions, workloads: parts.credentialUsers }),
        ...(housekeeping ? [housekeepingJob(housekeeping, [createJob, syncJob])] : []),
        ...(options.audit ? [auditJob(options.audit, [createJob, syncJob], workload)] : []),
      ],
    },
    DBCreated: {
      actor: 'createDatabase',
      description: `The ${migration.baseNames === undefined ? 'database' : 'databases'} and the database user exist in MariaDB, and the user's password matches the password in the Secret.`,
      completeWhen: 'db-create Job succeeded',
      dependsOn: ['database'],
      resources: [createJob, ...brokerClaims.map(({ job }) => job)],
    },
    DBSynced: {
      actor: 'syncDatabase',
      description: 'The database schema is migrated to the version that the image requires.',
      completeWhen: 'db-sync Job succeeded',
      dependsOn: ['database'],
      resources: migrationResources(syncJob),
    },
    Deployed: {
      actor: 'deploy',
      description: options.stepDescriptions?.Deployed ?? `The ${kind} API is running and ready.`,
      completeWhen: 'Pods ready',
      dependsOn: [...Object.keys(standardDependencies), ...criticalDependencies.map(([id]) => id)],
      headStart: { after: 'DBCreated', resources: credentialRotation.grantJobs.map(({ id }) => id) },
      resources: [
        ...storage.map(({ check }) => check),
        ...credentialRotation.grantJobs,
        ...parts.workloads,
        ...(options.database.phases ? migrationResources(dbContractJob(migration)) : []),
        ...(options.agent ? [] : credentialRotation.revokeJobs),
      ],
    },
    Bootstrapped: {
      actor: 'bootstrap',
      description: 'The user account and the catalog endpoints of this service exist in Keystone.',
      completeWhen: 'endpoints registered',
      dependsOn: ['identity'],
      order: 'parallel',
      resources: [registrationJob],
    },
  };
}

/** Returns the `-node-config` Secret of a service that has node agents. */
function nodeConfigSecrets(
  { nodeFiles: files, storage = [] }: AnyServiceOptions,
  blocker: (scope: RenderContext<BaseServiceSpec>) => UndeterminedState | undefined,
): ManagedResource<BaseServiceSpec>[] {
  if (files === undefined) return [];
  // A node that restarts must not get a storage key that has not passed the check.
  const secret = storage.reduce(
    (held, client) => client.holdUntilChecked(held),
    configSecret({ id: nodeConfigSecretId, files, blocker }),
  );
  return [
    optionalResource(secret, (scope) =>
      scope.settings.allowPrivileged || listAgentsWithNodes(scope).length > 0
        ? undefined
        : 'The node agents are disabled',
    ),
  ];
}

/**
 * Returns the `Upgrade` workflow and the final steps. In these steps, the rotation of an encryption key waits for the
 * database lock, and the workloads wait for the storage checks.
 */
export function withHoldsAndUpgrade(
  options: AnyServiceOptions,
  { migration, credentialUsers }: ServiceParts,
  steps: ReconcilePlan<BaseServiceSpec>['steps'],
) {
  const { storage = [] } = options;
  const components = listComponents(options);
  const standard = {
    groups: [{ name: 'API', label: 'API Pods', workloads: components }],
    finalStages: options.database.phases ? contractStages(components) : [],
  };
  const upgrade = options.upgrade?.(standard) ?? standard;
  const declared = Object.values(steps).flatMap(({ resources }) => resources);
  const keys = declared.filter(({ encryptsData }) => encryptsData);
  // Node agents have no database password, and a check of an external server has no `desiredImage`.
  const databaseClients = declared.filter(
    ({ type, desiredImage }) => type.kind === 'Deployment' && desiredImage !== undefined,
  );
  const hold = (resource: ManagedResource<BaseServiceSpec>) => {
    if (resource.encryptsData === true) return recordKeyChange(lockKeyRotation(resource), keys);
    const isClient = resource.desiredImage !== undefined && credentialUsers.some(({ id }) => id === resource.id);
    return isClient
      ? storage.reduce((held, client) => client.holdUntilChecked(held), resource)
      : withPreviousPasswordRemoval(resource, databaseClients);
  };
  const held = Object.fromEntries(
    Object.entries(steps).map(([name, step]) => [name, { ...step, resources: step.resources.map(hold) }]),
  );
  // Upgrade the storage checks with the first group, because a workload of any group can be waiting for them.
  const groups = upgrade.groups.map((group, index) =>
    index === 0 ? { ...group, workloads: [...storage.map(({ check }) => check.id), ...group.workloads] } : group,
  );
  const workloadIds = upgrade.groups.flatMap(({ workloads }) => workloads);
  const isRejected = (scope: RenderContext<BaseServiceSpec>) => blockIfRejected(scope, migration) !== undefined;
  const checked = addImageCheck(held, workloadIds, { id: dbSyncJobId, isRejected }, patchInspection(options));
  // The check reads the state of the workflow, so the guards must observe the workloads without it.
  return { steps: checked, workflow: defineServiceUpgrade(migration, { ...upgrade, groups }, held) };
}
