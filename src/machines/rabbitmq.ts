import { z } from 'zod';
import { Builtin } from '../kube/object.ts';
import { quantityValue } from '../kube/quantity.ts';
import type { Files } from './engine/child.ts';
import { defineKind } from './engine/kind.ts';
import { childName, type Scope } from './engine/scope.ts';
import {
  brokerFiles,
  brokerMember,
  brokerMounts,
  brokerNames,
  brokers,
  brokerSecrets,
  hasQueues,
  isBrokerCluster,
} from './parts/data/broker-cluster.ts';
import { hasLeastPrivilege, leastPrivilege } from './parts/access/least-privilege.ts';
import { memberVolumes, unlessOfCluster } from './parts/data/copies.ts';
import { neverOlder } from './parts/data/never-older.ts';
import { roomAt } from './parts/data/room.ts';
import { generated, password } from './parts/data/secret.ts';
import { configFiles, sourceOf } from './parts/data/config.ts';
import { certificateFiles, serverCertificate } from './parts/data/encryption.ts';
import { volumeOf } from './parts/data/volume.ts';
import { credentialsOf, amqpPort, amqpsPort, managementPort } from './parts/openstack/messaging.ts';
import { ingressPolicy } from './parts/pods/network-policy.ts';
import { apart, directPod, imageFor, type Program } from './parts/pods/pod-spec.ts';
import { service } from './parts/pods/service.ts';
import { statefulSet } from './parts/pods/stateful-set.ts';
import { oneOrSeveral } from './parts/several.ts';
import {
  clusterRules,
  deletionPolicy,
  image,
  networkPolicy,
  placement,
  release,
  releaseRules,
  replicas,
  spread,
  storage,
  storageRules,
} from './parts/spec.ts';

const spec = z.strictObject({
  replicas: replicas(5),
  image,
  release,
  ...placement,
  storage,
  clusterEnabled: z
    .boolean()
    .default(false)
    .describe(
      'Whether to run RabbitMQ as a cluster. A cluster of 3 members tolerates the loss of one member. Cannot be disabled after it is enabled. Defaults to false.',
    ),
  spread,
  networkPolicy,
  leastPrivilege: leastPrivilege.describe(
    'Whether each OpenStack service can have its own RabbitMQ user instead of sharing the administrator account. If true, the RabbitMQ management API accepts only TLS connections, on port 15671. If false, the management API also accepts plain HTTP on port 15672. Defaults to false.',
  ),
  deletionPolicy,
});

type Spec = z.output<typeof spec>;

const user = 42439;

const volume = {
  id: 'data',
  component: 'server',
  set: brokers,
  of: (scope: Scope<Spec>) => scope.name,
  replicas: (cr: Spec) => cr.replicas,
  storage: (cr: Spec) => cr.storage,
};
const data = oneOrSeveral(volumeOf<Spec>(volume), memberVolumes<Spec>(volume), isBrokerCluster);

