/** Nova, the Compute service: its control plane, cells, compute nodes, consoles and upgrades. */

import { asset } from '../../../engine/asset.ts';
import { tlsPort } from '../../../engine/ingress-rules.ts';
import { jobOutputPatterns } from '../../job-outputs.ts';
import { type ManagedResource, unneeded } from '../../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { apiService } from '../../clients/api.ts';
import { cacheClientMounts } from '../../clients/cache.ts';
import { configSourceDigest } from '../../config/config-secret.ts';
import { databaseJobMutex, verifyDatabaseDataID } from '../../database/database.ts';
import { defineServiceKind, type ServiceSpec } from '../../service/define-service-kind.ts';
import { castellanRestrictedOptions } from '../../config/forbidden-options.ts';
import { relatedServiceImage } from '../../pods/images.ts';
import { messagingProbePorts } from '../../clients/messaging.ts';
import {
  countReadyNodes,
  findNodesWithoutAgent,
  findNodesWithoutPod,
  nodeAvailabilityCondition,
  toNodesStatus,
} from '../../nodes/node-availability.ts';
import { listLabeledNodes } from '../../nodes/node-agent.ts';
import { getNodeGroup, listGroupsOfNode } from '../../nodes/node-groups.ts';
import { findMisconfiguredNodes } from '../../nodes/node-network-diagnosis.ts';
import { policyMounts, withPolicyDigest } from '../../service/policy.ts';
import { desiredRelease } from '../../upgrade/releases.ts';
import {
  configFileMounts,
  kollaVenvBinary,
  tcpConnectedProbes,
  withRelaxedPythonGc,
} from '../../pods/service-container.ts';
import { uwsgiContainerOptions } from '../../service/uwsgi.ts';
import { sitePatches } from '../../patches/load.ts';
import { drainTimeoutSeconds } from '../../../resources/pods/connection-draining.ts';
import { wrapWithInstances } from '../../../resources/for-each.ts';
import { jobResource } from '../../../resources/jobs/job.ts';
import { optionalResource, optionalWorkload } from '../../../resources/optional-resource.ts';
import { podDisruptionBudget } from '../../../resources/workloads/pdb.ts';
import { restrictedPodSpec, type ContainerMount, type ContainerOptions } from '../../../resources/pods/pod-spec.ts';
import { listComponentPods } from '../../../resources/pods/pods.ts';
import { serviceResource } from '../../../resources/network/service.ts';
import { nodeUserCredential } from '../../credentials/node-user.ts';
import { statefulSetResource } from '../../../resources/workloads/stateful-set.ts';
import { perReplicaVolumes } from '../../../resources/data/volume.ts';
import { deploymentResource } from '../../../resources/workloads/workload.ts';
import { findUnfinishedRollout } from '../../../resources/workloads/outdated.ts';
import { novaAudit } from './audit.ts';
import { listNovaCapabilities, predictNovaCapabilities } from './capabilities.ts';
import { withCellCheck } from './cell-check.ts';
import { allNodes } from './drain-tools.ts';
import { novaBrokerAccess } from './broker-access.ts';
import { computeNodeDaemonSet, computePolicyMounts, withComputePolicyDigest } from './compute-node.ts';
import {
  cell0DatabaseName,
  novaApiPorts,
  novaConfigKey,
  novaConfigPath,
  novaDatabaseNames,
  novaUwsgiFileName,
  renderNovaConfigFiles,
  renderNovaNodeFiles,
} from './config.ts';
import {
  consoleCertificate,
  consoleProxyContainer,
  consoleProxyService,
  hasConsoleProxy,
  noVncProxyPort,
} from './consoles.ts';
import { southboundAddressBlocker, withFakeChassisSidecar } from './fake-chassis.ts';
import { computeLauncher } from './compute-launcher.ts';
import { computeHostJobs, listRegisteredHosts, novaApiClientContainer } from './host-jobs.ts';
import { novaHousekeepingTasks } from './housekeeping.ts';
import { defineNodeRollout } from '../../nodes/rollout-workflow.ts';
import { libvirtDaemonSet } from './libvirt.ts';
import { shutdownEnv } from './shutdown.ts';
import { nodeMaintenance, nodeMaintenanceResources } from './maintenance.ts';
import { libvirtId, migrationCARollovers, migrationSecrets } from './migration-credentials.ts';
import { findComputesWithoutNetwork } from './network-label.ts';
import { availabilityZonesJob } from './node-groups.ts';
import { novaControlComponents } from './option-readers.ts';
import { novaRestrictedOptions } from './restricted-options.ts';
import { novaFields, novaStatusFields, novaValidationRules } from './spec.ts';
import { directSnapshotsConditions } from './snapshots.ts';
import { instanceUserStatus, instanceUserStatusFields } from '../../ceph/instance-users.ts';
import { libvirtSecrets } from './libvirt-secrets.ts';
import { novaCeph, novaUid } from './storage.ts';
import {
  checkPreviousUpgradeFinished,
  computeVersionCheckJob,
  hasRunLaterRelease,
  novaUpgradeCheckScript,
  novaUpgradeOrder,
  onlineDataMigrationResources,
  rpcPinEnv,
  withReleaseRecorded,
} from './upgrade.ts';
import { vendorDataConfig } from './vendor-data.ts';
import { dependencyServers } from '../../clients/server-addresses.ts';
import { replicasOfComponent } from '../../service/component-replicas.ts';
import { withRestartByRestore } from '../../restore-state.ts';
import { computeNodeId, listMemberHosts, listNodesWithComputePod, listReadyComputeHosts } from './compute-hosts.ts';

