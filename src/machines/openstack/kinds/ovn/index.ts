/** OVN: the two databases with optional Raft clustering, ovn-northd, and the node agents. */

import * as z from 'zod';
import { Builtin } from '../../../../kube/object.ts';
import type { ManagedResource } from '../../../engine/managed-resource.ts';
import type { ReconcilePlan } from '../../../engine/kind.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import type { UndeterminedState } from '../../../resources/applied-resource.ts';
import { defineQuorumCluster, type QuorumCluster } from '../../../resources/clustering/membership.ts';
import { replicatedVolumes } from '../../../resources/clustering/replicated-volumes.ts';
import { raftMemberContainer, raftClusterResources } from './raft.ts';
import { northdLivenessCommand } from '../../nodes/ovn-liveness-probes.ts';
import { certificateWithDedicatedCA } from '../../tls/internal-certificate.ts';
import { singleReplicaVolume } from '../../../resources/data/volume.ts';
import { nodeAvailabilityCondition, countReadyNodes, toNodesStatus } from '../../nodes/node-availability.ts';
import { nodeAgentsStep } from '../../nodes/node-agent.ts';
import { ovnNodeAgentResources } from './node-agents.ts';
import { defineNodeRollout } from '../../nodes/rollout-workflow.ts';
import { listOvnCapabilities, predictOvnCapabilities } from './capabilities.ts';
import { defineGatewayRollout } from './gateway-rollout.ts';
import { gatewayConditions, listUnusableChassis, openVSwitchAgent } from './node-network.ts';
import { ovnNetworkValidationRules, ovnProtectedFields, ovnNetworkSpecSchema as spec } from './spec.ts';
import { addUpgradePathCheck } from './upgrade-path.ts';
import { inactivityProbeMs } from './tuning.ts';
import { ingressNetworkPolicy } from '../../../resources/network/network-policy.ts';
import { podDisruptionBudget } from '../../../resources/workloads/pdb.ts';
import { reloadsCertificatesEnv } from '../../../resources/pods/pod-certificates.ts';
import { infrequentReadiness, restrictedPodSpec, minimalResourceRequests } from '../../../resources/pods/pod-spec.ts';
import { serviceResource } from '../../../resources/network/service.ts';
import {
  rollbackStage,
  upgradeStage,
  defineUpgradeWorkflow,
  type WorkloadGroup,
} from '../../upgrade/upgrade-workflow.ts';
import { deploymentResource } from '../../../resources/workloads/workload.ts';
import { resourcePerName, singleOrClusteredResource } from '../../../resources/for-each.ts';
import { relatedServiceImage } from '../../pods/images.ts';
import { ovnCertificateMount, ovnTlsArgs } from '../../nodes/ovn-client.ts';
import { asset, shellCommand } from '../../../engine/asset.ts';
import { clusterableServer, type ServerContainer } from '../../clustering/clusterable-server.ts';
import { CertificateSecretID } from '../../tls/certificate-secrets.ts';
import { addImageCheck } from '../../../resources/workloads/image-check.ts';
import { openStackOperator } from '../../operator.ts';
import { nodesStatusField } from '../../nodes/nodes-status-field.ts';
import { defineKindWithOverrides } from '../../../resources/pods/override-check.ts';
import { urlHost, wildcardAddress } from '../../../resources/network/ip-family.ts';
import { optionalTextField } from '../../../resources/field-validation.ts';
import { listOvnProblems } from './node-problems.ts';
import { withDataGuards } from '../../../resources/data/data-guard.ts';

const startStandaloneScript = asset(import.meta.url, 'scripts/start_standalone_db.sh');
const northdReadinessScript = asset(import.meta.url, 'scripts/northd_readiness_probe.sh');

type Spec = z.output<typeof spec>;

const serviceUid = 42476;

/** Settings for the OVN northbound or southbound database. */
interface OvnDatabaseServer {
  /** The ID of the database's StatefulSet. */
  readonly id: 'nb-db' | 'sb-db';
  readonly port: number;
  readonly image: string;
  /** The path of the schema file in the image. */
  readonly schema: string;
  /** The prefix of the database's file names, such as `ovnnb`. */
  readonly filePrefix: string;
  /** The OVSDB database name, such as `OVN_Northbound`. */
  readonly name: string;
  readonly replicas: (spec: Spec) => number;
}

