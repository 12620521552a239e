import * as z from 'zod';
import { lazy } from '../../../kube/memoize.ts';
import { omitUndefined } from '../../../kube/object.ts';
import type { Dependency, ReconcilePlan } from '../../engine/kind.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { buildCapability } from '../../engine/status/capability.ts';
import { defineKindWithOverrides } from '../../resources/pods/override-check.ts';
import { insecureOptionConditions } from '../config/insecure-options.ts';
import { commonServiceDependencies, mariadbRefField, releaseMatchesImageRules } from '../config/spec-fields.ts';
import { servicePodDefaults } from '../clients/timeouts.ts';
import { applicationCredential } from '../credentials/application-credential.ts';
import { defineCredentialRotation } from '../credentials/credential-rotation.ts';
import { checkpointPatchForAcceptedData, databaseDropJob } from '../database/database.ts';
import { getExternalServerPort } from '../clients/external-server.ts';
import { openStackOperator } from '../operator.ts';
import { patchConditions } from './patch-check.ts';
import { dependencyServers } from '../clients/server-addresses.ts';
import { certificateExpiryConditions } from '../tls/api-certificate.ts';
import { advertisedUrl, apiEndpointColumn, apiStatusFields, buildApiStatus } from '../clients/api.ts';
import { catalogRemovalJob, onKeystoneDataReplaced } from './catalog.ts';
import { withHttpProxy } from '../clients/http-proxy.ts';
import { identityCatalogType } from '../clients/identity.ts';
import { messagingIntegration, notificationsIntegration, notificationExchangeOf } from './service-brokers.ts';
import { renderConfigFiles, mainConfigPath } from './service-config.ts';
import type { CephUsage, OpenStackServiceKind, ServiceDescriptor } from './service-descriptor.ts';
import { schemaMigration } from './service-jobs.ts';
import type { ServiceOptions, ServiceContext, AnyServiceOptions, ServiceScope } from './service-options.ts';
import { buildServiceSpecSchema } from './service-schema.ts';
import type { BaseServiceSpec, ServiceSpec } from './service-spec.ts';
import { buildStandardSteps, withHoldsAndUpgrade } from './service-steps.ts';
import { serviceContainer, serviceWorkloads, usesExclusiveVolume } from './service-workloads.ts';
import { getCABundle } from '../clients/site-cas.ts';
import { disabledPatchesEnv, listPatches } from '../patches/load.ts';
import { definitionError } from '../../engine/definition-error.ts';
import { withDataGuards } from '../../resources/data/data-guard.ts';
import { databaseGuard } from '../database/first-use.ts';

/** The schemas of a service's own spec and status fields. */
interface ServiceSchemas<Fields, Status> {
  readonly fields?: Fields;
  readonly crd?: { readonly status?: Status };
}

/**
 * An OpenStack service definition with static types for its spec and status. The types combine the standard fields with
 * the service's own `Fields` and `Status`.
 */
type TypedService<Fields extends z.ZodRawShape, Status extends z.ZodRawShape> = OpenStackServiceKind<
  ServiceSpec<Fields>,
  z.output<z.ZodObject<typeof apiStatusFields & Status>>
>;

/**
 * A control plane names each service resource `<control plane>-<service>`. That name is limited to 32 characters, and
 * the control plane's name can take 20.
 */
const MAX_SERVICE_NAME_LENGTH = 11;

/** Returns the regular English plural of a kind in lowercase, such as `novas`, `pantries` or `atlases`. */
export function defaultPlural(kind: string): string {
  const name = kind.toLowerCase();
  if (/[^aeiou]y$/.test(name)) return `${name.slice(0, -1)}ies`;
  return /(?:[sxz]|[cs]h)$/.test(name) ? `${name}es` : `${name}s`;
}

/**
 * Defines an OpenStack service that has a database and a WSGI API. `fields` are its additional spec fields. The
 * result has a catalog entry, TLS, a network policy, least privilege, a PodDisruptionBudget, cleanup and status. See
 * docs/contributing/add-a-service.md.
 *
 * @throws Error at import time if the definition is inconsistent.
 */
