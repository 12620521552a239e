import { z } from 'zod';
import { Builtin } from '../kube/object.ts';
import type { Child } from './engine/child.ts';
import { defineKind } from './engine/kind.ts';
import { childName, type Scope } from './engine/scope.ts';
import { nodesStatus } from './engine/status/nodes.ts';
import type { Unknown } from './parts/applied.ts';
import { copiesOf, unlessOfCluster } from './parts/data/copies.ts';
import {
  isNotNewerThan,
  leaving,
  ovnCredentials,
  raftMember,
  raftMounts,
  raftParts,
  shown,
  type Database,
} from './parts/data/raft.ts';
import { northdLivenessCommand } from './parts/data/stale-clients.ts';
import { transportSecrets } from './parts/data/transport.ts';
import { volumeOf } from './parts/data/volume.ts';
import { counted, countOf, nodesStatusOf } from './parts/nodes/counted.ts';
import { nodesStep } from './parts/nodes/node-part.ts';
import { ovnNodeParts } from './parts/nodes/ovn-node.ts';
import { ovnRules, ovnSpec as spec } from './parts/openstack/ovn-spec.ts';
import { ingressPolicy } from './parts/pods/network-policy.ts';
import { budget } from './parts/pods/budget.ts';
import { apart, directPod, little, siblingImage } from './parts/pods/pod-spec.ts';
import { service } from './parts/pods/service.ts';
import { statefulSet } from './parts/pods/stateful-set.ts';
import { upgradeOrder } from './parts/pods/upgrade-order.ts';
import { deployment } from './parts/pods/workload.ts';
import { forEach, oneOrSeveral } from './parts/several.ts';

type Spec = z.output<typeof spec>;

const user = 42476;

/** One of the two databases of OVN. */
interface Side extends Database<Spec> {
  readonly id: 'nb-db' | 'sb-db';
  readonly image: string;
}

function isCluster(cr: Spec): boolean {
  return cr.enableRaftClustering;
}

const north: Side = {
  id: 'nb-db',
  port: 6641,
  image: 'ovn-nb-db-server',
  schema: '/usr/share/ovn/ovn-nb.ovsschema',
  file: 'ovnnb',
  name: 'OVN_Northbound',
  replicas: (cr) => cr.northboundDBReplicas,
};

const south: Side = {
  id: 'sb-db',
  port: 6642,
  image: 'ovn-sb-db-server',
  schema: '/usr/share/ovn/ovn-sb.ovsschema',
  file: 'ovnsb',
  name: 'OVN_Southbound',
  replicas: (cr) => cr.southboundDBReplicas,
};

// mutation-site: ovn-without-node-agents
const onNodes = ovnNodeParts<Spec>({
  base: north.image,
  southbound: (scope) => addressOf(scope, south),
  unless: (scope) => unaddressed(scope, south),
});

/**
 * OVN's rolling upgrade: https://docs.ovn.org/en/latest/intro/install/ovn-upgrades.html. The reverse order of a rollback
 * also keeps ovn-controller at least as new as northd. ovn-controller is ready only with Open vSwitch and a database.
 */
const inUpgradeOrder = upgradeOrder<Spec>(
  [
    { ids: ['ovs'], skipsWait: () => true },
    { ids: ['controller'] },
    { ids: [north.id, south.id], skipsWait: ({ serves }) => serves === false },
    { ids: ['northd'] },
  ],
  'reverse',
);

const ovnController = (): Child<Spec> => onNodes.find(({ id }) => id === 'controller')!;

const chassisAvailable = counted<Spec>({
  type: 'ChassisAvailable',
  many: 'OVN chassis',
  without: 'Instance networking is unavailable',
  child: ovnController,
});

