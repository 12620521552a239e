/** The options of `defineOpenStackService`. */

import type { z } from 'zod';
import type { CheckpointPatch } from '../../engine/checkpoint.ts';
import type { ApiEndpoint, CrdDefinition, ReconcilePlan, ReconcileStep } from '../../engine/kind.ts';
import type { FileTemplates, ManagedResource } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import type { UndeterminedState } from '../../resources/applied-resource.ts';
import type { VolumeOptions } from '../../resources/data/volume.ts';
import type { ContainerOptions } from '../../resources/pods/pod-spec.ts';
import type { OptionReaders } from '../config/component-config.ts';
import type { ExtraConfigRule } from '../config/extra-config.ts';
import type { RestrictedOptions } from '../config/forbidden-options.ts';
import type { IniSections } from '../config/secret-encodings.ts';
import type { CredentialRotation } from '../credentials/credential-rotation.ts';
import type { RotatableCredential } from '../credentials/credential.ts';
import type { ReadinessOptions } from '../database/database-readiness.ts';
import type { SchemaMigrationOptions, MigrationPhase } from '../database/db-sync.ts';
import type { RollbackSupport } from '../upgrade/releases.ts';
import type { ServiceUpgradeOptions } from './service-upgrade.ts';
import type { WorkerProfile } from '../config/api-workers.ts';
import type { AuditOptions } from './audit.ts';
import type { ApiCpuRequests } from '../config/availability.ts';
import type { CatalogEntry } from './catalog.ts';
import type { Retention, HousekeepingTask } from './housekeeping.ts';
import type { BrokerAccess } from '../clients/messaging.ts';
import type {
  ControlPlaneIntegration,
  ServiceChecks,
  ServiceDescriptor,
  DashboardPlugin,
} from './service-descriptor.ts';
import type { BaseServiceSpec } from './service-spec.ts';
import type { StorageClient } from './storage-check.ts';
import type { PythonProgram } from '../../engine/programs.ts';
import type { RuntimePatch } from '../patches/patch.ts';
import type { Preload } from '../patches/load.ts';
import type { DataGuard } from '../../resources/data/data-guard.ts';

/** Returns the container options that replace the generated `defaults`. */
export type ContainerOverrides<Spec> = (
  scope: RenderContext<Spec>,
  defaults: ContainerOptions,
) => Partial<ContainerOptions>;

/** An executable of the Kolla virtual environment and its arguments. The `--config-file` arguments are added. */
export type ServiceCommand = readonly [executable: string, ...args: string[]];

/** A Python program that runs in the service's image, for work that the service has no command for. */
interface PythonTask {
  readonly name: string;
  readonly script: PythonProgram;
  readonly args: readonly string[];
}

export type StandardStepName = 'SecretsReady' | 'DBCreated' | 'DBSynced' | 'Deployed' | 'Bootstrapped';

/** The `steps` hook receives this context. */
export interface ServiceContext<Spec> {
  /** Returns the cluster-internal URL that the catalog lists. */
  readonly url: (scope: RenderContext<Spec>) => string;
  readonly credentialRotation: Pick<CredentialRotation<Spec>, 'secrets' | 'grantJobs' | 'revokeJobs'>;
  /** Returns a container that runs a command with the image, the user and the configuration of the service. */
  readonly container: (scope: RenderContext<Spec>, name: string, command: ServiceCommand) => ContainerOptions;
}

/** Returns files to mount. Each entry maps a mount path to a key of the `-config` Secret. */
type MountedFiles<Spec> = (scope: RenderContext<Spec>) => Readonly<Record<string, string>>;

/** The options that the API and the workers share. */
export interface WorkloadContainerOptions<Spec> {
  /** Files that only this workload mounts. A change to one of them restarts only the workloads that mount it. */
  readonly mountedFiles?: MountedFiles<Spec>;
  readonly container?: ContainerOverrides<Spec>;
}

/** A WSGI application that uWSGI serves in its own Deployment. */
export interface ApiServerOptions<Spec>
  extends ApiEndpoint, WorkloadContainerOptions<Spec>, Pick<ReadinessOptions, 'dataCheck'> {
  /** See `ReadinessOptions`. */
  readonly preload?: Preload<Spec>;
  /** The WSGI application, such as `placement.wsgi.api:application`. */
  readonly wsgi: string;
  /** A path that responds without authentication, for the startup and liveness probes. */
  readonly healthPath: string;
  /** A separate path for the liveness probe. */
  readonly livenessPath?: string;
  /** Returns true if the application monkey-patches with eventlet in the desired release. */
  readonly isEventlet?: (scope: RenderContext<Spec>) => boolean;
  /** Set if the application reads the uWSGI option `start-time`. */
  readonly needsStartTime?: true;
  /** Set if the application is not thread-safe. Also set `workers.minimum`, so that it serves concurrent requests. */
  readonly isSingleThreaded?: true;
  readonly workers?: WorkerProfile;
  /** The CPU request of each Pod. Defaults to `50m`, and to `150m` with `availability: HA`. */
  readonly cpuRequests?: ApiCpuRequests;
}