/** RabbitMQ: one broker with one volume, or a cluster of several, by which the parts of Nova and Neutron speak to each other. */
export const rabbitmq = defineKind(
  {
    kind: 'RabbitMQ',
    plural: 'rabbitmqs',
    about: 'RabbitMQ deploys the message broker for Nova and Neutron, as a single server or a cluster.',
    spec,
    status: z.object({
      dataID: z
        .string()
        .max(64)
        .optional()
        .describe(
          'Identifier that changes when a RabbitMQ volume is replaced. After a change, the OpenStack services recreate their RabbitMQ users. Present only if spec.leastPrivilege is true.',
        ),
    }),
    rules: [...releaseRules, ...clusterRules('clusterEnabled', 'a RabbitMQ cluster'), ...storageRules],
  },
  {
    version: 1,
    scales: 'server',
    recordOn: 'credentials',
    reached: { users: [amqpPort, amqpsPort, managementPort], nodes: [amqpPort, amqpsPort] },
    steps: {
      SecretsReady: {
        about:
          'The Secrets that contain the credentials, the Erlang cookie, the TLS certificate and the configuration exist.',
        apply: [
          ingressPolicy<Spec>(),
          generated<Spec>({
            id: 'credentials',
            keys: { username: password(16), password: password(32), cookie: password(32) },
            irreplaceable: (scope) => {
              const name = claimOf(scope);
              const claim = scope.lookup.get(Builtin.PersistentVolumeClaim, { namespace: scope.namespace, name });
              return claim === undefined
                ? undefined
                : `the RabbitMQ data on PersistentVolumeClaim/${name} was initialized with the credentials from that Secret`;
            },
            rotate: { as: 'password', restarts: 'dependents', keys: ['password'] },
          }),
          ...serverCertificate<Spec>(),
          configFiles<Spec>({ id: 'config', files }),
          ...brokerSecrets,
        ],
      },
      Deployed: {
        about: 'RabbitMQ is running and accepts messages, and its data volumes are bound.',
        apply: [
          service<Spec>({
            id: 'service',
            suffix: '',
            to: 'server',
            ports: { amqp: amqpPort, amqps: amqpsPort, prometheus: 15692 },
            headless: true,
          }),
          neverOlder(
            statefulSet<Spec>({
              id: 'server',
              suffix: '',
              service: (scope) => scope.name,
              replicas: (cr) => cr.replicas,
              areMembers: isBrokerCluster,
              unless: (scope) =>
                isBrokerCluster(scope.cr.spec) ? undefined : unlessOfCluster(scope, volume, 'clusterEnabled: true'),
              leaving: brokers.leaving,
              image: (scope) => imageFor(scope, 'rabbitmq'),
              storage: (cr) => cr.storage,
              config: (scope) => sourceOf(scope, files),
              pod: (scope) => ({
                ...(isBrokerCluster(scope.cr.spec) ? apart(scope, 'server', scope.cr.spec.spread) : {}),
                ...directPod(scope, {
                  name: 'rabbitmq',
                  image: imageFor(scope, 'rabbitmq'),
                  user,
                  // The wrapper on the PATH sends what the broker says to a file.
                  command: ['/usr/lib/rabbitmq/bin/rabbitmq-server'],
                  env: environment(scope),
                  ports: {
                    amqp: amqpPort,
                    management: hasLeastPrivilege(scope.cr.spec) ? managementPort : 15672,
                    prometheus: 15692,
                  },
                  mounts: [
                    { at: '/etc/rabbitmq', secret: childName(scope, 'config') },
                    { at: '/var/lib/rabbitmq', volume: 'data' },
                    { at: '/var/log/rabbitmq', empty: true },
                    { at: '/tmp', empty: true },
                    ...(isBrokerCluster(scope.cr.spec) ? brokerMounts(scope) : []),
                  ],
                  // It listens once all else of it is up, and says nothing of connections without a word.
                  startup: { ...listens, periodSeconds: 1, failureThreshold: 300 },
                  readiness: takesMessages(scope.cr.spec),
                  // This starts an Erlang of its own, which takes long where processors are scarce; so it is asked seldom.
                  liveness: {
                    exec: { command: ['rabbitmq-diagnostics', '--quiet', 'ping'] },
                    periodSeconds: 60,
                    failureThreshold: 5,
                    timeoutSeconds: 60,
                  },
                  grace: 60,
                  requests: { cpu: '100m' },
                  placement: scope.cr.spec,
                  ...(isBrokerCluster(scope.cr.spec) ? brokerMember(environment(scope)) : {}),
                }),
              }),
            }),
            { image: (scope) => imageFor(scope, 'rabbitmq') },
          ),
          data,
          ...brokerNames,
        ],
      },
    },
    status: dataOf,
  },
);

/**
 * With an alarm, the broker stands still for everybody who sends. Its metrics tell, which cost next to nothing; its own
 * tools would begin an Erlang each time.
 */