function isRaftCluster(cr: Spec): boolean {
  return cr.enableRaftClustering;
}

/** Declares the Raft cluster of a database. On scale-down, a member removes itself before its Pod is deleted. */
const raftCluster = (label: string, { id, replicas }: OvnDatabaseServer) =>
  defineQuorumCluster<Spec>({ id, replicas, label, isClustered: isRaftCluster, scaleDownMode: 'selfRemoval' });

const northboundDb: OvnDatabaseServer = {
  id: 'nb-db',
  port: 6641,
  image: 'ovn-nb-db-server',
  schema: '/usr/share/ovn/ovn-nb.ovsschema',
  filePrefix: 'ovnnb',
  name: 'OVN_Northbound',
  replicas: (cr) => cr.northboundDBReplicas,
};

const southboundDb: OvnDatabaseServer = {
  id: 'sb-db',
  port: 6642,
  image: 'ovn-sb-db-server',
  schema: '/usr/share/ovn/ovn-sb.ovsschema',
  filePrefix: 'ovnsb',
  name: 'OVN_Southbound',
  replicas: (cr) => cr.southboundDBReplicas,
};

const northboundCluster = raftCluster('NB', northboundDb);
const southboundCluster = raftCluster('SB', southboundDb);

const nodeResources = ovnNodeAgentResources<Spec>({
  baseImageName: northboundDb.image,
  southbound: (scope) => databaseAddresses(scope, southboundDb),
  blockedBy: (scope) => checkDatabaseAddresses(scope, southboundDb),
});

/**
 * The OVN workloads in OVN's rolling upgrade order: https://docs.ovn.org/en/latest/intro/install/ovn-upgrades.html. A
 * rollback uses the reverse order, so ovn-controller is always at least as new as ovn-northd.
 */
const workloadGroups: readonly WorkloadGroup[] = [
  { name: 'OVS', label: 'Open vSwitch Pods', workloads: ['ovs'] },
  { name: 'Controller', label: 'ovn-controller Pods', workloads: ['controller'] },
  { name: 'Databases', label: 'OVN databases', workloads: [northboundDb.id, southboundDb.id] },
  { name: 'Northd', label: 'ovn-northd Pods', workloads: ['northd'] },
];

const northdReadinessProbe = { exec: { command: shellCommand(northdReadinessScript) }, timeoutSeconds: 5 };

const ovnController = (): ManagedResource<Spec> => nodeResources.find(({ id }) => id === 'controller')!;

const openVSwitch = nodeResources.find(({ id }) => id === openVSwitchAgent.id)!;
const gatewayRollout = defineGatewayRollout(openVSwitch, ovnController());

const chassisAvailableCondition = nodeAvailabilityCondition<Spec>({
  type: 'ChassisAvailable',
  pluralNoun: 'OVN chassis',
  impact: 'Instance networking is unavailable',
  workload: ovnController,
  unusable: listUnusableChassis,
});

/** The certificate that the databases share with ovn-northd and Neutron. */
const certificate = certificateWithDedicatedCA<Spec>({ id: CertificateSecretID.transport, usage: 'peer' });

/** The certificate of the node agents. Only the southbound database trusts it (ADR 21). */
const chassisCertificate = certificateWithDedicatedCA<Spec>({
  id: CertificateSecretID.chassis,
  usage: 'peer',
  qualifier: 'Chassis',
});