interface ApiOptions<Spec> extends ApiServerOptions<Spec> {
  /** The name suffix of the Deployment and its Service. Defaults to `api`. */
  readonly workload?: string;
  /**
   * A PVC that the API mounts at `path`. With ReadWriteOnce, the API runs as a single Pod, which stops before its
   * replacement starts. While `isEnabled` returns false, the API runs without the PVC, and an existing PVC is kept.
   */
  readonly volume?: Omit<VolumeOptions<Spec>, 'component'> & {
    readonly path: string;
    readonly isEnabled: (spec: Spec) => boolean;
  };
}

interface DatabaseOptions<Spec> extends Pick<
  SchemaMigrationOptions<Spec>,
  'otherInputs' | 'baseNames' | 'upgradeBlocker' | 'hasRunLaterRelease'
> {
  /** The configuration section with the `connection` option. Defaults to `database`. */
  readonly section?: string;
  /** The command that creates or upgrades the schema, or the container options of a program that does. */
  readonly sync: ServiceCommand | ContainerOverrides<Spec>;
  /** The commands of a two-phase migration, for releases that drop tables or columns. */
  readonly phases?: Readonly<Record<MigrationPhase, ServiceCommand>>;
  /** Returns the program whose `upgrade check` runs before an upgrade. Defaults to `<name>-status`. */
  readonly statusCommand?: (scope: RenderContext<Spec>) => readonly string[];
  readonly rollback: RollbackSupport;
  /** Overrides container options of the migration Jobs. The housekeeping Job uses them too, except for `command`. */
  readonly container?: ContainerOverrides<Spec>;
}

/** A background process of the service, such as `cinder-scheduler`. Each one runs in its own Deployment. */
export interface WorkerOptions<Spec> extends WorkloadContainerOptions<Spec> {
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
   * environment variable `variable`. `container` adapts the container of one backend.
   */
  readonly backends?: {
    readonly list: (spec: Spec) => readonly string[];
    readonly variable: string;
    readonly container?: (backend: string) => ContainerOverrides<Spec>;
  };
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
  /** Set if the worker reads the cache. It then restarts when the cache's client certificate is renewed. */
  readonly usesCache?: true;
  /** Set if the command in `container` loads the runtime patches. By default, `sitecustomize.py` loads them. */
  readonly loadsPatches?: true;
  /**
   * The Service through which clients reach the worker. It has the name of the Deployment. The API's certificate then
   * covers it, and a terminating Pod waits for its connections.
   */
  readonly service?: ManagedResource<Spec>;
}

/** The declaration of an OpenStack service. */
export interface ServiceOptions<Spec> extends Pick<
  ReconcilePlan<Spec>,
  | 'dependencies'
  | 'allowFrom'
  | 'conditions'
  | 'problems'
  | 'status'
  | 'workflows'
  | 'capabilities'
  | 'predictCapabilities'