type Spec = ServiceSpec<typeof novaFields>;

/** Maps each Nova control service (every service except nova-compute) to the name of its image. */
const controlServiceImages = {
  conductor: 'nova-conductor',
  scheduler: 'nova-scheduler',
  api: 'nova-api',
  metadata: 'nova-api',
  novncproxy: 'nova-novncproxy',
} as const;

/** The releases whose WSGI modules apply eventlet's patches by default. Source: `nova/api/openstack/__init__.py`. */
const eventletReleases = ['2025.1', '2025.2'];

const novaImage = (scope: RenderContext<Spec>, name: string): string => relatedServiceImage(scope, 'nova-api', name);
const image = (scope: RenderContext<Spec>): string => novaImage(scope, 'nova-api');

const cellSetupJob: ManagedResource<Spec> = jobResource<Spec>({
  id: 'cell-setup',
  mutex: databaseJobMutex,
  inputs: (scope) => {
    const database = verifyDatabaseDataID(scope);
    return typeof database === 'string' ? { database, cell: scope.cr.spec.cellName } : database;
  },
  output: {
    missingMessage: 'the cell-setup Job did not report the UUID of the Nova cell',
    pattern: jobOutputPatterns.uuid,
  },
  container: (scope) => ({
    ...novaManageContainer(scope, 'cell-setup', 'create_cell.py', { CELL: scope.cr.spec.cellName }),
    command: withCellCheck(scope, [
      kollaVenvBinary('python3'),
      '/etc/nova/create_cell.py',
      '--config-file',
      novaConfigPath,
    ]),
  }),
});

