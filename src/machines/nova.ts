import type { z } from 'zod';
import { answerForms } from './engine/answers.ts';
import type { Child, Files } from './engine/child.ts';
import { defineKind } from './engine/kind.ts';
import { tlsPort } from './engine/reached.ts';
import { childName, type Scope } from './engine/scope.ts';
import { applicationCredential } from './parts/access/application-credential.ts';
import { brokerUser, brokerUserRemoval } from './parts/access/broker-user.ts';
import { granted, revoked, secretFor, type Credential } from './parts/access/credential.ts';
import { consoleProxy, consoleSecrets, consoleService, vncPort } from './parts/openstack/consoles.ts';
import { novaRules, novaSpec as spec, novaStatus } from './parts/openstack/nova-spec.ts';
import { acceptedData, onDatabase, trustedIdentity } from './parts/data/database.ts';
import { upgradeCheckScript } from './parts/openstack/cell-scripts.ts';
import { databaseSecrets } from './parts/data/secret.ts';
import { configFiles, sourceOf } from './parts/data/config.ts';
import { volumesOf } from './parts/data/volume.ts';
import { countOf, counted, nodesStatusOf } from './parts/nodes/counted.ts';
import { computesWithoutNetwork } from './parts/nodes/network-label.ts';
import { hostJobs } from './parts/nodes/nova-hosts.ts';
import { computeHosts, computeNode, computeNodes, hasEveryNode } from './parts/nodes/nova-node.ts';
import { apiColumn, apiStatusOf, serviceUrl } from './parts/openstack/api.ts';
import { otherCatalog, type CatalogEntry } from './parts/openstack/catalog.ts';
import { apiCertificate, certificateConditions } from './parts/tls/api-certificate.ts';
import { portsOf } from './parts/tls/api-tls.ts';
import { missingIdentity, servicePassword } from './parts/openstack/identity.ts';
import { messagingPorts, messagingSecret, messagingUse } from './parts/openstack/messaging.ts';
import { conf, novaDatabases, novaFiles, ports, serverOf } from './parts/openstack/nova-files.ts';
import {
  computeVersionsJob,
  hasRunLaterRelease,
  onlineMigrations,
  rpcPinEnv,
  unfinishedUpgrade,
  upgradedAfter,
  withReleaseRecorded,
} from './parts/openstack/nova-upgrade.ts';
import { missingChassisAddress, withChassis } from './parts/openstack/pretended-chassis.ts';
import { catalogStep, cleanUpFor, databaseStep, schemaStep } from './parts/openstack/steps.ts';
import { optional } from './parts/optional.ts';
import { ingressPolicy } from './parts/pods/network-policy.ts';
import { budget } from './parts/pods/budget.ts';
import { job } from './parts/pods/job.ts';
import { directPod, siblingImage, type Mount, type Program } from './parts/pods/pod-spec.ts';
import { podsOf } from './parts/pods/pods.ts';
import { bin, configMounts, connectedProbes } from './parts/pods/program.ts';
import { service } from './parts/pods/service.ts';
import { uwsgiProgram } from './parts/pods/uwsgi.ts';
import { statefulSet } from './parts/pods/stateful-set.ts';
import { deployment } from './parts/pods/workload.ts';
import { clearing } from './parts/tls/error-queue.ts';
import { serviceUses } from './parts/spec.ts';

type Spec = z.output<typeof spec>;

const user = 42436;

/** What runs of it besides computes, and by which image. */
const controls = {
  conductor: 'nova-conductor',
  scheduler: 'nova-scheduler',
  api: 'nova-api',
  metadata: 'nova-api',
  novncproxy: 'nova-novncproxy',
} as const;

const imageOf = (scope: Scope<Spec>, name: string): string => siblingImage(scope, 'nova-api', name);
const image = (scope: Scope<Spec>): string => imageOf(scope, 'nova-api');

const entry: CatalogEntry<Spec> = {
  type: 'compute',
  name: 'nova',
  roles: ['admin', 'service'],
  url: endpoint,
};

