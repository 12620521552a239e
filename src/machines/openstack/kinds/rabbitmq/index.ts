/** RabbitMQ: the standalone broker and the cluster. */

import * as z from 'zod';
import { Builtin } from '../../../../kube/object.ts';
import type { FileTemplates } from '../../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import {
  rabbitmqClusterFiles,
  rabbitmqMemberContainer,
  rabbitmqMemberResources,
  rabbitmqStatefulSetOptions,
  interNodeCertificate,
  rabbitmqClusterSecrets,
  erlangEnv,
  isRabbitmqClustered,
} from './cluster.ts';
import { clusterMemberVolumes } from '../../../resources/clustering/replicated-volumes.ts';
import { defineBrokerUpgrade, featureFlagsJob, memberImage, withUpgradePath } from './upgrade.ts';
import { diskSpaceProbeScript } from '../../../resources/pods/disk-space-probe.ts';
import { generatedSecret, passwordGenerator } from '../../../resources/data/secret.ts';
import { configSecret, configSourceDigest } from '../../config/config-secret.ts';
import { serverCAFile, serverCertificateMount, defineServerCertificate } from '../../tls/server-tls.ts';
import { singleReplicaVolume } from '../../../resources/data/volume.ts';
import {
  rabbitmqCredentialsSecretName,
  amqpsPort,
  rabbitmqManagementTlsPort,
  rabbitmqMetricsPort,
} from '../../clients/messaging.ts';
import { ingressNetworkPolicy, networkPolicyField } from '../../../resources/network/network-policy.ts';
import { infrequentReadiness, memoryLimitEnv } from '../../../resources/pods/pod-spec.ts';
import { serviceResource } from '../../../resources/network/service.ts';
import { singleOrClusteredResource } from '../../../resources/for-each.ts';
import { deletionPolicyField, spreadField } from '../../config/spec-fields.ts';
import { serverOptionsField } from '../../config/server-options.ts';
import { rabbitmqOptionGroups, rabbitmqTuningLines } from './tuning.ts';
import { asset } from '../../../engine/asset.ts';
import {
  clusterableServer,
  clusterableServerFields,
  clusterableServerRules,
  clusteringField,
  protectServer,
  type ServerContainer,
} from '../../clustering/clusterable-server.ts';
import { withImageCheck } from '../../../resources/workloads/image-check.ts';
import { openStackOperator } from '../../operator.ts';
import { withAlarmCheck } from './alarm.ts';
import { brokerNotificationsField, notificationSecrets, notificationsJob } from './notifications.ts';
import { defineKindWithOverrides } from '../../../resources/pods/override-check.ts';
import { usesIPv6 } from '../../../resources/network/ip-family.ts';
import { optionalTextField } from '../../../resources/field-validation.ts';
import { withDataGuards } from '../../../resources/data/data-guard.ts';

const livenessProbeScript = asset(import.meta.url, 'scripts/liveness_probe.sh');
const readinessProbeScript = asset(import.meta.url, 'scripts/readiness_probe.sh');

const spec = z.strictObject({
  ...clusterableServerFields,
  clusterEnabled: clusteringField('RabbitMQ as a cluster'),
  spread: spreadField,
  extraConfig: serverOptionsField('rabbitmq.conf', rabbitmqOptionGroups),
  networkPolicy: networkPolicyField,
  notifications: brokerNotificationsField,
  deletionPolicy: deletionPolicyField,
});

type Spec = z.output<typeof spec>;

const ports = { amqps: amqpsPort, management: rabbitmqManagementTlsPort, prometheus: rabbitmqMetricsPort };

const tlsDirectory = '/etc/rabbitmq-tls';

const server = clusterableServer<Spec, 'clusterEnabled'>({
  statefulSet: rabbitmqStatefulSetOptions,
  flagField: 'clusterEnabled',
  volumeId: 'data',
  storage: (cr) => cr.storage,
  service: (scope) => scope.name,
  image: memberImage,
  config: (scope) => configSourceDigest(scope, renderConfigFiles),
  container: brokerContainer,
  asMember: rabbitmqMemberContainer,
});