const fakeComputeStatefulSet = statefulSetResource<Spec>({
  id: 'compute',
  service: (scope) => managedResourceName(scope, 'compute'),
  replicas: fakeComputeReplicas,
  image: (scope) => novaImage(scope, 'nova-compute'),
  storage: () => ({ size: '1Gi' }),
  isAuxiliary: true,
  config: (scope, pod) => withComputePolicyDigest(scope, configSourceDigest(scope, renderNovaConfigFiles, pod)),
  pod: (scope) => {
    const baseContainer = { image: novaImage(scope, 'nova-compute'), user: novaUid };
    const mounts = [
      ...configFileMounts(scope, {
        [novaConfigPath]: 'nova-compute.conf',
        [computeLauncher.path]: computeLauncher.key,
      }),
      // nova-compute stores its node UUID in this directory, and that UUID must never change.
      { path: '/var/lib/nova', volume: 'data' },
      ...computePolicyMounts(scope),
    ];
    // The fake driver resizes or migrates an instance within a few seconds.
    const env = { ...computeLauncher.env, ...shutdownEnv(scope, 5) };
    const server = rpcServerContainer(scope, 'compute', mounts, env);
    const pod = restrictedPodSpec(scope, {
      ...baseContainer,
      ...server,
      name: 'compute',
      servers: dependencyServers(scope, 'messaging'),
      command: [...computeLauncher.command, ...server.command],
      startup: { ...server.startup, exec: { command: computeLauncher.check } },
      scheduling: scope.cr.spec,
    });
    return withFakeChassisSidecar(scope, pod, baseContainer);
  },
});
const fakeComputes = withRestartByRestore(fakeComputeStatefulSet);

const libvirtComputes: ManagedResource<Spec> = computeNodeDaemonSet<Spec>({
  files: renderNovaNodeFiles,
  ports: messagingProbePorts,
});

/** The compute workload that `spec.virtType` selects: either the fake-driver Pods or the libvirt DaemonSet. */
const activeComputes: ManagedResource<Spec> = {
  ...fakeComputes,
  observe: (scope) => (usesFakeDriver(scope) ? fakeComputes : libvirtComputes).observe(scope),
};

const computeWorkloads = [
  optionalResource(fakeComputes, (scope) => skipForOtherDriver(scope, true)),
  wrapWithInstances(libvirtComputes, (daemonSet) =>
    optionalResource(daemonSet, (scope) => skipForOtherDriver(scope, false)),
  ),
];

const libvirt = optionalResource(libvirtDaemonSet<Spec>(), (scope) => skipForOtherDriver(scope, false));
const nodeRollout = defineNodeRollout([libvirt, libvirtComputes]);

const rpcServers = [rpcServerDeployment('conductor'), rpcServerDeployment('scheduler')];

const frontends = [
  apiDeployment('api', novaApiPorts.api),
  apiDeployment('metadata', novaApiPorts.metadata),
  optionalWorkload(
    controlServiceDeployment('novncproxy', (scope) => {
      const proxy = consoleProxyContainer(scope, novaConfigPath);
      return { ...proxy, mounts: [...serviceMounts(scope, 'novncproxy'), ...proxy.mounts] };
    }),
    hasConsoleProxy,
  ),
];

const controlServiceWorkloads = [...rpcServers, ...frontends].map(withReleaseRecorded);

const upgradeOptions = {
  computes: activeComputes,
  container: (scope: RenderContext<Spec>) => ({ image: image(scope), user: novaUid, mounts: serviceMounts(scope) }),
};

