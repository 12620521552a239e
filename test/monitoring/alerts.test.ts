// The tests need Prometheus.
/** Records the operator's metrics during each fault on virtual time, and evaluates the chart's rules with promtool. */

import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { Label } from '../../src/machines/engine/annotations.ts';
import { createTestCa } from '../support/certificates.ts';
import {
  computeNodeTaint,
  withNovaTolerations,
  networkNodeLabel,
  nodeOf,
  setOutOfService,
} from '../support/compute-cluster.ts';
import { conditionOf, createTestCluster, isReady, namespace } from '../support/test-cluster.ts';
import { renderMonitoring } from './chart-objects.ts';
import { prometheusTool } from './prometheus.ts';
import { MetricsRecording } from './recording.ts';
import { Annotation, defaultOperatorConfig } from '../../src/machines/openstack/operator.ts';

const { job, ruleFile, rules } = renderMonitoring();
const promtool = prometheusTool('promtool');
const directory = mkdtempSync(join(tmpdir(), 'alerts-'));
afterAll(() => rmSync(directory, { recursive: true }));

type Labels = Readonly<Record<string, string>>;
type Cloud = Awaited<ReturnType<typeof createCloud>>;

interface Scenario {
  readonly title: string;
  readonly spec?: object;
  /** A fault that is active from the start. The scenario then runs without waiting for the first deployment. */
  readonly initialFault?: string;
  readonly run: (cloud: Cloud) => Promise<void>;
  /** Every alert that fires at any time, with all of its labels except the severity. */
  readonly alerts: readonly Labels[];
}

const names: Labels = { OpenStackControlPlane: 'c', OVNNetwork: 'c-ovn' };
const forKinds = (alertname: string, kinds: readonly string[], labels: Labels = {}): Labels[] =>
  kinds.map((kind) => ({ alertname, kind, namespace, name: names[kind] ?? `c-${kind.toLowerCase()}`, ...labels }));
const controlPlane = 'OpenStackControlPlane';
const highAvailability = { availability: 'HA' };

const withFaults =
  (minutes: number, ...faults: string[]) =>
  ({ world, recording }: Cloud): Promise<void> => {
    for (const fault of faults) world.faults.inject(fault);
    return recording.record(minutes);
  };

const withUnreadyPods =
  (...pods: string[]) =>
  ({ world, recording }: Cloud): Promise<void> => {
    world.overridePodBehavior(({ metadata }) => pods.includes(metadata.name), { neverReady: true });
    return recording.record(20);
  };

async function upgradeSlowly({ world, recording, change, cr, isSettled }: Cloud): Promise<void> {
  // With this factor, a new Pod is unready for several minutes, which is longer than the delay of the critical alerts.
  world.faults.inject('slow:100');
  const start = recording.minutes;
  await change({ release: '2026.1' });
  await recording.recordUntil(() => cr(controlPlane, 'c')?.status?.['release'] === '2026.1' && isSettled());
  expect(recording.minutes - start).toBeGreaterThan(30);
  await recording.record(15);
}

