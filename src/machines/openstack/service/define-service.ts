import type { z } from 'zod';
import type { ApiEndpoint } from '../../engine/kind.ts';
import { type FileTemplates, type ManagedResource, unneeded } from '../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { drainTimeoutSeconds } from '../../resources/pods/connection-draining.ts';
import { migrationResources } from '../database/database-lock.ts';
import { optionalResource, optionalWorkload } from '../../resources/optional-resource.ts';
import { podDisruptionBudget } from '../../resources/workloads/pdb.ts';
import { restrictedPodSpec, type ContainerOptions } from '../../resources/pods/pod-spec.ts';
import { deploymentVolume, type VolumeOptions } from '../../resources/data/volume.ts';
import { asServiceCheck } from '../../resources/workloads/check-failure.ts';
import { deploymentResource } from '../../resources/workloads/workload.ts';
import type { WorkerProfile } from '../config/api-workers.ts';
import { apiService } from '../clients/api.ts';
import { deploymentPerBackend } from './backend-workers.ts';
import { cacheClientFiles, cacheClientMounts } from '../clients/cache.ts';
import { componentConfigKey, renderComponentConfigs, type OptionReaders } from '../config/component-config.ts';
import { configSourceDigest } from '../config/config-secret.ts';
import type { ReadinessOptions } from '../database/database-readiness.ts';
import { getServiceDatabase, databaseConfigSection } from '../database/database.ts';
import { dbContractJob, type MigrationPhase, type SchemaMigrationOptions } from '../database/db-sync.ts';
import {
  defineServiceKind,
  notificationExchangeOf,
  type BaseServiceSpec,
  type CommonServiceOptions,
  type ServiceKindContext,
  type ServiceSpec,
  type ServiceSchemas,
  type TypedService,
} from './define-service-kind.ts';
import type { HousekeepingOptions, Retention } from './housekeeping.ts';
import { identityCatalogType, keystoneAuthtokenSection } from '../clients/identity.ts';
import { imageFor, relatedServiceImage } from '../pods/images.ts';
import { messagingConfigSections, messagingTransportUrl, type MessagingSpec } from '../clients/messaging.ts';
import { commonOsloSections } from '../config/oslo-config.ts';
import { policyMounts, withPolicyDigest } from './policy.ts';
import type { RollbackSupport } from '../upgrade/releases.ts';
import { sitePatches, sitePatchFiles } from '../patches/load.ts';
import {
  configFileMounts,
  kollaVenvBinary,
  tcpConnectedProbes,
  withRelaxedPythonGc,
} from '../pods/service-container.ts';
import { contractStages } from './service-upgrade.ts';
import type { WorkloadGroup } from '../upgrade/upgrade-workflow.ts';
import { uwsgiConfigFiles, uwsgiContainerOptions } from './uwsgi.ts';
import type { ApiCpuRequests } from '../config/availability.ts';
import type { IniSections } from '../config/secret-encodings.ts';
import { replicasOfComponent } from './component-replicas.ts';
import { notificationsSection } from '../clients/notifications.ts';
import { loggingOptions } from '../config/logging.ts';

/** Returns the container options that replace the generated `defaults`. */
type ContainerOverrides<Spec> = (scope: RenderContext<Spec>, defaults: ContainerOptions) => Partial<ContainerOptions>;

/** An executable of the Kolla virtual environment and its arguments. The `--config-file` arguments are added. */
type ServiceCommand = readonly [executable: string, ...args: string[]];

/** A Python program that runs in the service's image, for work that the service has no command for. */
interface PythonTask {
  readonly name: string;
  readonly script: string;
  readonly args: readonly string[];
}

/** The `steps` hook of `defineOpenStackService` receives this context. It adds a function that builds containers. */
interface ServiceContext<Spec> extends ServiceKindContext<Spec> {
  /** Returns a container that runs a command with the image, the user and the configuration of the service. */
  readonly container: (scope: RenderContext<Spec>, name: string, command: ServiceCommand) => ContainerOptions;
}

/** Returns files to mount. Each entry maps a mount path to a key of the `-config` Secret. */
type MountedFiles<Spec> = (scope: RenderContext<Spec>) => Readonly<Record<string, string>>;

/** The options that the API and the workers share. */
interface WorkloadContainerOptions<Spec> {
  /** Files that only this workload mounts. A change to one of them restarts only the workloads that mount it. */
  readonly mountedFiles?: MountedFiles<Spec>;
  readonly container?: ContainerOverrides<Spec>;
}