/** The Nova kind. Nova is the OpenStack Compute service, which schedules instances and runs them on compute nodes. */
export const nova = defineServiceKind({
  kind: 'Nova',
  description: 'Nova deploys the OpenStack Compute service, which schedules and runs instances on compute nodes.',
  image: 'nova-api',
  uid: novaUid,
  catalog: { type: 'compute', roles: ['admin', 'service'], path: '/v2.1' },
  fields: novaFields,
  crd: {
    status: { ...novaStatusFields, ...instanceUserStatusFields },
    columns: [{ name: 'Compute-Nodes', jsonPath: '.status.computes' }],
    rules: novaValidationRules,
  },
  dependencies: {
    placement: { kind: 'Placement', ref: (cr) => cr.placementRef },
    images: { kind: 'Glance', ref: (cr) => cr.glanceRef },
    network: { kind: 'Neutron', ref: (cr) => cr.neutronRef },
    volumes: { kind: 'Cinder', ref: (cr) => cr.cinderRef },
  },
  allowFrom: {
    publicPorts: [novaApiPorts.api, tlsPort(novaApiPorts.api), noVncProxyPort],
    nodes: [novaApiPorts.metadata, tlsPort(novaApiPorts.metadata)],
  },
  messaging: novaBrokerAccess,
  storage: [novaCeph],
  audit: novaAudit,
  api: { port: novaApiPorts.api, otherServices: ['metadata', 'novncproxy'] },
  secrets: [...consoleCertificate.secrets, ...migrationSecrets, libvirtSecrets],
  workflows: [consoleCertificate.caRollover, ...migrationCARollovers, nodeMaintenance, nodeRollout],
  files: renderNovaConfigFiles,
  nodeFiles: renderNovaNodeFiles,
  configFileNames: ['nova.conf'],
  components: [...novaControlComponents, 'compute'],
  scalableComponents: novaControlComponents.filter((id) => id !== 'api'),
  configBlocker: (scope) => (usesFakeDriver(scope) ? southboundAddressBlocker(scope) : undefined),
  checks: {
    script: asset(import.meta.url, 'scripts/nova_checks.py'),
    adminPaths: ['/v2.1/os-services', '/v2.1/servers'],
  },
  restrictedOptions: [novaRestrictedOptions, castellanRestrictedOptions],
  migration: {
    rollback: 'until-first-pod',
    image,
    baseNames: novaDatabaseNames,
    statusCommand: (scope) =>
      withCellCheck(scope, [
        kollaVenvBinary('python3'),
        '-c',
        novaUpgradeCheckScript,
        kollaVenvBinary('nova-status'),
        '--config-file',
        novaConfigPath,
      ]),
    upgradeBlocker: checkPreviousUpgradeFinished,
    hasRunLaterRelease,
    container: (scope) =>
      novaManageContainer(scope, 'db-sync', 'migrate_schemas.sh', { CELL0_DATABASE: cell0DatabaseName(scope) }),
    rollbackGuardImages: (scope) =>
      Object.fromEntries(Object.entries(controlServiceImages).map(([id, name]) => [id, novaImage(scope, name)])),
  },
  housekeeping: { tasks: novaHousekeepingTasks, container: upgradeOptions.container },
  upgrade: novaUpgradeOrder(
    {
      rpcServers: rpcServers.map(({ id }) => id),
      frontends: frontends.map(({ id }) => id),
      computes: [libvirt, ...computeWorkloads].map(({ id }) => id),
    },
    image,
    isDeployed,
  ),
  credentials: [nodeUserCredential],
  credentialUsers: [...controlServiceWorkloads, ...computeWorkloads],
  workloads: ({ credentialRotation }) => [
    apiService<Spec>('api', novaApiPorts.api),
    apiService<Spec>('metadata', novaApiPorts.metadata),
    consoleProxyService,
    ...Object.keys(controlServiceImages).map((of) =>
      podDisruptionBudget<Spec>({
        workloadId: of,
        replicas: (cr) => (isDeployed(cr, of) ? replicasOfComponent(cr, of) : 0),
      }),
    ),
    ...credentialRotation.grantJobs,
    ...controlServiceWorkloads,
  ],
  stepDescriptions: { Deployed: 'The Nova APIs, the scheduler and the conductor are running and ready.' },
  steps: ({ Deployed, Bootstrapped, ...earlierSteps }, { url, credentialRotation }) => ({
    ...earlierSteps,
    // Put the node maintenance resources into the first step, which does not wait for MariaDB or RabbitMQ. A drain can
    // evict one of their Pods, which keeps them not Ready until the drain ends. In a later step, the instances would
    // not be migrated, and the drain would never end.
    SecretsReady: {
      ...earlierSteps.SecretsReady,
      resources: [
        ...earlierSteps.SecretsReady.resources,
        ...nodeMaintenanceResources<Spec>({
          user: novaUid,
          container: (scope, name, env) =>
            novaApiClientContainer(scope, { buildContainer: novaManageContainer, apiUrl: url }, name, env),
        }),
      ],
    },
    CellReady: {
      description:
        'The Nova cell (a group of compute hosts that share a database and a message queue) is registered in the Nova API database.',
      completeWhen: 'cell-setup Job succeeded',
      dependsOn: ['database'],
      resources: [cellSetupJob],
    },
    Deployed,
    Bootstrapped,
    ComputesReady: {
      description: 'All compute hosts are mapped to the Nova cell, and the online data migrations have completed.',
      completeWhen: 'compute hosts ready',
      dependsOn: ['database', 'identity', 'messaging', 'placement'],
      resources: [
        ...onlineDataMigrationResources<Spec>(upgradeOptions),
        serviceResource<Spec>({
          id: 'compute-service',
          suffix: 'compute',
          workloadId: 'compute',
          ports: { none: 8888 },
          headless: true,
        }),
        libvirt,
        ...computeWorkloads,
        perReplicaVolumes<Spec>({
          id: 'compute-data',
          component: 'compute',
          statefulSetName: (scope) => managedResourceName(scope, 'compute'),
          replicas: fakeComputeReplicas,
          storage: () => ({ size: '1Gi' }),
        }),
        ...hostJobs(url),
        computeVersionCheckJob<Spec>(upgradeOptions),
        ...credentialRotation.revokeJobs,
      ],
    },
  }),
  capabilities: (scope) => listNovaCapabilities(scope, listUnusableComputes(scope)),
  predictCapabilities: (scope) => predictNovaCapabilities(scope, scope.name, scope.cr.spec),
  conditions: (scope) => [computesAvailableCondition(scope), ...directSnapshotsConditions(scope)],
  status: (scope) => ({
    ...computeStatus(scope),
    ...instanceUserStatus(scope),
    ...(scope.checkpoint.jobOutputs['cell-setup'] === undefined
      ? {}
      : { cellUUID: scope.checkpoint.jobOutputs['cell-setup'] }),
  }),
  controlPlane: {
    isRequired: true,
    // The catalog types of the services that Nova calls. Neutron and Cinder are omitted, because Nova uses fixed
    // URLs for them instead of the catalog.
    calls: ['placement', 'image', 'key-manager'],
  },
});