const scenarios: readonly Scenario[] = [
  { title: 'a healthy cloud', run: withFaults(300), alerts: [] },
  { title: 'a planned upgrade', run: upgradeSlowly, alerts: [] },
  { title: 'a planned upgrade with high availability', spec: highAvailability, run: upgradeSlowly, alerts: [] },
  {
    title: 'a crashing API',
    run: withFaults(20, 'pod-crash:c-keystone-api'),
    alerts: forKinds('OpenStackUnavailable', ['Keystone']),
  },
  {
    title: 'a crashing database and a crashing API',
    run: withFaults(20, 'pod-crash:c-mariadb-server', 'pod-crash:c-keystone-api'),
    alerts: forKinds('OpenStackUnavailable', ['MariaDB', 'Keystone']),
  },
  {
    title: 'a crashing API while the database has only lost its redundancy',
    spec: highAvailability,
    run: (cloud) => {
      cloud.world.faults.inject('pod-crash:c-keystone-api');
      return withUnreadyPods('c-mariadb-1')(cloud);
    },
    alerts: [
      ...forKinds('OpenStackClusterMemberDown', ['MariaDB'], { workflow: 'Membership' }),
      ...forKinds('OpenStackUnavailable', ['Keystone']),
    ],
  },
  {
    title: 'a crashing API whose custom resource is paused',
    run: async (cloud) => {
      const metadata = { annotations: { [Annotation.paused]: 'true' } };
      await cloud.admin.mergePatch(cloud.typeOf('Glance'), { namespace, name: 'c-glance' }, { metadata });
      await withFaults(5, 'pod-crash:c-glance-api')(cloud);
    },
    alerts: forKinds('OpenStackUnavailable', ['Glance']),
  },
  {
    title: 'a Deployment that is deleted during a pause',
    run: async ({ admin, typeOf, recording }) => {
      const metadata = { annotations: { [Annotation.paused]: 'true' } };
      await admin.mergePatch(typeOf('Glance'), { namespace, name: 'c-glance' }, { metadata });
      await recording.record(1);
      await admin.delete(Builtin.Deployment, { namespace, name: 'c-glance-api' });
      await recording.record(5);
    },
    alerts: forKinds('OpenStackUnavailable', ['Glance']),
  },
  {
    title: 'a service that is scaled to zero',
    run: async ({ change, recording }) => {
      await change({ keystone: { replicas: 0 } });
      await recording.record(20);
    },
    alerts: [],
  },
  {
    title: 'a read-only database in a paused cloud, a crashing API and a crashing monitor',
    run: async (cloud) => {
      const metadata = { annotations: { [Annotation.paused]: 'true' } };
      await cloud.admin.mergePatch(cloud.typeOf(controlPlane), { namespace, name: 'c' }, { metadata });
      await withFaults(2, 'database-read-only')(cloud);
      await withFaults(20, 'pod-crash:c-glance-api', 'pod-crash:c-monitor')(cloud);
    },
    alerts: [
      ...forKinds('OpenStackUnavailable', ['MariaDB', 'Glance']),
      ...forKinds('OpenStackMonitorDown', [controlPlane]),
    ],
  },
  {
    title: 'a missing Secret',
    run: async ({ change, recording }) => {
      await change({ keystone: { adminPasswordSecretName: 'missing' } });
      await recording.record(20);
    },
    alerts: forKinds('OpenStackDegraded', ['Keystone']),
  },
  {
    title: 'a first deployment that does not finish',
    initialFault: 'pod-not-ready:c-glance-api',
    run: withFaults(80),
    alerts: forKinds('OpenStackStalled', ['Glance']),
  },
  {
    title: 'a first deployment that is paused',
    initialFault: 'pod-not-ready:c-glance-api',
    run: async ({ admin, recording, typeOf }) => {
      await recording.record(10);
      const metadata = { annotations: { [Annotation.paused]: 'true' } };
      await admin.mergePatch(typeOf('Glance'), { namespace, name: 'c-glance' }, { metadata });
      await recording.record(80);
    },
    // A paused resource has no deadline, but the control plane that waits for it has one.
    alerts: [...forKinds('OpenStackNotReady', ['Glance']), ...forKinds('OpenStackStalled', [controlPlane])],
  },
  {
    title: 'a schema migration that does not finish',
    run: async (cloud) => {
      await cloud.change({ release: '2026.1' });
      await withFaults(250, 'job-hang:c-glance-db-sync')(cloud);
    },
    // The second alert replaces the first one.
    alerts: ['OpenStackDegraded', 'OpenStackStalled'].flatMap((alert) => forKinds(alert, ['Glance'])),
  },
  {
    title: 'an upgrade that waits for a backup',
    run: async ({ change, recording }) => {
      await recording.record(2);
      await change({ release: '2026.1', backupBeforeUpgrade: { maxAge: '1m' } });
      await recording.record(20);
    },
    alerts: forKinds('OpenStackDegraded', [controlPlane]),
  },
  {
    title: 'a rollout that keeps starting again',
    run: async ({ world, change, recording }) => {
      world.overridePodBehavior(({ metadata }) => metadata.labels?.['round'] !== undefined, { neverReady: true });
      for (let round = 0; round < 31; round++) {
        await change({ keystone: { podLabels: { round: String(round) } } });
        await recording.record(8);
      }
    },
    alerts: forKinds('OpenStackChangeSlow', [controlPlane]),
  },
  {
    title: 'a lost compute node',
    run: withFaults(20, 'node-lost:compute-1'),
    alerts: [{ alertname: 'OpenStackNodeUnreachable', namespace, node: 'compute-1' }],
  },
  {
    title: 'a powered-off compute node with local disks',
    run: async (cloud) => {
      const metadata = { annotations: { 'sim/instances': '1' } };
      await cloud.admin.mergePatch(Builtin.Node, { name: 'compute-1' }, { metadata });
      await setOutOfService(cloud.admin, 'compute-1');
      return withFaults(20, 'node-lost:compute-1')(cloud);
    },
    alerts: [
      { alertname: 'OpenStackNodeUnreachable', namespace, node: 'compute-1' },
      ...forKinds('OpenStackInstancesNotRecovered', ['Nova']),
    ],
  },
  {
    title: 'the loss of every compute node',
    run: withFaults(20, 'node-lost:compute-1', 'node-lost:compute-2'),
    alerts: forKinds('OpenStackUnavailable', ['OVNNetwork']),
  },
  {
    title: 'a failed nova-compute on a reachable node',
    run: ({ world, recording }) => {
      world.overridePodBehavior(
        (pod) => pod.metadata.labels?.[Label.component] === 'compute-node' && nodeOf(pod) === 'compute-1',
        { neverReady: true },
      );
      return recording.record(40);
    },
    alerts: forKinds('OpenStackDegraded', ['Nova']),
  },
  {
    title: 'a failed ovn-controller on the only gateway node',
    spec: {
      nodeGroups: [
        {
          name: 'gateway',
          selector: { matchLabels: { 'kubernetes.io/hostname': 'compute-1' } },
          roles: ['gateway'],
          networkMappings: [{ providerNetwork: 'physnet1', bridge: 'br-ex' }],
        },
      ],
    },
    run: ({ world, recording }) => {
      const isGateway = ({ metadata }: KubeObject) => metadata.name.startsWith('c-ovn-controller-gateway');
      world.overridePodBehavior(isGateway, { neverReady: true });
      return recording.record(20);
    },
    alerts: forKinds('OpenStackGatewayUnavailable', ['OVNNetwork']),
  },
  {
    title: 'one failed Galera member',
    spec: highAvailability,
    run: withUnreadyPods('c-mariadb-1'),
    alerts: forKinds('OpenStackClusterMemberDown', ['MariaDB'], { workflow: 'Membership' }),
  },
  {
    title: 'a lost node with one member of each cluster',
    spec: highAvailability,
    run: withFaults(20, 'node-lost:control-1'),
    alerts: [{ alertname: 'OpenStackNodeUnreachable', namespace, node: 'control-1' }],
  },
  {
    title: 'two failed Galera members',
    spec: highAvailability,
    run: withUnreadyPods('c-mariadb-1', 'c-mariadb-2'),
    alerts: forKinds('OpenStackQuorumLost', ['MariaDB'], { workflow: 'Membership' }),
  },
  {
    title: 'a read-only database, within five minutes',
    run: withFaults(6, 'database-read-only'),
    alerts: forKinds('OpenStackUnavailable', ['MariaDB']),
  },
  {
    title: 'a disabled service user and the heartbeats that stop with it',
    run: (cloud) => {
      cloud.recording.monitorValues = { openstack_service_up: 0 };
      return withFaults(20, 'account-disabled:nova')(cloud);
    },
    alerts: forKinds('OpenStackUnavailable', ['Nova']),
  },
  {
    title: 'a crashing monitor',
    run: withFaults(20, 'pod-crash:c-monitor'),
    alerts: forKinds('OpenStackMonitorDown', [controlPlane]),
  },
  {
    title: 'a full cloud with a service that is down',
    run: ({ recording }) => {
      recording.monitorValues = {
        openstack_service_up: 0,
        openstack_usage: 95,
        openstack_spare_capacity: -20,
        openstack_volume_pool_free_bytes: 10,
      };
      return recording.record(65);
    },
    alerts: [
      { alertname: 'OpenStackServiceDown', service: 'nova', binary: 'nova-compute' },
      { alertname: 'OpenStackCapacityLow', resource: 'VCPU' },
      { alertname: 'OpenStackNoSpareNode', resource: 'VCPU' },
      { alertname: 'OpenStackVolumePoolFillingUp', pool: 'rbd' },
    ].map((labels) => ({ ...labels, namespace, control_plane: 'c' })),
  },
  {
    title: 'an expired backup',
    spec: { mariadb: { backupMaxAge: '1h' } },
    run: withFaults(130),
    alerts: forKinds('OpenStackBackupTooOld', ['MariaDB']),
  },
  {
    title: 'an image that is missing from its store',
    run: async ({ admin, world, typeOf, recording }) => {
      const result = { terminationMessage: 'audit missing:image!=1' };
      world.overridePodBehavior(({ metadata }) => metadata.name.startsWith('c-glance-audit'), result);
      const metadata = { annotations: { [Annotation.audit]: '1' } };
      await admin.mergePatch(typeOf('Glance'), { namespace, name: 'c-glance' }, { metadata });
      await recording.record(40);
    },
    alerts: forKinds('OpenStackDataInconsistent', ['Glance']),
  },
  {
    title: 'a CA that expires soon',
    run: async ({ admin, clock, change, recording }) => {
      const { certificate, key } = await createTestCa(clock.now() + 86_400_000);
      const data = { 'tls.crt': btoa(certificate), 'tls.key': btoa(key) };
      await admin.create(Builtin.Secret, {
        apiVersion: 'v1',
        kind: 'Secret',
        metadata: { namespace, name: 'ca' },
        data,
      });
      await change({ tls: { enabled: true, caSecretName: 'ca' } });
      await recording.record(30);
    },
    alerts: [{ alertname: 'OpenStackCertificateExpiring', namespace }],
  },
  {
    title: 'a nearly full volume, next to one of another application',
    run: async ({ admin, recording }) => {
      await admin.create(Builtin.PersistentVolumeClaim, {
        apiVersion: 'v1',
        kind: 'PersistentVolumeClaim',
        metadata: { namespace, name: 'other' },
        spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
      });
      recording.nearlyFullClaims = ['data-c-mariadb-0', 'other'];
      await recording.record(15);
    },
    alerts: forKinds('OpenStackVolumeFillingUp', ['MariaDB'], { persistentvolumeclaim: 'data-c-mariadb-0' }),
  },
  {
    title: 'an operator without a leader',
    run: ({ recording }) => {
      recording.killLeader();
      return recording.record(10);
    },
    alerts: [{ alertname: 'OpenStackOperatorDown' }],
  },
  {
    title: 'a deleted Deployment that an admission webhook blocks',
    run: async ({ admin, world, recording }) => {
      world.faults.inject('webhook-dead:deployments.apps');
      await admin.delete(Builtin.Deployment, { namespace, name: 'c-glance-api' });
      await recording.record(60);
    },
    alerts: [
      { alertname: 'OpenStackOperatorReconcileErrors', job, controller: 'Glance' },
      ...forKinds('OpenStackUnavailable', ['Glance']),
    ],
  },
];