> {
  /**
   * The kind, such as `Placement`. The limit is 11 characters, because a control plane names each service resource
   * `<control plane>-<service>`.
   */
  readonly kind: string;
  /** The lowercase plural that names the CRD. Defaults to `defaultPlural(kind)`. Set it for an irregular plural. */
  readonly plural?: string;
  /** One sentence for `kubectl explain` and the docs. */
  readonly description: string;
  /** The name of the Kolla image, such as `placement-api`. */
  readonly image: string;
  /** The UID of the service user. Source: `kolla/common/users.py`. */
  readonly uid: number;
  /** The catalog entry. `roles` defaults to `['service']`. `path` is appended to the URL, such as `/v3`. */
  readonly catalog: Pick<CatalogEntry<Spec>, 'type' | 'alias' | 'otherApis' | 'domain'> & {
    readonly roles?: readonly string[];
    readonly path?: string;
  };
  readonly api: ApiOptions<Spec>;
  /** Further APIs that the catalog does not list, keyed by the name suffix of their Deployment and Service. */
  readonly internalApis?: Readonly<Record<string, ApiServerOptions<Spec>>>;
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
  readonly backendSections?: ServiceDescriptor['backendSections'];
  /** Additional files to mount in every container. */
  readonly mountedFiles?: MountedFiles<Spec>;
  /** A writable directory for every container, in addition to /tmp. */
  readonly stateDirectory?: string;
  /** Returns the container name of an API or a worker. Defaults to the service's name for an API, and to `worker`. */
  readonly containerName?: (id: string) => string;
  /** Returns the final environment of an API or a worker. */
  readonly env?: (
    scope: RenderContext<Spec>,
    id: string,
    own: ContainerOptions['env'],
  ) => NonNullable<ContainerOptions['env']>;
  /** The APIs and workers that restart when `spec.policyOverrides` changes. Defaults to all. */
  readonly policyReaders?: readonly string[];
  /** The background processes, keyed by the name suffix of their Deployment. */
  readonly workers?: Readonly<Record<string, WorkerOptions<Spec>>>;
  /**
   * Returns idempotent commands that purge deleted database rows. Setting this option adds `spec.housekeeping` and a
   * scheduled Job that runs the commands.
   */
  readonly housekeeping?: (
    retention: Retention,
    scope: RenderContext<Spec>,
  ) => readonly (ServiceCommand | PythonTask | HousekeepingTask)[];
  /**
   * A component whose workloads `steps` adds, such as nova-compute. `extraConfig` entries can name it. An old credential
   * stays valid until its Pods are replaced, so `steps` must put `credentialRotation.revokeJobs` after the workloads.
   */
  readonly agent?: {
    readonly component: string;
    readonly workloads: readonly ManagedResource<Spec>[];
    /** The agent's own credentials, which the `CredentialRotation` workflow rotates with the others. */
    readonly credentials: readonly RotatableCredential<Spec>[];
  };
  /** Returns the order of an upgrade. The standard one has a single group, with all APIs and workers. */
  readonly upgrade?: (standard: ServiceUpgradeOptions<Spec>) => ServiceUpgradeOptions<Spec>;
  /**
   * Service-specific options that `spec.extraConfig` must not set. Options of the shared OpenStack libraries are always
   * restricted.
   */
  readonly restrictedOptions: readonly RestrictedOptions[];
  /** The patches that the service's containers load, except those of all services. See `definePatches`. */
  readonly patches?: Readonly<Record<string, RuntimePatch>>;
  readonly controlPlane?: ControlPlaneIntegration;
  /** The requests with which the monitor tests the service. Without them, it checks only the catalog entry. */
  readonly checks?: ServiceChecks;
  /** Set if Horizon has a plugin for the service. */
  readonly dashboard?: DashboardPlugin;
  /** The values with which a backup tests its keys. */
  readonly encryptedValues?: ServiceDescriptor['encryptedValues'];
  /** Set if the service uses RabbitMQ. It adds the spec fields, the dependency and the dedicated RabbitMQ users. */
  readonly messaging?: BrokerAccess;
  /**
   * The default of the service's `control_exchange`, to which it publishes notifications. Defaults to the kind in
   * lowercase. Set it to false if the service sends none, which removes `spec.notifications`.
   */
  readonly notificationExchange?: string | false;
  /**
   * The external storage that the service can use, such as the result of `defineCephClient`. The standard steps then
   * include the Secrets with the keys and the Deployments that check the access. The workloads wait for these checks.
   * The service must define the spec fields, and add and mount the files of each client.
   */
  readonly storage?: readonly StorageClient<Spec>[];
  /** Set if the database describes objects outside of it, such as volumes. It adds the `-audit` Job. */
  readonly audit?: AuditOptions<Spec>;
  /** Additions to the CRD. `rules` validate the spec, and `extraConfigRules` validate each `extraConfig` entry. */
  readonly crd?: Pick<CrdDefinition<z.ZodObject>, 'rules' | 'columns'> & {
    readonly status?: z.ZodRawShape;
    /** The smallest valid spec. Set it if the service has required fields. */
    readonly minimalSpec?: {};
    readonly extraConfigRules?: readonly ExtraConfigRule[];
  };
  /** The service's own fields that must not change once its data exists. */
  readonly dataGuards?: readonly DataGuard<Spec>[];
  /** Additional Secrets. They exist before the configuration is rendered. */
  readonly secrets?: readonly ManagedResource<Spec>[];
  /** Returns additional files for the `-config` Secret. */
  readonly files?: (scope: RenderContext<Spec>) => FileTemplates;
  /** Returns the files of the `-node-config` Secret, which every node with an agent of the service can read. */
  readonly nodeFiles?: (scope: RenderContext<Spec>) => FileTemplates;
  /** Returns the reason why the configuration cannot be rendered yet, or undefined if it can. */
  readonly configBlocker?: (scope: RenderContext<Spec>) => UndeterminedState | undefined;
  /**
   * Runs after a user confirms a database restore. Returns an update to the operator's record of completed Jobs.
   * Defaults to `checkpointPatchForAcceptedData`.
   */
  readonly onDataAccepted?: (scope: RenderContext<Spec>) => CheckpointPatch | undefined;
  readonly stepDescriptions?: Partial<Record<StandardStepName, string>>;
  /** Returns all steps in order. Use it to insert steps between the standard ones, or to change them. */
  readonly steps?: (
    standard: Readonly<Record<StandardStepName, ReconcileStep<Spec>>>,
    context: ServiceContext<Spec>,
  ) => ReconcilePlan<Spec>['steps'];
}

/** A declaration as the builder reads it, without the types of the service's own spec fields. */
export type AnyServiceOptions = ServiceOptions<BaseServiceSpec>;
export type ServiceScope = RenderContext<BaseServiceSpec>;