const uncheckedSteps: ReconcilePlan<Spec, never>['steps'] = {
  Deployed: {
    actor: 'deploy',
    description: 'The OVN northbound and southbound databases accept connections, and ovn-northd is connected to both.',
    completeWhen: 'Pods ready',
    resources: [
      ingressNetworkPolicy<Spec>(),
      ...certificate.secrets,
      ...chassisCertificate.secrets,
      ...databaseResources(northboundDb, northboundCluster),
      ...databaseResources(southboundDb, southboundCluster),
      podDisruptionBudget<Spec>({ workloadId: 'northd', replicas: (cr) => cr.northdReplicas }),
      deploymentResource<Spec>({
        id: 'northd',
        replicas: (cr) => cr.northdReplicas,
        image: (scope) => relatedServiceImage(scope, northboundDb.image, 'ovn-northd'),
        blockedBy: (scope) =>
          checkDatabaseAddresses(scope, northboundDb) ?? checkDatabaseAddresses(scope, southboundDb),
        pod: (scope) =>
          restrictedPodSpec(scope, {
            name: 'northd',
            image: relatedServiceImage(scope, northboundDb.image, 'ovn-northd'),
            user: serviceUid,
            command: [
              'ovn-northd',
              '-vconsole:info',
              '--pidfile=/run/ovn/ovn-northd.pid',
              '--unixctl=/run/ovn/ovn-northd.ctl',
              `--ovnnb-db=${databaseAddresses(scope, northboundDb) ?? ''}`,
              `--ovnsb-db=${databaseAddresses(scope, southboundDb) ?? ''}`,
              ...ovnTlsArgs(),
            ],
            env: { OVS_RUNDIR: '/run/ovn', ...reloadsCertificatesEnv },
            mounts: [{ path: '/run/ovn', empty: true }, { path: '/tmp', empty: true }, ovnCertificateMount(scope)],
            startup: { ...northdReadinessProbe, periodSeconds: 1, failureThreshold: 600 },
            readiness: { ...northdReadinessProbe, ...infrequentReadiness },
            servesReadiness: true,
            liveness: {
              exec: { command: northdLivenessCommand('/run/ovn/ovn-northd.ctl') },
              periodSeconds: 30,
              failureThreshold: 3,
              timeoutSeconds: 10,
            },
            requests: minimalResourceRequests,
            scheduling: scope.cr.spec,
          }),
      }),
    ],
  },
  NodesReady: nodeAgentsStep(nodeResources),
};

const workloadIds = workloadGroups.flatMap(({ workloads }) => workloads);
const pathCheck = addUpgradePathCheck<Spec>(uncheckedSteps, workloadIds);
const steps = addImageCheck<Spec, never>(pathCheck.steps, workloadIds);

const upgrade = defineUpgradeWorkflow<Spec, never>(
  {
    description: "Replaces the OVN Pods in OVN's rolling upgrade order. A rollback uses the reverse order.",
    stages: workloadGroups.map(upgradeStage),
    findRejection: pathCheck.findRejection,
    rollbackStages: [
      ...workloadGroups.slice(2).toReversed(),
      {
        name: 'Agents',
        label: 'node agents',
        workloads: workloadGroups.slice(0, 2).flatMap(({ workloads }) => workloads),
      },
    ].map(rollbackStage),
    // Let Open vSwitch, and a database that is down, get their new image out of order. ovn-controller cannot become
    // ready without them, so waiting for it could block the upgrade or rollback forever.
    skipsWait: (id, { available }) =>
      id === 'ovs' || ((id === northboundDb.id || id === southboundDb.id) && available === false),
  },
  steps,
);

/**
 * The OVNNetwork kind, which deploys OVN. The northbound database holds the logical network configuration, and
 * ovn-northd translates it into the southbound database, which the nodes read.
 */