const serverCertificate = defineServerCertificate<Spec>();

const checked = withImageCheck(
  withAlarmCheck(withUpgradePath(server.workload)),
  configSecret<Spec>({ id: 'config', files: renderConfigFiles }),
);

const protectedFields = protectServer('clusterEnabled', 'a RabbitMQ cluster');

/**
 * The RabbitMQ kind: a standalone broker with one volume, or a cluster. The Nova and Neutron services use it for RPC.
 */
export const rabbitmq = defineKindWithOverrides(
  {
    operator: openStackOperator,
    kind: 'RabbitMQ',
    plural: 'rabbitmqs',
    description: 'RabbitMQ deploys the message broker for Nova and Neutron, as a single server or a cluster.',
    spec,
    status: z.object({
      dataID: optionalTextField(
        64,
        'Identifier that changes when a RabbitMQ volume is replaced. The operator then recreates the RabbitMQ users of the OpenStack services.',
      ),
    }),
    rules: clusterableServerRules('clusterEnabled', 'a RabbitMQ cluster'),
  },
  withDataGuards<Spec>([{ writers: ['server'], fields: protectedFields }], {
    version: 1,
    scaleTarget: 'server',
    checkpointSecret: 'credentials',
    allowFrom: {
      dependents: [amqpsPort, rabbitmqManagementTlsPort],
      nodes: [amqpsPort],
      // The monitor reads the alarms.
      otherKinds: { OpenStackControlPlane: [ports.prometheus] },
    },
    workflows: [
      defineBrokerUpgrade(server.workload),
      serverCertificate.caRollover,
      interNodeCertificate.caRollover,
      rabbitmqStatefulSetOptions.membership,
    ],
    steps: {
      SecretsReady: {
        actor: 'createSecrets',
        description:
          'The Secrets that contain the credentials, the Erlang cookie, the TLS certificate and the configuration exist.',
        completeWhen: 'Secrets exist',
        resources: [
          ingressNetworkPolicy<Spec>(),
          generatedSecret<Spec>({
            id: 'credentials',
            keys: { username: passwordGenerator(16), password: passwordGenerator(32), cookie: passwordGenerator(32) },
            findDependentData: (scope) => {
              const name = `data-${scope.name}-0`;
              const claim = scope.lookup.get(Builtin.PersistentVolumeClaim, { namespace: scope.namespace, name });
              return claim === undefined
                ? undefined
                : `the RabbitMQ data on PersistentVolumeClaim/${name} requires the original credentials`;
            },
            rotate: { target: 'password', restarts: 'dependents', keys: ['password'] },
          }),
          ...notificationSecrets,
          ...serverCertificate.secrets,
          checked.config,
          ...rabbitmqClusterSecrets,
        ],
      },
      Deployed: {
        actor: 'deploy',
        description: 'RabbitMQ is running and accepts messages, and its data volumes are bound.',
        completeWhen: 'Pods ready',
        resources: [
          serviceResource<Spec>({
            id: 'service',
            suffix: '',
            workloadId: 'server',
            ports: () => ports,
            headless: true,
          }),
          checked.workload,
          checked.job,
          featureFlagsJob,
          notificationsJob<Spec>(checked.workload, memberImage),
          singleOrClusteredResource(
            singleReplicaVolume<Spec>(server.volumes),
            clusterMemberVolumes<Spec>(server.volumes),
            isRabbitmqClustered,
          ),
          ...rabbitmqMemberResources,
        ],
      },
    },
    status: dataIDStatus,
  }),
);