interface ApiOptions<Spec> extends ApiEndpoint, WorkloadContainerOptions<Spec>, Pick<ReadinessOptions, 'dataCheck'> {
  /** See `ReadinessOptions`. Use a function if the source depends on the spec. */
  readonly preload?: string | ((spec: Spec) => string | undefined);
  /** The WSGI application, such as `placement.wsgi.api:application`. */
  readonly wsgi: string;
  /** A path that responds without authentication, for the startup and liveness probes. */
  readonly healthPath: string;
  /** A separate path for the liveness probe. */
  readonly livenessPath?: string;
  /** The name suffix of the Deployment and its Service. Defaults to `api`. */
  readonly workload?: string;
  /** Set if the application reads the uWSGI option `start-time`. */
  readonly needsStartTime?: true;
  /** Set if the application is not thread-safe. Also set `workers.minimum`, so that it serves concurrent requests. */
  readonly isSingleThreaded?: true;
  readonly workers?: WorkerProfile;
  /** The CPU request of each Pod. Defaults to `50m`, and to `150m` with `availability: HA`. */
  readonly cpuRequests?: ApiCpuRequests;
  /**
   * A PVC that the API mounts at `path`. With a volume, the API runs as a single Pod, which stops before its
   * replacement starts. While `isEnabled` returns false, the API runs without the PVC, and an existing PVC is kept.
   */
  readonly volume?: Omit<VolumeOptions<Spec>, 'component'> & {
    readonly path: string;
    readonly isEnabled: (spec: Spec) => boolean;
  };
}

interface DatabaseOptions<Spec> extends Pick<SchemaMigrationOptions<Spec>, 'otherInputs'> {
  /** The configuration section with the `connection` option. Defaults to `database`. */
  readonly section?: string;
  /** The command that creates or upgrades the schema. */
  readonly sync: ServiceCommand;
  /** The commands of a two-phase migration, for releases that drop tables or columns. */
  readonly phases?: Readonly<Record<MigrationPhase, ServiceCommand>>;
  /** Returns the program whose `upgrade check` runs before an upgrade. Defaults to `<name>-status`. */
  readonly statusCommand?: (scope: RenderContext<Spec>) => readonly string[];
  readonly rollback: RollbackSupport;
  /** Overrides container options of the migration Jobs. The housekeeping Job uses them too, except for `command`. */
  readonly container?: ContainerOverrides<Spec>;
}

/** A background process of the service, such as `cinder-scheduler`. Each one runs in its own Deployment. */
interface WorkerOptions<Spec> extends WorkloadContainerOptions<Spec> {
  readonly command: ServiceCommand;
  /**
   * The name of the worker's Kolla image. Defaults to the API's image. If you set it, add `imageTagRequiredRules` to
   * the CRD, because the worker's image reuses the tag of `spec.image`.
   */
  readonly image?: string;
  /**
   * How many Pods run while `spec.replicas` is not zero.
   *
   * - `single` (default): one Pod. It overlaps briefly with its replacement.
   * - `exclusive`: one Pod, which stops before its replacement starts.
   * - `replicated`: as many Pods as `spec.componentReplicas` sets, or else as the API, with a PodDisruptionBudget.
   */
  readonly scaling?: 'single' | 'exclusive' | 'replicated';
  /**
   * Set to run one Deployment per storage backend. `list` returns their names. Each Pod gets its own name in the
   * environment variable `variable`.
   */
  readonly backends?: { readonly list: (spec: Spec) => readonly string[]; readonly variable: string };
  /** Returns false if the spec does not need the worker. By default, the worker always runs. */
  readonly isEnabled?: (spec: Spec) => boolean;
  /**
   * Set if the API cannot serve requests without this worker. The service is then reported as unavailable while the
   * worker is down.
   */
  readonly isEssential?: true;
  /** Set if the worker is ready only while the service works. The service is unavailable if the check keeps failing. */
  readonly isCheck?: true;
  /**
   * The worker is ready while it has a connection to one of these ports. `database` stands for the port of the database
   * server. If omitted, `container` must set probes.
   */
  readonly connectsTo?: readonly (number | 'database')[];
}