const cellSetup: Child<Spec> = job<Spec>({
  id: 'cell-setup',
  alone: onDatabase,
  key: (scope) => {
    const database = trustedIdentity(scope);
    return typeof database === 'string' ? { database, cell: scope.cr.spec.cellName } : database;
  },
  says: { what: 'the UUID of the Nova cell', form: answerForms.uuid },
  program: (scope) => managing(scope, 'cell-setup', 'cell.sh', { CELL: scope.cr.spec.cellName }),
});

const compute: Child<Spec> = statefulSet<Spec>({
  id: 'compute',
  service: (scope) => childName(scope, 'compute'),
  replicas: computesOf,
  image: (scope) => imageOf(scope, 'nova-compute'),
  storage: () => ({ size: '1Gi' }),
  isAside: true,
  config: (scope) => sourceOf(scope, files, 'nova-compute.conf'),
  pod: (scope) => {
    const program = { image: imageOf(scope, 'nova-compute'), user };
    const pod = directPod(scope, {
      ...program,
      name: 'compute',
      ...listening(scope, 'compute', [
        ...configMounts(scope, { [conf]: 'nova-compute.conf' }),
        // Its identity lies there, and must never be another.
        { at: '/var/lib/nova', volume: 'data' },
      ]),
      placement: scope.cr.spec,
    });
    return withChassis(scope, pod, program);
  },
});

const onNodes: Child<Spec> = computeNode<Spec>({ files, ports: messagingPorts });

/** Those that are wanted of the two. */
const computes: Child<Spec> = { ...compute, look: (scope) => (pretends(scope) ? compute : onNodes).look(scope) };

const computing = [
  optional(compute, (scope) => unlessPretends(scope, true)),
  optional(onNodes, (scope) => unlessPretends(scope, false)),
];

const rpcServers = [daemon('conductor'), daemon('scheduler')];

const frontends = [
  api('api', ports.api),
  api('metadata', ports.metadata),
  control('novncproxy', (scope) => {
    const proxy = consoleProxy(scope, conf);
    return { ...proxy, mounts: [...mounts(scope), ...proxy.mounts] };
  }),
];

const controlling = [...rpcServers, ...frontends.map((each) => upgradedAfter(rpcServers, each))].map(
  withReleaseRecorded,
);

const upgrade = {
  controlServices: controlling,
  computes,
  container: (scope: Scope<Spec>) => ({ image: image(scope), user, mounts: mounts(scope) }),
};

const credentials: readonly Credential<Spec>[] = [applicationCredential, brokerUser('service', 'compute')];