const computesAvailableCondition = nodeAvailabilityCondition<Spec>({
  type: 'ComputesAvailable',
  pluralNoun: 'compute hosts',
  impact: 'Instances cannot be started',
  workload: (scope) => (usesFakeDriver(scope) ? fakeComputes : libvirtComputes),
  unusable: listUnusableComputes,
});

function listUnusableComputes(scope: RenderContext<Spec>) {
  return [
    findComputesWithoutNetwork(scope),
    findMisconfiguredNodes(scope, computeNodeId),
    findNodesWithoutAgent(scope, listComponentPods(scope, computeNodeId), { id: libvirtId, displayName: 'libvirt' }),
    findNodesWithoutPod(scope, listNodesNeedingCompute(scope), { id: computeNodeId, displayName: 'nova-compute' }),
  ].filter((problem) => problem !== undefined);
}

/** Returns the labeled Nodes, except those that are in a group without nova-compute and that Nova does not list. */
function listNodesNeedingCompute(scope: RenderContext<Spec>) {
  if (usesFakeDriver(scope)) return [];
  const { spec } = scope.cr;
  const registered = new Set(listRegisteredHosts(scope));
  return listLabeledNodes(scope, 'compute').filter(
    ({ metadata: { name, labels } }) =>
      registered.has(name) ||
      listGroupsOfNode(spec, labels).some((group) => getNodeGroup(spec, group).enabled !== false),
  );
}

/** Returns the Jobs that map hosts to the cell, deregister them, and put them into availability zones. */
function hostJobs(apiUrl: (scope: RenderContext<Spec>) => string): ManagedResource<Spec>[] {
  const shared = { isComplete: areComputesSettled, apiUrl };
  const [discovery, deregistration] = computeHostJobs<Spec>({
    ...shared,
    computes: activeComputes,
    desiredHosts: desiredComputeHosts,
    presentHosts: presentComputeHosts,
    buildContainer: novaManageContainer,
  });
  const container = (scope: RenderContext<Spec>) => ({ image: image(scope), user: novaUid });
  return [discovery, deregistration, availabilityZonesJob<Spec>({ ...shared, after: discovery, container })];
}