interface ServiceOptions<Spec> extends CommonServiceOptions<Spec, ServiceContext<Spec>> {
  readonly api: ApiOptions<Spec>;
  readonly database: DatabaseOptions<Spec>;
  /**
   * Maps the path of each oslo.config file to a function that returns its sections. The operator adds the logging,
   * database, `[keystone_authtoken]`, messaging and other shared settings to the first file.
   */
  readonly config: Readonly<Record<string, (scope: RenderContext<Spec>) => IniSections>>;
  /**
   * Maps configuration options to the workloads that read them. Changing one of these options in `extraConfig` restarts
   * only those workloads.
   */
  readonly optionReaders?: OptionReaders;
  /** Additional files to mount in every container. */
  readonly mountedFiles?: MountedFiles<Spec>;
  /** The background processes, keyed by the name suffix of their Deployment. */
  readonly workers?: Readonly<Record<string, WorkerOptions<Spec>>>;
  /**
   * Returns idempotent commands that purge deleted database rows. Setting this option adds `spec.housekeeping` and a
   * scheduled Job that runs the commands.
   */
  readonly housekeeping?: (retention: Retention) => readonly (ServiceCommand | PythonTask)[];
  /** The workloads that the `steps` hook adds. They are upgraded in this order, after the API and the workers. */
  readonly workloadGroups?: readonly WorkloadGroup[];
}

type Scope = RenderContext<BaseServiceSpec>;
type Options = ServiceOptions<BaseServiceSpec>;

/**
 * Defines an OpenStack service that has one database and one WSGI API. `fields` are its additional spec fields. The
 * result has a catalog entry, TLS, a network policy, least privilege, a PodDisruptionBudget, cleanup and status. See
 * docs/contributing/add-a-service.md.
 *
 * @throws Error at import time if the definition is inconsistent.
 */
export function defineOpenStackService<Fields extends z.ZodRawShape = {}, Status extends z.ZodRawShape = {}>(
  definition: ServiceSchemas<Fields, Status> & ServiceOptions<ServiceSpec<NoInfer<Fields>>>,
): TypedService<Fields, Status> {
  const options = definition as unknown as Options;
  const [mainFile, ...otherFiles] = Object.keys(options.config).map(fileNameOf);
  if (mainFile === undefined)
    throw new Error(
      `Invalid kind definition in the operator's source code: the 'config' option of ${options.kind} must list at least one configuration file`,
    );
  const migration = schemaMigration(options);
  const files = (scope: Scope) => renderConfigFiles(scope, options);
  const workloads = [...apiResources(options, files), ...workerResources(options, files)];
  const contractMigration = options.database.phases ? migrationResources(dbContractJob(migration)) : [];
  const databaseClients = listComponents(options);
  const service = defineServiceKind({
    ...options,
    configFileNames: [mainFile, ...otherFiles],
    components: databaseClients,
    scalableComponents: Object.entries(options.workers ?? {}).flatMap(([id, { scaling }]) =>
      scaling === 'replicated' ? [id] : [],
    ),
    files,
    migration,
    housekeeping: housekeepingOptions(options),
    usesApiVolume: options.api.volume?.isEnabled,
    upgrade: {
      groups: [{ name: 'API', label: 'API Pods', workloads: databaseClients }, ...(options.workloadGroups ?? [])],
      finalStages: options.database.phases ? contractStages(databaseClients) : [],
    },
    credentialUsers: workloads,
    workloads: ({ credentialRotation: { grantJobs, revokeJobs } }) => [
      ...grantJobs,
      ...workloads,
      ...contractMigration,
      ...revokeJobs,
    ],
    steps: (standard, context) =>
      options.steps?.(standard, { ...context, container: (...args) => serviceContainer(options, ...args) }) ?? standard,
  });
  return service as TypedService<Fields, Status>;
}

const fileNameOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1);
const mainConfigPath = ({ config }: Options): string => Object.keys(config)[0] ?? '';
const configArguments = ({ config }: Options) => Object.keys(config).flatMap((path) => ['--config-file', path]);
const listComponents = ({ api, workers = {} }: Options): string[] => [api.workload ?? 'api', ...Object.keys(workers)];

function renderConfigFiles(scope: Scope, options: Options): FileTemplates {
  const { api, database, config, optionReaders = {} } = options;
  const conf = mainConfigPath(options);
  const osloFiles = Object.entries(config).flatMap(([path, render]) => {
    const sections = path === conf ? withStandardSections(scope, options, render(scope)) : render(scope);
    return Object.entries(
      renderComponentConfigs(scope, fileNameOf(path), optionReaders, listComponents(options), sections),
    );
  });
  return {
    ...Object.fromEntries(osloFiles),
    ...cacheClientFiles(scope),
    ...(options.workers && sitePatchFiles),
    ...uwsgiConfigFiles(scope, {
      module: api.wsgi,
      port: api.port,
      conf,
      section: database.section ?? 'database',
      preload: typeof api.preload === 'function' ? api.preload(scope.cr.spec) : api.preload,
      dataCheck: api.dataCheck,
      startTime: api.needsStartTime === true,
      handlesLargeTransfers: api.hasLongTransfers === true,
      isSingleThreaded: api.isSingleThreaded === true,
    }),
    ...options.files?.(scope),
  };
}