it.each(scenarios)('fires exactly the expected alerts for $title', async ({ spec, initialFault, run, alerts }) => {
  const cloud = await createCloud(spec, initialFault);
  if (initialFault === undefined) await cloud.recording.recordUntil(cloud.isSettled);
  await run(cloud);
  expectFiredAlerts(cloud.recording, alerts);
});

it.each(rules)('$alert has a scenario, and its summary uses only labels that it has', ({ alert, annotations }) => {
  const example = scenarios.flatMap(({ alerts }) => alerts).find(({ alertname }) => alertname === alert);
  const usedLabels = Array.from(annotations.summary.matchAll(/\$labels\.(\w+)/g), ([, label]) => label);
  expect(Object.keys(example ?? {})).toEqual(expect.arrayContaining(['alertname', ...usedLabels]));
});

/** Starts to deploy a control plane named `c` with two compute nodes, and records a backup. */
async function createCloud(spec: object = {}, fault?: string) {
  const labels = { [networkNodeLabel]: `${namespace}.c-ovn`, 'openstack.k8s.io/compute': `${namespace}.c-nova` };
  const nodes = [
    ...['control-1', 'control-2', 'control-3'].map((name) => ({ name, labels: { role: 'control' } })),
    ...['compute-1', 'compute-2'].map((name) => ({ name, labels, taints: [computeNodeTaint] })),
  ];
  const cluster = await createTestCluster({ nodes, delays: 'realistic', monitorChecksPods: true });
  const { admin, world, clock, cr } = cluster;
  const recording = new MetricsRecording(cluster, job);
  onTestFinished(() => {
    recording.killLeader();
    world.stop();
  });
  const patch = (kind: string, name: string, body: object) =>
    admin.mergePatch(cluster.typeOf(kind), { namespace, name }, body);
  const privileged = { 'pod-security.kubernetes.io/enforce': 'privileged' };
  await admin.mergePatch(Builtin.Namespace, { name: namespace }, { metadata: { labels: privileged } });
  if (fault !== undefined) world.faults.inject(fault);
  await recording.startOperator({ settings: { ...defaultOperatorConfig, allowPrivileged: true } });
  const scheduling = { nodeSelector: { role: 'control' } };
  const sections = { ovnNetwork: scheduling, neutron: scheduling, nova: scheduling, ...withNovaTolerations() };
  await cluster.apply(controlPlane, 'c', { release: '2025.2', ...sections, ...spec });
  await recording.recordUntil(() => cr('MariaDB', 'c-mariadb') !== undefined);
  const annotations = { [Annotation.backedUpAt]: new Date(clock.now()).toISOString() };
  await patch('MariaDB', 'c-mariadb', { metadata: { annotations } });
  return {
    ...cluster,
    recording,
    change: (changes: object) => patch(controlPlane, 'c', { spec: changes }),
    isSettled: () => isReady(cr(controlPlane, 'c')) && conditionOf(cr(controlPlane, 'c'), 'Progressing') === undefined,
  };
}