/** Nova: servers, and the computes that they run on. */
export const nova = defineKind(
  {
    kind: 'Nova',
    plural: 'novas',
    about: 'Nova deploys the OpenStack Compute service, which schedules and runs instances on compute nodes.',
    spec,
    status: novaStatus,
    columns: [{ name: 'Compute-Nodes', jsonPath: '.status.computes' }, apiColumn],
    rules: novaRules,
  },
  {
    version: 1,
    scales: 'api',
    api: { port: ports.api },
    recordOn: 'db-password',
    uses: {
      ...serviceUses,
      messaging: messagingUse,
      placement: { kind: 'Placement', ref: (cr: Spec) => cr.placementRef },
      images: { kind: 'Glance', ref: (cr: Spec) => cr.glanceRef },
      network: { kind: 'Neutron', ref: (cr: Spec) => cr.neutronRef },
    },
    reached: { anybody: [ports.api, tlsPort(ports.api), vncPort], nodes: [ports.metadata, tlsPort(ports.metadata)] },
    steps: {
      SecretsReady: {
        about: 'The Secrets that contain the passwords and configuration files of the service exist.',
        apply: [
          ingressPolicy<Spec>(),
          ...databaseSecrets<Spec>(),
          messagingSecret<Spec>(),
          servicePassword<Spec>(),
          ...credentials.map(secretFor),
          ...consoleSecrets,
          ...apiCertificate('api', 'metadata', 'novncproxy'),
          configFiles<Spec>({
            id: 'config',
            files,
            unless: (scope) =>
              missingIdentity(scope) ?? (scope.cr.spec.virtType === 'fake' ? missingChassisAddress(scope) : undefined),
          }),
        ],
      },
      DBCreated: databaseStep<Spec>(novaDatabases),
      DBSynced: schemaStep<Spec>({
        image,
        plain: novaDatabases,
        status: () => [bin('python3'), '-c', upgradeCheckScript, bin('nova-status'), '--config-file', conf],
        upgradeBlocker: unfinishedUpgrade,
        hasRunLaterRelease,
        program: (scope) => managing(scope, 'db-sync', 'schema.sh'),
        counts: (scope) => Object.fromEntries(Object.entries(controls).map(([id, name]) => [id, imageOf(scope, name)])),
      }),
      CellReady: {
        about:
          'The Nova cell (a group of compute hosts that share a database and a message queue) is registered in the Nova API database.',
        needs: ['database'],
        apply: [cellSetup],
      },
      Deployed: {
        about: 'The Nova APIs, the scheduler and the conductor are running and ready.',
        needs: ['database', 'cache', 'identity', 'messaging'],
        apply: [
          service<Spec>({
            id: 'api-service',
            suffix: 'api',
            to: 'api',
            ports: ({ cr }) => portsOf(cr.spec, ports.api),
          }),
          service<Spec>({
            id: 'metadata-service',
            suffix: 'metadata',
            to: 'metadata',
            ports: ({ cr }) => portsOf(cr.spec, ports.metadata),
          }),
          consoleService,
          ...Object.keys(controls).map((of) => budget<Spec>({ of, replicas: (cr) => cr.replicas })),
          ...granted(credentials, controlling),
        ],
      },
      Bootstrapped: catalogStep<Spec>(entry),
      ComputesReady: {
        about: 'All compute hosts are mapped to the Nova cell, and the online data migrations have completed.',
        needs: ['database', 'identity', 'messaging', 'placement'],
        apply: [
          ...onlineMigrations<Spec>(upgrade),
          service<Spec>({
            id: 'compute-service',
            suffix: 'compute',
            to: 'compute',
            ports: { none: 8888 },
            headless: true,
          }),
          ...computing,
          volumesOf<Spec>({
            id: 'compute-data',
            component: 'compute',
            of: (scope) => childName(scope, 'compute'),
            replicas: computesOf,
            storage: () => ({ size: '1Gi' }),
          }),
          ...hostJobs<Spec>({ computes, wanted: hostsOf, there, isComplete, program: managing, url: endpoint }),
          computeVersionsJob<Spec>(upgrade),
          ...revoked(credentials, [...controlling, ...computing]),
        ],
      },
    },
    cleanUp: [...cleanUpFor<Spec>(), brokerUserRemoval()],
    rebase: [acceptedData, otherCatalog],
    conditions: (scope) => [computesAvailable(scope), ...certificateConditions(scope)],
    status: (scope) => ({
      ...computeStatus(scope),
      ...apiStatusOf(scope, endpoint(scope)),
      ...(scope.record.jobOutputs['cell-setup'] === undefined
        ? {}
        : { cellUUID: scope.record.jobOutputs['cell-setup'] }),
    }),
  },
);

const computesAvailable = counted<Spec>({
  type: 'ComputesAvailable',
  many: 'compute hosts',
  without: 'Instances cannot be started',
  child: (scope) => (pretends(scope) ? compute : onNodes),
  unusable: computesWithoutNetwork,
});

function computeStatus(scope: Scope<Spec>) {
  const count = countOf(scope, pretends(scope) ? compute : onNodes, computesWithoutNetwork(scope)?.nodes);
  return { computes: `${count.ready}/${count.total}`, ...(pretends(scope) ? {} : { nodes: nodesStatusOf(count) }) };
}

function endpoint(scope: Scope<Spec>): string {
  return `${serviceUrl(scope, 'api', ports.api)}/v2.1`;
}

function computesOf(cr: Spec): number {
  return cr.virtType === 'fake' ? (cr.computeReplicas ?? 1) : 0;
}

function pretends(scope: Scope<Spec>): boolean {
  return scope.cr.spec.virtType === 'fake';
}