function brokerContainer(scope: RenderContext<Spec>): ServerContainer {
  const checkBrokerAndDisk = ['bash', '-ec', readinessProbeScript + diskSpaceProbeScript, 'bash', '/var/lib/rabbitmq'];
  const ping = ['bash', '-c', livenessProbeScript];
  return {
    name: 'rabbitmq',
    user: 42439,
    // Bypass the wrapper script on the PATH, which redirects the broker's output to a file.
    command: ['/usr/lib/rabbitmq/bin/rabbitmq-server'],
    env: {
      ...memoryLimitEnv,
      HOME: '/var/lib/rabbitmq',
      RABBITMQ_LOGS: '-',
      RABBITMQ_ERLANG_COOKIE: { secret: rabbitmqCredentialsSecretName(scope.name), key: 'cookie' },
      ...erlangEnv(usesIPv6(scope) ? '-proto_dist inet6_tcp' : undefined),
    },
    ports,
    // Erlang detects a changed certificate within two minutes.
    tlsListeners: [ports.amqps, ports.management].map((port) => ({ port, directory: tlsDirectory })),
    mounts: [
      { path: '/etc/rabbitmq', secret: managedResourceName(scope, 'config') },
      serverCertificateMount(scope, tlsDirectory),
      { path: '/var/lib/rabbitmq', volume: 'data' },
      { path: '/var/log/rabbitmq', empty: true },
      { path: '/tmp', empty: true },
    ],
    // A TCP probe is sufficient. RabbitMQ opens the port last, and does not log connections that send no data.
    startup: { tcpSocket: { port: amqpsPort }, timeoutSeconds: 5, periodSeconds: 1, failureThreshold: 300 },
    readiness: { exec: { command: checkBrokerAndDisk }, ...infrequentReadiness, timeoutSeconds: 5 },
    // The probe may start a separate Erlang VM, which is slow when CPU is scarce.
    liveness: { exec: { command: ping }, periodSeconds: 60, failureThreshold: 5, timeoutSeconds: 60 },
    gracePeriodSeconds: 60,
    requests: { cpu: '100m' },
  };
}

/** Only TLS 1.3 is enabled, because Erlang cannot use the operator's type of certificate with older TLS versions. */
const amqpTlsOptions = [
  `listeners.ssl.default = ${amqpsPort}`,
  `ssl_options.certfile = ${tlsDirectory}/tls.crt`,
  `ssl_options.keyfile = ${tlsDirectory}/tls.key`,
  'ssl_options.cacertfile = /etc/rabbitmq/ca.crt',
  'ssl_options.versions.1 = tlsv1.3',
];

/** The options of the management API's TLS listener. */
const managementTlsOptions = amqpTlsOptions.map((line) =>
  line.startsWith('listeners')
    ? `management.ssl.port = ${rabbitmqManagementTlsPort}`
    : line.replace('ssl_options', 'management.ssl'),
);

function dataIDStatus({ checkpoint }: RenderContext<Spec>): { dataID?: string } {
  const claims = new Set(Object.values(checkpoint.volumes).map((uid) => uid.slice(-8)));
  return claims.size > 0 ? { dataID: [...claims].toSorted().join('-') } : {};
}

function renderConfigFiles(scope: RenderContext<Spec>): FileTemplates {
  const secret = rabbitmqCredentialsSecretName(scope.name);
  return {
    'rabbitmq.conf': [
      [
        'loopback_users = none',
        // Load the users from the definitions file. RabbitMQ does this on every start, so a restart also applies a
        // rotated password.
        'load_definitions = /etc/rabbitmq/definitions.json',
        'log.console = true',
        'log.file = false',
        ...rabbitmqTuningLines(scope.cr.spec),
        ...amqpTlsOptions,
        ...managementTlsOptions,
        'listeners.tcp = none',
        // Only the AMQP listener uses both IP families by default.
        ...(usesIPv6(scope) ? ['management.ssl.ip = ::', 'prometheus.tcp.ip = ::'] : []),
        '',
      ].join('\n'),
    ],
    'definitions.json': [
      '{"users": [{"name": "',
      { secret, key: 'username', encoding: 'json' },
      '", "password": "',
      { secret, key: 'password', encoding: 'json' },
      '", "tags": ["administrator"]}], "vhosts": [{"name": "/"}], "permissions": [{"user": "',
      { secret, key: 'username', encoding: 'json' },
      '", "vhost": "/", "configure": ".*", "write": ".*", "read": ".*"}]}\n',
    ],
    ...serverCAFile(scope),
    enabled_plugins: ['[rabbitmq_management,rabbitmq_prometheus].\n'],
    ...(isRabbitmqClustered(scope.cr.spec) ? rabbitmqClusterFiles() : {}),
  };
}