/**
 * Merges the standard sections, such as the database and `[keystone_authtoken]`, with the service's own configuration.
 * If the service defines the database section itself, that section is not generated.
 */
function withStandardSections(scope: Scope, options: Options, { DEFAULT, ...own }: IniSections): IniSections {
  const { kind, catalog, messaging, database } = options;
  const { section = 'database' } = database;
  const transportUrl = messaging && messagingTransportUrl(scope as Scope & RenderContext<MessagingSpec>, messaging);
  return {
    DEFAULT: { ...loggingOptions(scope), ...DEFAULT, ...(transportUrl && { transport_url: transportUrl }) },
    ...(section in own ? {} : { [section]: databaseConfigSection(getServiceDatabase(scope)) }),
    ...own,
    ...(catalog.type !== identityCatalogType && {
      keystone_authtoken: {
        ...keystoneAuthtokenSection(scope, kind.toLowerCase(), catalog.type),
        ...own['keystone_authtoken'],
      },
    }),
    ...(messaging && messagingConfigSections(scope)),
    ...commonOsloSections,
    oslo_messaging_notifications: notificationsSection(
      scope,
      notificationExchangeOf(options) ?? '',
      own['oslo_messaging_notifications'],
    ),
  };
}

/**
 * Maps the path of each oslo.config file to the key of the `-config` Secret that the workload `id` mounts there. Jobs
 * omit `id` and get the shared copy of each file.
 */
function configKeysByPath(scope: Scope, { config, optionReaders = {} }: Options, id?: string): Record<string, string> {
  const keyOf = (path: string) => componentConfigKey(fileNameOf(path), scope.cr.spec.extraConfig, optionReaders, id);
  return Object.fromEntries(Object.keys(config).map((path) => [path, keyOf(path)]));
}

/** A workload of the service. `id` is the name suffix of its Deployment. */
type Component = WorkloadContainerOptions<BaseServiceSpec> & { readonly id: string };

/** Returns the container of a workload, or of a Job if `component` is omitted. */
function serviceContainer(
  options: Options,
  scope: Scope,
  name: string,
  command: ServiceCommand,
  component?: Component,
): ContainerOptions {
  const [executable, ...args] = command;
  const files = {
    ...configKeysByPath(scope, options, component?.id),
    ...options.mountedFiles?.(scope),
    ...component?.mountedFiles?.(scope),
  };
  return {
    name,
    image: imageFor(scope, options.image),
    user: options.uid,
    command: [kollaVenvBinary(executable), ...configArguments(options), ...args],
    mounts: [
      ...configFileMounts(scope, files),
      // Workers use no cache, so they need not restart when its certificate is renewed.
      ...(component && options.workers?.[component.id] ? [] : cacheClientMounts(scope)),
      ...(component ? policyMounts(scope, mainConfigPath(options)) : []),
    ],
  };
}

function schemaMigration(options: Options): SchemaMigrationOptions<BaseServiceSpec> {
  const { sync, phases, statusCommand, rollback, container, otherInputs } = options.database;
  return {
    image: (scope) => imageFor(scope, options.image),
    rollback,
    otherInputs,
    statusCommand: (scope) => [
      ...(statusCommand?.(scope) ?? [kollaVenvBinary(`${options.kind.toLowerCase()}-status`)]),
      ...configArguments(options),
    ],
    container: (scope, phase) => {
      const command = (phase && phases?.[phase]) ?? sync;
      const defaults = serviceContainer(options, scope, phase === 'contract' ? 'db-contract' : 'db-sync', command);
      return { ...defaults, ...container?.(scope, defaults) };
    },
  };
}

function housekeepingOptions(options: Options): HousekeepingOptions<BaseServiceSpec> | undefined {
  const { housekeeping, database } = options;
  if (housekeeping === undefined) return undefined;
  return {
    tasks: (scope, retention) =>
      housekeeping(retention).map((task) =>
        'script' in task
          ? { name: task.name, command: [kollaVenvBinary('python3'), '-c', task.script, ...task.args] }
          : { name: task.join(' '), command: serviceContainer(options, scope, 'housekeeping', task).command },
      ),
    container: (scope) => {
      const defaults = serviceContainer(options, scope, 'housekeeping', ['python3']);
      return { ...defaults, ...database.container?.(scope, defaults) };
    },
  };
}