export function defineOpenStackService<Fields extends z.ZodRawShape = {}, Status extends z.ZodRawShape = {}>(
  definition: ServiceSchemas<Fields, Status> & ServiceOptions<ServiceSpec<NoInfer<Fields>>>,
): TypedService<Fields, Status> {
  const options = definition as unknown as AnyServiceOptions;
  const { kind, catalog, crd = {}, agent, restrictedOptions, onDataAccepted } = options;
  const { workload = 'api', port, hasLongTransfers, wsgi } = options.api;
  const name = kind.toLowerCase();
  assertConsistent(options);
  const url = (scope: ServiceScope) => advertisedUrl(scope, workload, port) + (catalog.path ?? '');
  const entry = { ...catalog, name, roles: catalog.roles ?? ['service'], url };
  const isKeystoneClient = catalog.type !== identityCatalogType;
  const { identity, ...dataStores } = commonServiceDependencies;
  const messaging = messagingIntegration(options.messaging);
  const notifications = notificationsIntegration(options);
  const credentials = [
    ...(isKeystoneClient ? [applicationCredential] : []),
    ...messaging.credentials,
    ...(agent?.credentials ?? []),
  ];
  const standardDependencies = {
    ...dataStores,
    ...(isKeystoneClient && { identity: identity as Dependency<unknown> }),
    ...messaging.dependencies,
    ...notifications.dependencies,
  };
  const dependencies = { ...standardDependencies, ...options.dependencies };
  const migration = schemaMigration(options);
  const files = (scope: ServiceScope) => renderConfigFiles(scope, options);
  const workloads = serviceWorkloads(options, files);
  const credentialUsers = [...workloads, ...(agent?.workloads ?? [])];
  const credentialRotation = defineCredentialRotation<BaseServiceSpec>(credentials, credentialUsers);
  const parts = {
    entry,
    isKeystoneClient,
    standardDependencies,
    migration,
    files,
    workloads,
    credentialUsers,
    credentialRotation,
  };
  const context: ServiceContext<BaseServiceSpec> = {
    url,
    credentialRotation,
    container: (...args) => serviceContainer(options, ...args),
  };
  const steps = buildStandardSteps(options, parts);
  const upgrade = withHoldsAndUpgrade(options, parts, options.steps?.(steps, context) ?? steps);

  // Building the schemas is expensive, and most commands of the kubectl plugin need none of them.
  const getSpec = lazy(() => buildServiceSpecSchema(options, definition.fields));
  const serviceKind = defineKindWithOverrides(
    {
      operator: openStackOperator,
      kind,
      plural: options.plural ?? defaultPlural(kind),
      description: options.description,
      get spec() {
        return getSpec();
      },
      ...omitUndefined({ minimalSpec: crd.minimalSpec }),
      status: z.object({ ...apiStatusFields, ...crd.status }),
      columns: [...(crd.columns ?? []), apiEndpointColumn],
      rules: [...releaseMatchesImageRules, ...(crd.rules ?? [])],
    },
    withDataGuards<BaseServiceSpec, string>(listDataGuards(options), {
      version: 1,
      podDefaults: (scope) => ({
        ...servicePodDefaults(scope, options.database.section),
        env: withHttpProxy(scope, disabledPatchesEnv(scope)),
        caBundle: getCABundle(scope),
        // A service starts without the broker for its notifications.
        servers: dependencyServers(scope, ...Object.keys(dependencies).filter((id) => id !== 'notifications')),
        externalPorts: [getExternalServerPort(scope) ?? []].flat(),
      }),
      scaleTarget: workload,
      api: { port, ...omitUndefined({ hasLongTransfers }) },
      ...omitUndefined({ allowFrom: options.allowFrom }),
      ...capabilityHooks(options),
      checkpointSecret: 'db-password',
      dependencies,
      steps: upgrade.steps,
      workflows: [upgrade.workflow, ...credentialRotation.workflows, ...(options.workflows ?? [])],
      cleanUp: [
        ...(isKeystoneClient ? [catalogRemovalJob()] : []),
        databaseDropJob(migration.baseNames),
        ...messaging.cleanUp,
      ],
      onDataReplaced: [
        onDataAccepted ?? checkpointPatchForAcceptedData,
        ...(isKeystoneClient ? [onKeystoneDataReplaced] : []),
      ],
      problems: (scope) => options.problems?.(scope) ?? [],
      conditions: (scope) => [
        ...(options.conditions?.(scope) ?? []),
        ...certificateExpiryConditions(scope),
        ...insecureOptionConditions(scope),
        ...patchConditions(scope, service.patches),
      ],
      status: (scope) => ({ ...buildApiStatus(scope, url(scope)), ...options.status?.(scope) }),
    }) as ReconcilePlan<unknown>,
  );
  const service: ServiceDescriptor = {
    name,
    image: options.image,
    uid: options.uid,
    catalogType: catalog.type,
    registration: entry,
    checks: options.checks,
    dashboard: options.dashboard,
    wsgiModule: wsgi.replace(/:.*/, ''),
    usesMessaging: options.messaging !== undefined,
    cephUsage: findCephUsage(options, definition.fields),
    notificationExchange: notificationExchangeOf(options),
    usesExclusiveVolume: (section) => usesExclusiveVolume(options.api, section as BaseServiceSpec),
    hasAudit: (own) => options.audit !== undefined && options.audit.isEnabled?.(own as BaseServiceSpec) !== false,
    encryptedValues: options.encryptedValues,
    backendSections: options.backendSections,
    patches: listPatches(options.patches),
    rollback: migration.rollback,
    restrictedOptions,
    controlPlane: options.controlPlane ?? {},
  };
  const untyped: OpenStackServiceKind = { ...serviceKind, service };
  return untyped as TypedService<Fields, Status>;
}

function findCephUsage({ controlPlane }: AnyServiceOptions, fields: z.ZodRawShape = {}): CephUsage | undefined {
  const field = (['rbd', 'cephfs'] as const).find((name) => name in fields);
  const isUsed = (spec: Record<string, unknown>) => field !== undefined && spec[field] !== undefined;
  return controlPlane?.cephUsage ?? (field && { isUsed, expression: (spec) => `has(${spec}.${field})` });
}

function listDataGuards({ dataGuards = [] }: AnyServiceOptions) {
  return [databaseGuard('db-create', mariadbRefField), ...dataGuards];
}

/** Adds the storage backends to the service's own capabilities. */
function capabilityHooks({ kind, storage, capabilities, predictCapabilities }: AnyServiceOptions) {
  const withStorage = (scope: RenderContext<BaseServiceSpec>) => {
    const locations = storage?.flatMap((client) => client.listLocations?.(scope) ?? []) ?? [];
    const backends = buildCapability(`Storage backends of ${kind}`, 'Service', locations);
    return [...(capabilities?.(scope) ?? []), ...(backends.count > 0 ? [backends] : [])];
  };
  return omitUndefined({ capabilities: storage === undefined ? capabilities : withStorage, predictCapabilities });
}

function assertConsistent(options: AnyServiceOptions): void {
  const { kind } = options;
  if (kind.length > MAX_SERVICE_NAME_LENGTH)
    throw definitionError(`the kind name '${kind}' must have at most ${MAX_SERVICE_NAME_LENGTH} characters`);
  if (mainConfigPath(options) === '')
    throw definitionError(`the 'config' option of ${kind} must list at least one configuration file`);
}