export const ovnNetwork = defineKindWithOverrides(
  {
    operator: openStackOperator,
    kind: 'OVNNetwork',
    plural: 'ovnnetworks',
    description:
      'OVNNetwork deploys OVN for Neutron: the northbound database, the southbound database and ovn-northd. It also runs ovn-controller and Open vSwitch on each node that you label with openstack.k8s.io/network=NAMESPACE.OVNNETWORK_NAME.',
    spec,
    status: z.object({
      northboundDBEndpoint: optionalTextField(
        255,
        'Connection string of the OVN northbound database. The string identifies the servers by DNS name.',
      ),
      southboundDBEndpoint: optionalTextField(
        255,
        'Connection string of the OVN southbound database. The string identifies the servers by DNS name.',
      ),
      northboundDBAddresses: optionalTextField(
        255,
        'Connection string of the OVN northbound database for clients that cannot resolve DNS names. The string identifies the servers by IP address.',
      ),
      southboundDBAddresses: optionalTextField(
        255,
        'Connection string of the OVN southbound database for clients that cannot resolve DNS names. The string identifies the servers by IP address.',
      ),
      dataID: optionalTextField(
        64,
        'Identifier of the data in the northbound database, derived from the UID of its PersistentVolumeClaim. The operator uses the identifier to detect that the database volume was replaced.',
      ),
      nodes: nodesStatusField,
    }),
    columns: [{ name: 'Northbound-DB', jsonPath: '.status.northboundDBEndpoint', priority: 1 }],
    rules: ovnNetworkValidationRules,
  },
  withDataGuards<Spec>([{ writers: ['nb-db', 'sb-db'], followers: ['northd'], fields: ovnProtectedFields }], {
    version: 1,
    // Allow Nova to reach the southbound database, because its fake-driver compute hosts register there as OVN chassis.
    allowFrom: {
      dependents: [northboundDb.port, southboundDb.port],
      otherKinds: { Nova: [southboundDb.port] },
      nodes: [southboundDb.port],
    },
    steps,
    capabilities: listOvnCapabilities,
    predictCapabilities: (scope) => predictOvnCapabilities(scope, scope.name, scope.cr.spec),
    problems: (scope) => listOvnProblems(scope, chassisAvailableCondition(scope)),
    conditions: (scope) => [chassisAvailableCondition(scope), ...gatewayConditions(scope)],
    workflows: [
      upgrade,
      certificate.caRollover,
      chassisCertificate.caRollover,
      northboundCluster.membership,
      southboundCluster.membership,
      defineNodeRollout([openVSwitch, ovnController()], [gatewayRollout]),
      gatewayRollout,
    ],
    status: (scope) => ({
      northboundDBEndpoint: `ssl:${managedResourceName(scope, northboundDb.id)}.${scope.namespace}.svc:${northboundDb.port}`,
      southboundDBEndpoint: `ssl:${managedResourceName(scope, southboundDb.id)}.${scope.namespace}.svc:${southboundDb.port}`,
      ...optionalField('northboundDBAddresses', databaseAddresses(scope, northboundDb)),
      ...optionalField('southboundDBAddresses', databaseAddresses(scope, southboundDb)),
      // `dataID` identifies the volume of the northbound database. When it changes, Neutron resynchronizes its networks
      // into that database.
      ...optionalField('dataID', scope.checkpoint.volumes[`${northboundDb.id}-data`]),
      nodes: toNodesStatus(countReadyNodes(scope, ovnController(), listUnusableChassis(scope))),
    }),
  }),
);

function optionalField(name: string, value: string | undefined): Record<string, string> {
  return value === undefined ? {} : { [name]: value };
}

function databaseResources(database: OvnDatabaseServer, statefulSet: QuorumCluster<Spec>): ManagedResource<Spec>[] {
  const { id, port } = database;
  const { workload, volumes } = clusterableServer<Spec, 'enableRaftClustering'>({
    statefulSet,
    flagField: 'enableRaftClustering',
    volumeId: `${id}-data`,
    storage: (cr) => cr.dbStorage,
    service: (scope) => managedResourceName(scope, id),
    image: (scope) => relatedServiceImage(scope, northboundDb.image, database.image),
    container: (scope) => databaseContainer(scope, database),
    asMember: (standalone, scope) => raftMemberContainer(standalone, scope, id),
  });
  return [
    // A Raft member listens on the address that its name has in /etc/hosts, and prefers IPv4. Its peers need that address.
    serviceResource<Spec>({
      id: `${id}-service`,
      suffix: id,
      workloadId: id,
      ports: { ovsdb: port },
      headless: true,
      includesIPv4: true,
    }),
    memberServices(database),
    workload,
    singleOrClusteredResource(
      singleReplicaVolume<Spec>(volumes),
      replicatedVolumes<Spec>({ ...volumes, isRebuildable: true }),
      isRaftCluster,
    ),
    ...raftClusterResources(statefulSet),
  ];
}