function unlessPretends(scope: Scope<Spec>, wanted: boolean) {
  if (pretends(scope) === wanted) return undefined;
  return {
    reason: 'NotNeeded',
    message: wanted
      ? 'Simulated compute hosts are not needed, because spec.virtType selects a real hypervisor'
      : "Compute Pods on nodes are not needed, because spec.virtType is 'fake', which simulates the compute hosts",
  };
}

/** Names of the computes, as Nova knows them. */
function hostsOf(scope: Scope<Spec>): string[] {
  if (!pretends(scope)) return computeHosts(scope);
  return Array.from({ length: computesOf(scope.cr.spec) }, (_, ordinal) => `${childName(scope, 'compute')}-${ordinal}`);
}

/** Those that have a Pod, or are to have one. */
function there(scope: Scope<Spec>): string[] {
  if (!pretends(scope)) return computeNodes(scope);
  return [...hostsOf(scope), ...podsOf(scope, 'compute').map(({ metadata }) => metadata.name)];
}

function isComplete(scope: Scope<Spec>): boolean {
  const { is, reason } = computes.look(scope);
  return is === 'ready' && reason === 'Available' && (pretends(scope) || hasEveryNode(scope));
}

function mounts(scope: Scope<Spec>): Mount[] {
  return [...configMounts(scope, { [conf]: 'nova.conf' }), { at: '/var/lib/nova', empty: true }];
}

/** A script around `nova-manage`. */
function managing(scope: Scope<Spec>, name: string, script: string, env: Record<string, string> = {}): Program {
  return {
    name,
    image: image(scope),
    user,
    command: ['sh', `/etc/nova/${script}`],
    env,
    mounts: [...mounts(scope), { at: `/etc/nova/${script}`, secret: childName(scope, 'config'), file: script }],
  };
}

function control(
  id: keyof typeof controls,
  program: (scope: Scope<Spec>) => Omit<Program, 'name' | 'image' | 'user'>,
  ...reads: readonly string[]
): Child<Spec> {
  return deployment<Spec>({
    id,
    drainsConnections: true,
    replicas: (cr) => cr.replicas,
    image: (scope) => imageOf(scope, controls[id]),
    ...(id === 'novncproxy' ? { isAside: true } : {}),
    config: (scope) => sourceOf(scope, files, 'nova.conf', ...reads),
    pod: (scope) => {
      const container = program(scope);
      return directPod(scope, {
        name: id,
        image: imageOf(scope, controls[id]),
        user,
        placement: scope.cr.spec,
        ...container,
        env: { ...container.env, ...rpcPinEnv(scope) },
      });
    },
  });
}

/** A program that is called by RPC. */
function listening(scope: Scope<Spec>, id: string, own: readonly Mount[], variables: Program['env'] = {}) {
  const cleared = clearing(scope, 'nova');
  return {
    command: [bin(`nova-${id}`), '--config-file', conf],
    env: { ...variables, ...cleared.env },
    ...connectedProbes(...messagingPorts(scope)),
    mounts: [...own, ...cleared.mounts],
  };
}

function daemon(id: 'conductor' | 'scheduler'): Child<Spec> {
  return control(id, (scope) => {
    // By the name of its Pod, each rollout would leave one more in Nova's list of services that is down for ever.
    const env = { OS_DEFAULT__HOST: childName(scope, id) };
    return { ...listening(scope, id, mounts(scope), env), requests: { memory: '256Mi' } };
  });
}

function api(id: 'api' | 'metadata', port: number): Child<Spec> {
  const program = (scope: Scope<Spec>) => {
    const server = uwsgiProgram(scope, { directory: '/etc/nova', port, answers: { up: '/' }, ini: serverOf(id) });
    // Only the compute API gets the larger CPU request of a highly available control plane.
    const { cpu: _, ...withoutCpu } = server.requests ?? {};
    return {
      ...server,
      ...(id === 'api' ? {} : { requests: withoutCpu }),
      mounts: [...mounts(scope), ...server.mounts],
    };
  };
  return control(id, program, serverOf(id));
}

function files(scope: Scope<Spec>): Files {
  return novaFiles(scope, entry);
}