const takesMessages = (cr: Spec) => ({
  exec: {
    command: [
      'bash',
      '-ec',
      `${isBrokerCluster(cr) ? hasQueues : ''}exec 3<>/dev/tcp/127.0.0.1/${amqpPort}
exec 4<>/dev/tcp/127.0.0.1/15692
printf 'GET /metrics HTTP/1.0\\r\\n\\r\\n' >&4
alarms=$(timeout 4 grep -oE '^rabbitmq_alarms_[a-z_]+ 1' <&4 || [ $? = 1 ])
if [ -n "$alarms" ]; then
  echo "RabbitMQ is blocking publishers because of a resource alarm: $alarms"
  exit 1
fi
${roomAt('/var/lib/rabbitmq')}`,
    ],
  },
  periodSeconds: 10,
  timeoutSeconds: 5,
});

function environment(scope: Scope<Spec>): NonNullable<Program['env']> {
  return {
    HOME: '/var/lib/rabbitmq',
    RABBITMQ_LOGS: '-',
    RABBITMQ_ERLANG_COOKIE: { secret: credentialsOf(scope.name), key: 'cookie' },
    // Idle schedulers of Erlang otherwise spin for a while.
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: '+sbwt none +sbwtdcpu none +sbwtdio none',
  };
}

const listens = { tcpSocket: { port: amqpPort }, timeoutSeconds: 5 };

function claimOf(scope: { readonly name: string }): string {
  return `data-${scope.name}-0`;
}

/** Before TLS 1.3 Erlang cannot read such a certificate. */
const encrypted = [
  `listeners.ssl.default = ${amqpsPort}`,
  'ssl_options.certfile = /etc/rabbitmq/tls.crt',
  'ssl_options.keyfile = /etc/rabbitmq/tls.key',
  'ssl_options.cacertfile = /etc/rabbitmq/ca.crt',
  'ssl_options.versions.1 = tlsv1.3',
];

/** The TLS listener is always enabled, because Jobs remove the users of services after `leastPrivilege` is disabled. */
const managed = encrypted.map((line) =>
  line.startsWith('listeners')
    ? `management.ssl.port = ${managementPort}`
    : line.replace('ssl_options', 'management.ssl'),
);

function dataOf({ cr, record }: Scope<Spec>): { dataID?: string } {
  const claims = new Set(Object.values(record.volumes).map((uid) => uid.slice(-8)));
  return hasLeastPrivilege(cr.spec) && claims.size > 0 ? { dataID: [...claims].toSorted().join('-') } : {};
}

function files(scope: Scope<Spec>): Files {
  const secret = credentialsOf(scope.name);
  return {
    'rabbitmq.conf': [
      [
        'loopback_users = none',
        // Read at every start: another password is set by it, too.
        'load_definitions = /etc/rabbitmq/definitions.json',
        'log.console = true',
        'log.file = false',
        watermark(scope.cr.spec),
        ...encrypted,
        ...managed,
        ...(hasLeastPrivilege(scope.cr.spec) ? [] : ['management.tcp.port = 15672']),
        '',
      ].join('\n'),
    ],
    'definitions.json': [
      '{"users": [{"name": "',
      { secret, key: 'username', as: 'json' },
      '", "password": "',
      { secret, key: 'password', as: 'json' },
      '", "tags": ["administrator"]}], "vhosts": [{"name": "/"}], "permissions": [{"user": "',
      { secret, key: 'username', as: 'json' },
      '", "vhost": "/", "configure": ".*", "write": ".*", "read": ".*"}]}\n',
    ],
    ...certificateFiles(scope),
    enabled_plugins: ['[rabbitmq_management,rabbitmq_prometheus].\n'],
    ...(isBrokerCluster(scope.cr.spec) ? brokerFiles() : {}),
  };
}

/** From there on it takes no messages. A share is of its node's memory: a member with a limit would be killed long before. */
function watermark(cr: Spec): string {
  const limit = isBrokerCluster(cr) ? quantityValue(cr.resources?.limits?.['memory']) : undefined;
  return `vm_memory_high_watermark.${limit === undefined ? 'relative = 0.4' : `absolute = ${Math.floor(limit * 0.6)}`}`;
}