function databaseContainer(scope: RenderContext<Spec>, database: OvnDatabaseServer): ServerContainer {
  const { name, filePrefix, schema, port } = database;
  // Query the client port, because a probe on the local Unix socket would not prove that clients can connect.
  const listDatabases = ['ovsdb-client', '--timeout=3', ...ovnTlsArgs(), 'list-dbs', `ssl:127.0.0.1:${port}`];
  const chassisCA = {
    path: '/etc/ovn-chassis/ca.crt',
    secret: managedResourceName(scope, CertificateSecretID.chassis),
    file: 'ca.crt',
  };
  const printVersion = ['ovs-appctl', '-t', `/run/ovn/${filePrefix}_db.ctl`, 'version'];
  return {
    name: 'ovsdb',
    user: serviceUid,
    command: shellCommand(startStandaloneScript),
    env: {
      OVS_RUNDIR: '/run/ovn',
      DB_NAME: name,
      DB_FILE_PREFIX: filePrefix,
      DB_SCHEMA: schema,
      DB_PORT: `${port}`,
      DB_LISTEN_HOST: urlHost(wildcardAddress(scope)),
      ...(database === southboundDb && { CHASSIS_CA_FILE: chassisCA.path }),
      PROBE_INTERVAL_MS: inactivityProbeMs(scope.cr.spec),
    },
    ports: { ovsdb: port },
    // All OVN programs detect a changed certificate, and use it for their next connection.
    tlsListeners: [{ port, directory: ovnCertificateMount(scope).path }],
    mounts: [
      { path: '/var/lib/openvswitch', volume: 'data' },
      { path: '/run/ovn', empty: true },
      { path: '/tmp', empty: true },
      ovnCertificateMount(scope),
      ...(database === southboundDb ? [chassisCA] : []),
    ],
    startup: { exec: { command: listDatabases }, timeoutSeconds: 5, periodSeconds: 1, failureThreshold: 300 },
    readiness: { exec: { command: listDatabases }, timeoutSeconds: 5, ...infrequentReadiness },
    servesReadiness: true,
    liveness: { exec: { command: printVersion }, periodSeconds: 30, failureThreshold: 3, timeoutSeconds: 10 },
    requests: minimalResourceRequests,
  };
}

/**
 * Returns one Service per database member, so that each member has a stable IP address. Neutron uses the Open vSwitch
 * Python library, which does not resolve DNS names.
 */
function memberServices({ id, port, replicas }: OvnDatabaseServer): ManagedResource<Spec> {
  const common = { workloadId: id, ports: { ovsdb: port }, publishNotReadyAddresses: true } as const;
  const single = serviceResource<Spec>({ ...common, id: `${id}-member`, suffix: `${id}-0` });
  const perMember = resourcePerName<Spec>({
    id: `${id}-member`,
    // Create at least three per-member Services, even for a smaller cluster. The clients' address list then stays the
    // same when the cluster scales between one and three members.
    names: (cr) => [...Array(Math.max(replicas(cr), 3)).keys()].map(String),
    resourceFor: (childId, name) =>
      serviceResource({ ...common, id: childId, suffix: `${id}-${name}`, podIndex: name }),
  });
  return singleOrClusteredResource(single, perMember, isRaftCluster);
}

/**
 * Returns the connection string of a database, such as `ssl:10.96.0.7:6641`. For a cluster, commas separate the member
 * addresses.
 *
 * Returns undefined until every member Service has a cluster IP and belongs to this OVNNetwork. Services of a deleted
 * OVNNetwork with the same name do not count.
 */
function databaseAddresses(scope: RenderContext<Spec>, { id, port, replicas }: OvnDatabaseServer): string | undefined {
  const { spec } = scope.cr;
  const count = isRaftCluster(spec) ? Math.max(replicas(spec), 3) : 1;
  const addresses = Array.from({ length: count }, (_, ordinal) => {
    const name = managedResourceName(scope, `${id}-${ordinal}`);
    const live = scope.lookup.get(Builtin.Service, { namespace: scope.namespace, name });
    const isOwnedService = live?.metadata.ownerReferences?.some(({ uid }) => uid === scope.cr.metadata.uid);
    const ip = live?.spec?.clusterIP;
    if (isOwnedService !== true || ip === undefined || ip === '') return undefined;
    return `ssl:${urlHost(ip)}:${port}`;
  });
  return addresses.includes(undefined) ? undefined : addresses.join(',');
}

function checkDatabaseAddresses(
  scope: RenderContext<Spec>,
  database: OvnDatabaseServer,
): UndeterminedState | undefined {
  if (databaseAddresses(scope, database) !== undefined) return undefined;
  const serviceRef = { kind: 'Service', name: managedResourceName(scope, `${database.id}-0`) };
  return {
    unknown: {
      reason: 'NoAddress',
      message: `Service/${serviceRef.name} has no cluster IP yet`,
      involvedObject: serviceRef,
    },
  };
}