function apiResources(options: Options, files: (scope: Scope) => FileTemplates): ManagedResource<BaseServiceSpec>[] {
  const { api } = options;
  const { workload: id = 'api', port, healthPath, livenessPath = healthPath, cpuRequests, volume } = api;
  const hasVolume = (spec: BaseServiceSpec): boolean => volume?.isEnabled(spec) === true;
  const deployment = deploymentResource<BaseServiceSpec>({
    id,
    strategy: volume && ((spec) => (hasVolume(spec) ? 'Recreate' : 'RollingUpdate')),
    drainSeconds: drainTimeoutSeconds[api.hasLongTransfers ? 'transfers' : 'requests'],
    replicas: (cr) => cr.replicas,
    image: (scope) => imageFor(scope, options.image),
    config: (scope, pod) => withPolicyDigest(scope, configSourceDigest(scope, files, pod)),
    pod: (scope) => {
      const base = serviceContainer(options, scope, options.kind.toLowerCase(), ['uwsgi'], { ...api, id });
      const server = uwsgiContainerOptions(scope, {
        component: id,
        container: base.name,
        directory: mainConfigPath(options).replace(/\/[^/]*$/, ''),
        port,
        healthPaths: { startupPath: healthPath, livenessPath },
        cpuRequests,
        workers: api.workers,
      });
      const claims = volume?.isEnabled(scope.cr.spec)
        ? [{ path: volume.path, claim: managedResourceName(scope, volume.id) }]
        : [];
      const defaults = { ...base, ...server, mounts: [...base.mounts, ...server.mounts, ...claims] };
      return buildPodSpec(scope, defaults, api.container);
    },
  });
  const claim =
    volume &&
    optionalResource(deploymentVolume({ ...volume, component: id }), ({ cr }) =>
      hasVolume(cr.spec) ? undefined : { ...unneeded, message: 'The API does not store data on a volume' },
    );
  return [
    ...(claim ? [claim] : []),
    apiService<BaseServiceSpec>(id, port),
    podDisruptionBudget({ workloadId: id, replicas: (cr) => cr.replicas }),
    deployment,
  ];
}

function workerResources(options: Options, files: (scope: Scope) => FileTemplates): ManagedResource<BaseServiceSpec>[] {
  return Object.entries(options.workers ?? {}).flatMap(([id, worker]) => {
    const { command, connectsTo, scaling = 'single', isEnabled, backends } = worker;
    const image = (scope: Scope) => relatedServiceImage(scope, options.image, worker.image ?? options.image);
    const replicas = (cr: BaseServiceSpec) =>
      scaling === 'replicated' ? replicasOfComponent(cr, id) : Math.min(cr.replicas, 1);
    const deploymentFor = (deploymentId: string, env: ContainerOptions['env'] = {}) =>
      deploymentResource<BaseServiceSpec>({
        id: deploymentId,
        replicas,
        image,
        strategy: scaling === 'exclusive' ? 'Recreate' : undefined,
        ...(worker.isEssential ? {} : { isAuxiliary: true }),
        config: (scope, pod) => withPolicyDigest(scope, configSourceDigest(scope, files, pod)),
        pod: (scope) => {
          const base = serviceContainer(options, scope, 'worker', command, { ...worker, id });
          const ports = connectsTo?.map((port) => (port === 'database' ? getServiceDatabase(scope).port : port));
          const probes = ports && tcpConnectedProbes(...ports);
          const defaults = { ...base, image: image(scope), requests: { memory: '256Mi' }, ...probes };
          const container = { ...defaults, ...worker.container?.(scope, defaults) };
          const patches = sitePatches(scope, options.kind.toLowerCase());
          return buildPodSpec(scope, {
            ...container,
            command: withRelaxedPythonGc(container.command),
            env: { ...container.env, ...patches.env, ...env },
            mounts: [...container.mounts, ...patches.mounts],
          });
        },
      });
    if (backends !== undefined)
      return deploymentPerBackend(id, backends.list, (each, name) =>
        deploymentFor(each, { [backends.variable]: name }),
      );
    const workload = worker.isCheck ? asServiceCheck(deploymentFor(id)) : deploymentFor(id);
    return [
      ...(scaling === 'replicated' ? [podDisruptionBudget({ workloadId: id, replicas })] : []),
      isEnabled === undefined ? workload : optionalWorkload(workload, isEnabled),
    ];
  });
}

function buildPodSpec(scope: Scope, defaults: ContainerOptions, overrides?: ContainerOverrides<BaseServiceSpec>) {
  return restrictedPodSpec(scope, { ...defaults, ...overrides?.(scope, defaults), scheduling: scope.cr.spec });
}