function computeStatus(scope: RenderContext<Spec>) {
  const count = countReadyNodes(
    scope,
    usesFakeDriver(scope) ? fakeComputes : libvirtComputes,
    listUnusableComputes(scope),
  );
  return {
    computes: `${count.ready}/${count.total}`,
    ...(usesFakeDriver(scope) ? {} : { nodes: toNodesStatus(count) }),
  };
}

/** Returns true if the spec needs the Deployment `id`. Only the noVNC proxy is optional. */
function isDeployed(spec: Spec, id: string): boolean {
  return id !== 'novncproxy' || hasConsoleProxy(spec);
}

function fakeComputeReplicas(cr: Spec): number {
  return cr.virtType === 'fake' ? (cr.computeReplicas ?? 1) : 0;
}

function usesFakeDriver(scope: RenderContext<Spec>): boolean {
  return scope.cr.spec.virtType === 'fake';
}

function skipForOtherDriver(scope: RenderContext<Spec>, requiresFakeDriver: boolean) {
  if (usesFakeDriver(scope) === requiresFakeDriver) return undefined;
  return {
    ...unneeded,
    message: requiresFakeDriver
      ? 'Simulated compute hosts are not needed, because spec.virtType selects a real hypervisor'
      : "The DaemonSets for real hypervisor nodes are not needed, because spec.virtType is 'fake' (simulated compute hosts)",
  };
}

/** Returns the Nova host names of the compute services that must be mapped to the cell. */
function desiredComputeHosts(scope: RenderContext<Spec>): readonly string[] {
  if (!usesFakeDriver(scope)) return listReadyComputeHosts(scope);
  return Array.from(
    { length: fakeComputeReplicas(scope.cr.spec) },
    (_, ordinal) => `${managedResourceName(scope, 'compute')}-${ordinal}`,
  );
}

function presentComputeHosts(scope: RenderContext<Spec>): string[] {
  if (!usesFakeDriver(scope)) return listMemberHosts(scope);
  return [...desiredComputeHosts(scope), ...listComponentPods(scope, 'compute').map(({ metadata }) => metadata.name)];
}

function areComputesSettled(scope: RenderContext<Spec>): boolean {
  const { health, reason, action, isTolerated } = activeComputes.observe(scope);
  if (isTolerated !== true && (health !== 'ready' || reason !== 'Available')) return false;
  if (usesFakeDriver(scope)) return true;
  if (scope.lookup.isLoading?.(allNodes) === true) return false;
  // Count the Pods too, because the Pod cache can lag behind the status of the DaemonSets.
  const { ready, total, unreachable = [] } = countReadyNodes(scope, libvirtComputes);
  if (isTolerated === true)
    return (
      findUnfinishedRollout(scope, [libvirtComputes]) === undefined && listNodesWithComputePod(scope).length === total
    );
  return action === undefined && ready + unreachable.length === total;
}

/**
 * Returns the mounts of the Deployment `id`, or of a Job if `id` is omitted. Only the compute API gets the policy file,
 * because the other Deployments do not evaluate policy.
 */
function serviceMounts(scope: RenderContext<Spec>, id?: keyof typeof controlServiceImages): ContainerMount[] {
  return [
    ...configFileMounts(scope, {
      [novaConfigPath]: novaConfigKey(scope.cr.spec, id),
      ...(id === 'metadata' && vendorDataConfig(scope.cr.spec).keysByPath),
    }),
    // The console proxy uses no cache, and a restart for a renewed certificate would close its sessions.
    ...(id === 'novncproxy' ? [] : cacheClientMounts(scope)),
    { path: '/var/lib/nova', empty: true },
    ...(id === 'api' ? policyMounts(scope, novaConfigPath) : []),
  ];
}