/** OVN: what the networks of a cloud should be (northbound), what that means for nodes (southbound), and northd between them. */
export const ovnNetwork = defineKind(
  {
    kind: 'OVNNetwork',
    plural: 'ovnnetworks',
    about:
      'OVNNetwork deploys OVN for Neutron: the northbound and southbound databases, ovn-northd, and ovn-controller and Open vSwitch on the labeled nodes.',
    spec,
    status: z.object({
      northboundDBEndpoint: z
        .string()
        .max(255)
        .optional()
        .describe('Connection string of the OVN northbound database. The string identifies the servers by DNS name.'),
      southboundDBEndpoint: z
        .string()
        .max(255)
        .optional()
        .describe('Connection string of the OVN southbound database. The string identifies the servers by DNS name.'),
      northboundDBAddresses: z
        .string()
        .max(255)
        .optional()
        .describe(
          'Connection string of the OVN northbound database for clients that cannot resolve DNS names. The string identifies the servers by IP address.',
        ),
      southboundDBAddresses: z
        .string()
        .max(255)
        .optional()
        .describe(
          'Connection string of the OVN southbound database for clients that cannot resolve DNS names. The string identifies the servers by IP address.',
        ),
      dataID: z
        .string()
        .max(64)
        .optional()
        .describe(
          'Identifier of the data in the northbound database, derived from the UID of its PersistentVolumeClaim. Neutron uses this identifier to detect that the data was replaced.',
        ),
      nodes: nodesStatus.optional(),
    }),
    columns: [{ name: 'Northbound-DB', jsonPath: '.status.northboundDBEndpoint', priority: 1 }],
    rules: ovnRules,
  },
  {
    version: 1,
    // Computes that pretend tell it of themselves.
    reached: { users: [north.port, south.port], others: { Nova: [south.port] }, nodes: [south.port] },
    steps: {
      Deployed: {
        about: 'The OVN northbound and southbound databases accept connections, and ovn-northd is connected to both.',
        apply: [
          ingressPolicy<Spec>(),
          ...transportSecrets<Spec>(() => true),
          ...databaseServer(north),
          ...databaseServer(south),
          budget<Spec>({ of: 'northd', replicas: (cr) => cr.northdReplicas }),
          deployment<Spec>({
            id: 'northd',
            replicas: (cr) => cr.northdReplicas,
            image: (scope) => siblingImage(scope, north.image, 'ovn-northd'),
            unless: (scope) => unaddressed(scope, north) ?? unaddressed(scope, south),
            pod: (scope) =>
              directPod(scope, {
                name: 'northd',
                image: siblingImage(scope, north.image, 'ovn-northd'),
                user,
                command: [
                  'ovn-northd',
                  '-vconsole:info',
                  '--pidfile=/run/ovn/ovn-northd.pid',
                  '--unixctl=/run/ovn/ovn-northd.ctl',
                  `--ovnnb-db=${addressOf(scope, north) ?? ''}`,
                  `--ovnsb-db=${addressOf(scope, south) ?? ''}`,
                  ...shown(),
                ],
                env: { OVS_RUNDIR: '/run/ovn' },
                mounts: [{ at: '/run/ovn', empty: true }, { at: '/tmp', empty: true }, ovnCredentials(scope)],
                startup: {
                  exec: { command: northdIsWell },
                  periodSeconds: 1,
                  failureThreshold: 600,
                  timeoutSeconds: 5,
                },
                readiness: { exec: { command: northdIsWell }, periodSeconds: 10, timeoutSeconds: 5 },
                liveness: {
                  exec: { command: northdLivenessCommand('/run/ovn/ovn-northd.ctl') },
                  periodSeconds: 15,
                  failureThreshold: 6,
                  timeoutSeconds: 10,
                },
                requests: little,
                placement: scope.cr.spec,
              }),
          }),
        ].map(inUpgradeOrder),
      },
      NodesReady: nodesStep(onNodes.map(inUpgradeOrder)),
    },
    conditions: (scope) => [chassisAvailable(scope)],
    status: (scope) => ({
      northboundDBEndpoint: `ssl:${childName(scope, north.id)}.${scope.namespace}.svc:${north.port}`,
      southboundDBEndpoint: `ssl:${childName(scope, south.id)}.${scope.namespace}.svc:${south.port}`,
      ...known('northboundDBAddresses', addressOf(scope, north)),
      ...known('southboundDBAddresses', addressOf(scope, south)),
      // Neutron puts its networks back where it is another than the one it knew.
      ...known('dataID', scope.record.volumes[`${north.id}-data`]),
      nodes: nodesStatusOf(countOf(scope, ovnController())),
    }),
  },
);

/** Standing by is as good as being active, as long as both databases are heard. */
const northdIsWell = [
  'sh',
  '-c',
  'ctl="ovn-appctl -t /run/ovn/ovn-northd.ctl"; $ctl status | grep -Eq "active|standby" && $ctl nb-connection-status | grep -qx connected && $ctl sb-connection-status | grep -qx connected',
];

function known(name: string, value: string | undefined): Record<string, string> {
  return value === undefined ? {} : { [name]: value };
}