function expectFiredAlerts(recording: MetricsRecording, alerts: readonly Labels[]): void {
  const selector = (labels: Labels): string =>
    `{${Object.entries(labels)
      .map(([name, value]) => `${name}="${value}"`)
      .join()}}`;
  const firedAlerts = {
    expr: 'group without (alertstate, severity) (count_over_time(ALERTS{alertstate="firing"}[1d]))',
    eval_time: `${recording.minutes - 1}m`,
    exp_samples: alerts.map((labels) => ({ labels: selector(labels), value: 1 })),
  };
  const simultaneousAlerts = {
    ...firedAlerts,
    expr: 'max_over_time(count by (kind, name) (ALERTS{alertstate="firing", kind!=""})[1d:1m]) > 1',
    exp_samples: [],
  };
  const test = {
    interval: '1m',
    input_series: recording.toInputSeries(),
    promql_expr_test: [firedAlerts, simultaneousAlerts],
  };
  writeFileSync(join(directory, 'rules.json'), JSON.stringify(ruleFile));
  writeFileSync(join(directory, 'test.json'), JSON.stringify({ rule_files: ['rules.json'], tests: [test] }));
  const result = spawnSync(promtool, ['test', 'rules', 'test.json'], { cwd: directory, encoding: 'utf8' });
  expect(result.status, result.stdout + result.stderr).toBe(0);
}