/** Returns the container of a Job that runs a `nova-manage` wrapper script from the config Secret. */
function novaManageContainer(
  scope: RenderContext<Spec>,
  name: string,
  script: string,
  env: Record<string, string> = {},
): ContainerOptions {
  const mountScript = (file: string) => ({
    path: `/etc/nova/${file}`,
    secret: managedResourceName(scope, 'config'),
    file,
  });
  return {
    name,
    image: image(scope),
    user: novaUid,
    command: withCellCheck(scope, ['sh', `/etc/nova/${script}`]),
    env,
    // Raise the CPU request, which determines the Job's CPU share on a busy node. These Jobs are the longest wait when
    // a new cloud is deployed.
    requests: { cpu: '200m' },
    mounts: [...serviceMounts(scope), ...[script, 'manage_batch.py'].map(mountScript)],
  };
}

function controlServiceDeployment(
  id: keyof typeof controlServiceImages,
  buildContainer: (scope: RenderContext<Spec>) => Omit<ContainerOptions, 'name' | 'image' | 'user'>,
): ManagedResource<Spec> {
  return deploymentResource<Spec>({
    id,
    drainSeconds: drainTimeoutSeconds.requests,
    replicas: (cr) => replicasOfComponent(cr, id),
    image: (scope) => novaImage(scope, controlServiceImages[id]),
    ...(id === 'novncproxy' ? { isAuxiliary: true } : {}),
    config: (scope, pod) => {
      const digest = configSourceDigest(scope, renderNovaConfigFiles, pod);
      return id === 'api' ? withPolicyDigest(scope, digest) : digest;
    },
    pod: (scope) => {
      const container = buildContainer(scope);
      return restrictedPodSpec(scope, {
        name: id,
        image: novaImage(scope, controlServiceImages[id]),
        user: novaUid,
        scheduling: scope.cr.spec,
        ...container,
        command: withRelaxedPythonGc(container.command),
        // Use a fixed host name. With the name of the Pod, each replaced Pod would leave a service record.
        env: { OS_DEFAULT__HOST: managedResourceName(scope, id), ...container.env, ...rpcPinEnv(scope) },
      });
    },
  });
}

/**
 * Returns the container settings of a Nova service that receives RPC calls: the conductor, the scheduler or a compute
 * service.
 */
function rpcServerContainer(
  scope: RenderContext<Spec>,
  id: string,
  serviceVolumeMounts: readonly ContainerMount[],
  extraEnv: ContainerOptions['env'] = {},
) {
  const patches = sitePatches(scope, 'nova');
  return {
    command: [kollaVenvBinary(`nova-${id}`), '--config-file', novaConfigPath],
    env: { ...extraEnv, ...patches.env },
    ...tcpConnectedProbes(...messagingProbePorts(scope)),
    mounts: [...serviceVolumeMounts, ...patches.mounts],
  };
}

function rpcServerDeployment(id: 'conductor' | 'scheduler'): ManagedResource<Spec> {
  return controlServiceDeployment(id, (scope) => {
    const env = shutdownEnv(scope, 0);
    return { ...rpcServerContainer(scope, id, serviceMounts(scope, id), env), requests: { memory: '256Mi' } };
  });
}

function apiDeployment(id: 'api' | 'metadata', port: number): ManagedResource<Spec> {
  const buildContainer = (scope: RenderContext<Spec>) => {
    const server = uwsgiContainerOptions(scope, {
      component: id,
      container: id,
      directory: '/etc/nova',
      port,
      healthPaths: { startupPath: '/' },
      ini: novaUwsgiFileName(id),
      isEventlet: eventletReleases.includes(desiredRelease(scope)),
    });
    // Remove the CPU request from the metadata API. Only the compute API needs the larger request of a highly available
    // control plane.
    const { cpu: _, ...withoutCpu } = server.requests ?? {};
    return {
      ...server,
      ...(id === 'api' ? {} : { requests: withoutCpu, env: vendorDataConfig(scope.cr.spec).env }),
      mounts: [...serviceMounts(scope, id), ...server.mounts],
    };
  };
  return controlServiceDeployment(id, buildContainer);
}