function databaseServer(side: Side): Child<Spec>[] {
  const { id, port } = side;
  const ctl = `/run/ovn/${side.file}_db.ctl`;
  const image = (scope: Scope<Spec>): string => siblingImage(scope, north.image, side.image);
  const volume = {
    id: `${id}-data`,
    component: id,
    set: { id, replicas: side.replicas },
    of: (scope: Scope<Spec>) => childName(scope, id),
    replicas: side.replicas,
    storage: (cr: Spec) => cr.dbStorage,
  };
  return [
    service<Spec>({ id: `${id}-service`, suffix: id, to: id, ports: { ovsdb: port }, headless: true }),
    memberServices(side),
    statefulSet<Spec>({
      id,
      service: (scope) => childName(scope, id),
      replicas: side.replicas,
      areMembers: isCluster,
      unless: (scope) =>
        isCluster(scope.cr.spec) ? undefined : unlessOfCluster(scope, volume, 'enableRaftClustering: true'),
      leaving,
      image,
      storage: (cr) => cr.dbStorage,
      pod: (scope) => ({
        ...(isCluster(scope.cr.spec) ? apart(scope, id, scope.cr.spec.spread) : {}),
        ...directPod(scope, {
          name: 'ovsdb',
          image: image(scope),
          user,
          command: ['sh', '-ec', startScript(side)],
          env: { OVS_RUNDIR: '/run/ovn' },
          ports: { ovsdb: port },
          mounts: [
            { at: '/var/lib/openvswitch', volume: 'data' },
            { at: '/run/ovn', empty: true },
            { at: '/tmp', empty: true },
            ...(isCluster(scope.cr.spec) ? raftMounts(scope, side) : [ovnCredentials(scope)]),
          ],
          startup: { ...answers(port), periodSeconds: 1, failureThreshold: 300 },
          readiness: { ...answers(port), periodSeconds: 10 },
          liveness: {
            exec: { command: ['ovs-appctl', '-t', ctl, 'version'] },
            periodSeconds: 30,
            failureThreshold: 3,
            timeoutSeconds: 10,
          },
          requests: little,
          placement: scope.cr.spec,
          ...(isCluster(scope.cr.spec) ? raftMember(side) : {}),
        }),
      }),
    }),
    oneOrSeveral(volumeOf<Spec>(volume), copiesOf<Spec>({ ...volume, madeAgain: true }), isCluster),
    ...raftParts(side, isCluster),
  ];
}

/** Each member with an address of its own: OVS's Python, which Neutron uses, asks no DNS. */
function memberServices({ id, port, replicas }: Side): Child<Spec> {
  const common = { to: id, ports: { ovsdb: port }, even: 'not ready' } as const;
  const single = service<Spec>({ ...common, id: `${id}-member`, suffix: `${id}-0` });
  const several = forEach<Spec>({
    id: `${id}-member`,
    // As many as there mostly are, so that another number changes nothing for those that know their addresses.
    names: (cr) => [...Array(Math.max(replicas(cr), 3)).keys()].map(String),
    child: (own, name) => service({ ...common, id: own, suffix: `${id}-${name}`, member: name }),
  });
  return oneOrSeveral(single, several, isCluster);
}

/** Where clients listen, which is what it is there for: not the socket on the Pod. */
function answers(port: number) {
  const asked = [...shown(), 'list-dbs', `ssl:127.0.0.1:${port}`];
  return { exec: { command: ['ovsdb-client', '--timeout=3', ...asked] }, timeoutSeconds: 5 };
}

/** The file appears whole or not at all, and is brought to the schema of the image. */
function startScript({ file, port, schema }: Side): string {
  const remote = [`pssl:${port}:0.0.0.0`, ...shown()].join(' ');
  const db = `/var/lib/openvswitch/${file}.db`;
  return `if [ ! -f ${db} ]; then
  rm -f ${db}.new; ovsdb-tool create ${db}.new ${schema}; mv ${db}.new ${db}
elif [ "$(ovsdb-tool needs-conversion ${db} ${schema})" = yes ] &&
  ${isNotNewerThan(schema, `ovsdb-tool db-version ${db}`)}; then
  ovsdb-tool convert ${db} ${schema}
fi
exec ovsdb-server -vconsole:info --pidfile=/run/ovn/${file}_db.pid --unixctl=/run/ovn/${file}_db.ctl \\
  --remote=punix:/run/ovn/${file}_db.sock --remote=${remote} ${db}
`;
}

/**
 * `ssl:10.96.0.7:6641`, of a cluster that of each member, with commas; undefined until each Service has an address: ours,
 * and not that of a resource of this name from before.
 */
function addressOf(scope: Scope<Spec>, { id, port, replicas }: Side): string | undefined {
  const { spec } = scope.cr;
  const count = isCluster(spec) ? Math.max(replicas(spec), 3) : 1;
  const found = Array.from({ length: count }, (_, ordinal) => {
    const name = childName(scope, `${id}-${ordinal}`);
    const live = scope.lookup.get(Builtin.Service, { namespace: scope.namespace, name });
    const isOurs = live?.metadata.ownerReferences?.some(({ uid }) => uid === scope.cr.metadata.uid);
    const ip = (live?.['spec'] as { clusterIP?: string } | undefined)?.clusterIP;
    if (isOurs !== true || ip === undefined || ip === '') return undefined;
    return `ssl:${ip.includes(':') ? `[${ip}]` : ip}:${port}`;
  });
  return found.includes(undefined) ? undefined : found.join(',');
}

function unaddressed(scope: Scope<Spec>, side: Side): Unknown | undefined {
  if (addressOf(scope, side) !== undefined) return undefined;
  const by = { kind: 'Service', name: childName(scope, `${side.id}-0`) };
  return { unknown: { reason: 'NoAddress', message: `Service/${by.name} has no cluster IP yet`, by } };
}
