import { expect, it, onTestFinished } from 'vitest';
import { createTestCli, renewOperatorLease } from '../../../../../test/support/cli.ts';
import { conditionOf, createReadyCluster, isReady, namespace } from '../../../../../test/support/test-cluster.ts';
import { runCli } from '../../../../tools/cli/run.ts';
import { Builtin } from '../../../../kube/object.ts';
import { recordAt } from '../../../../tools/sandbox/json.ts';
import { Label } from '../../../engine/annotations.ts';
import { isResourceNotReady } from '../../../engine/status/dependencies.ts';
import { isFault, readProblems } from '../../../engine/status/problem.ts';
import { isIncident, listRuns } from '../../../engine/status/run.ts';
import { Annotation } from '../../operator.ts';

const kind = 'OpenStackControlPlane';
const minuteMs = 60_000;

async function startCloud(overrides: object = {}) {
  const spec = { release: '2026.1', ovnNetwork: {}, nova: { virtType: 'fake' }, ...overrides };
  const nodes = ['n1', 'n2', 'n3'].map((name) => ({ name }));
  const cluster = await createReadyCluster([[kind, 'c', spec]], { nodes, monitorChecksPods: true });
  const { admin, clock, waitFor, world } = cluster;
  await cluster.start();
  onTestFinished(cluster.stop);
  const cloud = () => cluster.cr(kind, 'c')!;
  const statusOf = (type: string) => conditionOf(cloud(), type)?.status;
  await waitFor(() => statusOf('ChecksPassing') === 'True');
  await clock.advance(5 * minuteMs);
  const patch = (body: object) => admin.mergePatch(cluster.typeOf(kind), { namespace, name: 'c' }, body);
  return {
    ...cluster,
    cloud,
    statusOf,
    patch,
    listRoots: () =>
      readProblems(cloud())
        .filter((problem) => problem.cause === undefined && problem.severity !== 'Warning')
        .map(({ reason, subject, severity }) => `${reason} ${subject.kind}/${subject.name} ${severity}`),
    waitForReady: () => waitFor(() => !isResourceNotReady(cloud()) && cloud().status?.state === 'Ready'),
    listFaults: () =>
      listRuns(cloud())
        .filter(isIncident)
        .flatMap(({ disruptions }) => disruptions.filter(({ isPlanned }) => isPlanned !== true)),
    hasLabel: (service: string) =>
      'team' in recordAt(cluster.cr(service, `c-${service.toLowerCase()}`), 'spec', 'podLabels'),
    failPods: (name: string, component: string) =>
      world.overridePodBehavior(
        ({ metadata: { labels = {} } }) => labels[Label.instance] === name && labels[Label.component] === component,
        { neverReady: true },
      ),
    cli: async (command: string) => {
      await renewOperatorLease(admin, clock);
      let output = '';
      await runCli(
        [command],
        createTestCli({ client: admin, clock }, (text) => void (output += text)),
      );
      return output;
    },
  };
}

it.each([
  ['database-read-only', 'DatabaseReadOnly', 'exec statefulset/c-mariadb'],
  ['broker-alarm', 'BrokerAlarm', 'exec statefulset/c-rabbitmq'],
  ['account-disabled:placement', 'AccountDisabled', 'user set --enable'],
  ['service-errors:nova', 'CheckFailed', 'logs -n default nova/c-nova'],
])('reports the fault %s as an outage with the reason %s, and restarts nothing', async (fault, reason, command) => {
  const { world, clock, cloud, statusOf, waitForReady, listFaults, cli } = await startCloud();
  const listPods = () => world.api.store.list(Builtin.Pod).map(({ metadata }) => metadata.uid);
  const [pods, start] = [listPods(), clock.now()];
  world.faults.inject(fault);
  await clock.advance(minuteMs / 2);
  expect(statusOf('Available')).toBe('True');
  await clock.advance(9.5 * minuteMs);
  expect(['Available', 'Degraded', 'ChecksPassing'].map(statusOf)).toEqual(['False', 'True', 'False']);
  expect(cloud().status?.cause?.reason).toBe(reason);
  expect(await cli('why')).toContain(command);
  expect(await cli('status')).toMatch(
    /^.* is unavailable\.[^]*\nChecks of default\/c: .*\n.* \((read|write|queue|catalog)/,
  );

  world.faults.clear();
  await waitForReady();
  const [incident, ...others] = listFaults();
  expect([incident?.available, incident?.cause.reason, others]).toEqual([false, reason, []]);
  expect(Date.parse(incident?.startTime ?? '')).toBeCloseTo(start, -3.5);
  expect(Date.parse(incident?.endTime ?? '')).toBeCloseTo(start + 10 * minuteMs, -3.5);
  expect(listPods()).toEqual(pods);
});

it('names each of four causes once, and ends each one with its own check', async () => {
  const { world, clock, cloud, listRoots } = await startCloud();
  const start = clock.now();
  for (const fault of ['database-read-only', 'broker-alarm', 'service-errors:glance', 'account-disabled:placement'])
    world.faults.inject(fault);
  await clock.advance(2 * minuteMs);
  expect(listRoots().toSorted()).toEqual([
    'AccountDisabled Placement/c-placement Blocked',
    'BrokerAlarm RabbitMQ/c-rabbitmq Blocked',
    'CheckFailed Glance/c-glance Failing',
    'DatabaseReadOnly MariaDB/c-mariadb Blocked',
  ]);
  for (const { since, capability } of readProblems(cloud()).filter(isFault)) {
    expect(Date.parse(since)).toBeCloseTo(start, -3.5);
    expect(capability).toBeDefined();
  }
  world.faults.clear('database-read-only');
  await clock.advance(minuteMs / 4);
  expect(listRoots().map((root) => root.split(' ')[0])).toEqual(expect.not.arrayContaining(['DatabaseReadOnly']));
  expect(listRoots()).toHaveLength(3);
});

it('keeps a read-only database beside a crash, whose failed checks are no root cause', async () => {
  const { world, clock, cloud, listRoots } = await startCloud();
  world.faults.inject('database-read-only');
  await clock.advance(2 * minuteMs);
  world.faults.inject('pod-crash:c-glance-api');
  await clock.advance(5 * minuteMs);
  expect(listRoots()).toEqual([expect.stringContaining('/c-glance-api'), 'DatabaseReadOnly MariaDB/c-mariadb Blocked']);
  expect(readProblems(cloud()).find(({ reason }) => reason === 'CheckFailed')?.cause?.name).toBe('c-glance');
});

it('attributes missing heartbeats to a restart of a node that Nova reports later', async () => {
  const { world, clock, cr, waitFor, listRoots } = await startCloud();
  const failure = { cause: 'ServicesDown', message: 'Nova has no heartbeat from nova-scheduler' } as const;
  world.monitor.inject({ fails: ({ name }) => name === 'queue', failure });
  await clock.advance(3 * minuteMs);
  expect(listRoots()).toEqual(['ServicesDown Nova/c-nova Failing']);
  const listNodes = (prefix: string) =>
    world.api.store
      .list(Builtin.Pod)
      .filter((pod) => pod.metadata.name.startsWith(prefix) && recordAt(pod, 'status')['phase'] === 'Running')
      .map((pod) => String(recordAt(pod, 'spec')['nodeName']));
  world.rebootNode(
    listNodes('c-nova-').find((node) => !listNodes('c-monitor-').includes(node))!,
    30_000,
  );
  await waitFor(() => readProblems(cr('Nova', 'c-nova')!).some(({ reason }) => reason === 'NodeRestarted'));
  await clock.advance(3000);
  expect(new Set(listRoots().map((root) => root.split(' ')[0]))).toEqual(new Set(['NodeRestarted']));
});

it('reports a check that fails just after an edit as a fault', async () => {
  const { world, clock, patch, waitForReady, listRoots } = await startCloud();
  await patch({ spec: { glance: { podLabels: { team: 'a' } } } });
  await waitForReady();
  world.faults.inject('service-errors:glance');
  await clock.advance(1.1 * minuteMs);
  expect(listRoots()).toEqual(['CheckFailed Glance/c-glance Failing']);
});

it('reports Unknown for a silent monitor after the time of a restart', async () => {
  const { clock, cloud, patch, statusOf, failPods, waitForReady } = await startCloud();
  failPods('c', 'monitor');
  await clock.advance(1.5 * minuteMs);
  expect(['Ready', 'Available', 'ChecksPassing'].map(statusOf)).toEqual(['True', 'True', 'Unknown']);
  await clock.advance(1.5 * minuteMs);
  expect(['Ready', 'Available', 'Degraded'].map(statusOf)).toEqual(['Unknown', 'Unknown', undefined]);
  expect(cloud().status?.cause).toMatchObject({ reason: 'MonitorNotReporting', name: 'c-monitor' });
  await patch({ spec: { monitor: { enabled: false } } });
  await waitForReady();
});

it('does not take the silence of the monitor for a recovery', async () => {
  const { world, clock, cloud, patch, statusOf, waitFor, waitForReady, failPods, listRoots } = await startCloud();
  world.faults.inject('database-read-only');
  await waitFor(() => statusOf('Degraded') === 'True');
  failPods('c', 'monitor');
  await clock.advance(60 * minuteMs);
  expect(conditionOf(cloud(), 'ChecksPassing')).toMatchObject({ status: 'Unknown', reason: 'MonitorNotReporting' });
  expect(['Ready', 'Available', 'Degraded'].map(statusOf)).toEqual(['False', 'False', 'True']);
  expect(listRoots()).toEqual([
    'DatabaseReadOnly MariaDB/c-mariadb Blocked',
    'MonitorNotReporting Deployment/c-monitor Unknown',
  ]);
  await patch({ spec: { monitor: { enabled: false } } });
  await waitForReady();
  expect(listRoots()).toEqual([]);
});

it('keeps the incident that version 0.3.0 has stored while the monitor is silent', async () => {
  const { admin, clock, typeOf, failPods, listRoots, statusOf, waitFor } = await startCloud();
  const resume = failPods('c', 'monitor');
  await clock.advance(minuteMs);
  const involvedObject = { kind: 'StatefulSet', name: 'c-mariadb' };
  const incident = {
    check: 'nova/write',
    reason: 'DatabaseReadOnly',
    message: 'm',
    involvedObject,
    since: clock.now(),
  };
  const checkpoint = { entries: { 'resource/monitor-incident': JSON.stringify(incident) } };
  const patch = { status: { machine: { checkpoint } } };
  await admin.mergePatch(typeOf(kind), { namespace, name: 'c' }, patch, { subresource: 'status' });
  await clock.advance(10 * minuteMs);
  expect(listRoots()).toContain('DatabaseReadOnly MariaDB/c-mariadb Blocked');
  resume();
  await waitFor(() => statusOf('Ready') === 'True');
});

it('lists a warning of a component once, and stays Ready', async () => {
  const { admin, clock, cloud, statusOf, typeOf } = await startCloud();
  const backedUpAt = new Date(clock.now() - 49 * 60 * minuteMs).toISOString().replace(/\.\d+/, '');
  const annotations = { 'openstack.k8s.io/backed-up-at': backedUpAt, [Annotation.paused]: 'maybe' };
  await admin.mergePatch(typeOf('MariaDB'), { namespace, name: 'c-mariadb' }, { metadata: { annotations } });
  await clock.advance(minuteMs);
  expect(readProblems(cloud()).map(({ reason, severity, resource }) => [reason, severity, resource?.name])).toEqual([
    ['InvalidAnnotation', 'Warning', 'c-mariadb'],
    ['BackupExpired', 'Warning', 'c-mariadb'],
  ]);
  expect(['Ready', 'BackedUp'].map(statusOf)).toEqual(['True', 'False']);
});

it('continues an outage while the monitor confirms the failure again after the loss of its result', async () => {
  const { admin, world, clock, statusOf, waitFor, listFaults } = await startCloud();
  world.faults.inject('database-read-only');
  await waitFor(() => statusOf('Degraded') === 'True');
  await admin.delete(Builtin.ConfigMap, { namespace, name: 'c-monitor-result' });
  await clock.advance(minuteMs / 2);
  expect(statusOf('Available')).toBe('False');
  await clock.advance(10 * minuteMs);
  expect(listFaults()).toHaveLength(1);
});

it.each(['glance', 'placement', 'keystone'])('reports no fault for %s without replicas', async (service) => {
  const { clock, patch, statusOf, listFaults, waitForReady } = await startCloud();
  await patch({ spec: { [service]: { replicas: 0 } } });
  await clock.advance(20 * minuteMs);
  expect(['Available', 'Degraded'].map((type) => statusOf(type) === 'True')).toEqual([false, false]);
  await patch({ spec: { [service]: { replicas: 1 } } });
  await waitForReady();
  expect(listFaults()).toEqual([]);
});

it('reports a failed check while another service is scaled to zero', async () => {
  const { world, clock, cloud, patch, statusOf } = await startCloud();
  await patch({ spec: { glance: { replicas: 0 } } });
  await clock.advance(10 * minuteMs);
  expect(['Ready', 'ChecksPassing'].map(statusOf)).toEqual(['True', 'True']);
  world.faults.inject('database-read-only');
  await clock.advance(5 * minuteMs);
  expect(cloud().status).toMatchObject({ state: 'Degraded', cause: { reason: 'DatabaseReadOnly' } });
});

it('names a failed check and repairs an endpoint while a change of the service is held', async () => {
  const { world, clock, cr, patch, statusOf, waitFor, cli } = await startCloud();
  const listPods = () =>
    world.api.store
      .list(Builtin.Pod)
      .flatMap(({ metadata }) => (metadata.labels?.[Label.component] === 'api' ? metadata.uid : []));
  const pods = listPods();
  await patch({ spec: { glance: { nodeSelector: { role: 'missing' } } } });
  await waitFor(() => statusOf('Stalled') === 'True');
  world.faults.inject('service-errors:nova');
  await clock.advance(5 * minuteMs);
  expect.soft(await cli('why')).toContain('nova/read');

  world.faults.clear();
  await waitFor(() => statusOf('Available') === 'True');
  world.faults.inject('endpoint-deleted:glance');
  await waitFor(() => statusOf('Available') === 'False');
  await waitFor(() => statusOf('Available') === 'True', 5 * minuteMs);
  expect([cr('Glance', 'c-glance')?.status?.cause?.reason, listPods()]).toEqual(['ChangeHeld', pods]);
});

it('names the failed check, and not a component that has only lost its redundancy', async () => {
  const { world, clock, cloud, cr } = await startCloud({ availability: 'HA' });
  world.overridePodBehavior(({ metadata }) => metadata.name === 'c-rabbitmq-1', { neverReady: true });
  world.faults.inject('broker-alarm');
  await clock.advance(2 * minuteMs);
  expect([cr('RabbitMQ', 'c-rabbitmq')?.status?.state, cloud().status?.cause?.reason]).toEqual([
    'Degraded',
    'BrokerAlarm',
  ]);
});

it('writes no status while the checks pass', async () => {
  const { clock, cloud } = await startCloud();
  const { resourceVersion } = cloud().metadata;
  await clock.advance(60 * minuteMs);
  expect(cloud().metadata.resourceVersion).toBe(resourceVersion);
});

it.each(['glance', 'keystone'])('recreates a deleted endpoint of %s', async (service) => {
  const { world, statusOf, waitFor, waitForReady } = await startCloud();
  world.faults.inject(`endpoint-deleted:${service}`);
  await waitFor(() => statusOf('Degraded') === 'True');
  await waitForReady();
  expect(statusOf('ChecksPassing')).toBe('True');
});

it('repairs the endpoints of a service at most three times a day', async () => {
  const { world, clock, cli } = await startCloud();
  let runs = 0;
  world.api.store.subscribe(Builtin.Job, ({ type, object }) => {
    if (type === 'ADDED' && object.metadata.name === 'c-glance-endpoint-create') runs++;
  });
  for (let round = 0; round < 5; round++) {
    world.faults.clear();
    world.faults.inject('endpoint-deleted:glance');
    await clock.advance(20 * minuteMs);
  }
  expect(runs).toBe(3);
  expect(await cli('why')).toContain('annotate --overwrite glance/c-glance');
  await clock.advance(24 * 60 * minuteMs);
  expect(runs).toBe(4);
});

it('reports no fault while a planned change keeps an API down', async () => {
  const { world, patch, statusOf, waitFor, waitForReady, listFaults, clock } = await startCloud();
  world.overridePodBehavior(({ metadata }) => metadata.labels?.['team'] === 'a', { readyAfterMs: 5 * minuteMs });
  await patch({ spec: { glance: { podLabels: { team: 'a' } } } });
  await waitFor(() => statusOf('ChecksPassing') === 'False');
  // The monitor needs a moment to observe the recovery.
  world.faults.inject('service-errors:glance');
  await waitFor(() =>
    world.api.store.list(Builtin.Pod).some((pod) => isReady(pod) && 'team' in (pod.metadata.labels ?? {})),
  );
  await clock.advance(minuteMs);
  world.faults.clear();
  await waitForReady();
  expect(listFaults()).toEqual([]);
});

it('stays available without its cache, and is unavailable without a component', async () => {
  const { admin, clock, world, typeOf, cr, statusOf, waitFor, failPods } = await startCloud();
  failPods('c-memcached', 'server');
  await clock.advance(minuteMs);
  expect(['Available', 'Degraded'].map(statusOf)).toEqual(['True', 'True']);
  world.faults.inject('webhook-dead:novas.openstack.k8s.io');
  await admin.delete(typeOf('Nova'), { namespace, name: 'c-nova' });
  await waitFor(() => cr('Nova', 'c-nova') === undefined);
  await clock.advance(minuteMs / 4);
  expect(statusOf('Available')).toBe('False');
});

it.each([
  ['the check passes', ({ world }: Cloud) => world.faults.clear()],
  ['the result is unknown', ({ failPods }: Cloud) => failPods('c', 'monitor')],
  ['the spec changes', ({ patch }: Cloud) => patch({ spec: { nova: { podLabels: { team: 'b' } } } })],
  [
    'the order is skipped',
    ({ patch }: Cloud) => patch({ metadata: { annotations: { [Annotation.skipChecks]: 'order' } } }),
  ],
])('pauses an edit after a check has started to fail, until %s', async (_, resume) => {
  const running = await startCloud();
  const { world, clock, cloud, patch, waitFor, hasLabel } = running;
  const label = { podLabels: { team: 'a' } };
  await patch({ spec: { placement: label, nova: label } });
  await waitFor(() => hasLabel('Placement'));
  world.faults.inject('service-errors:placement');
  await clock.advance(15 * minuteMs);
  expect(cloud().status).toMatchObject({ state: 'Degraded', workflows: [{ state: 'PausedByMonitor' }] });
  expect(hasLabel('Nova')).toBe(false);
  await resume(running);
  await waitFor(() => hasLabel('Nova'), minuteMs);
});

it('waits three minutes at most for new results after a step of an edit', async () => {
  const { world, clock, cloud, cr, patch, waitFor, hasLabel } = await startCloud();
  world.monitor.controller.stop();
  const label = { podLabels: { team: 'a' } };
  await patch({ spec: { placement: label, nova: label } });
  await waitFor(() => hasLabel('Placement') && !isResourceNotReady(cr('Placement', 'c-placement')!));
  await clock.advance(2.9 * minuteMs);
  expect(cloud().status).toMatchObject({ state: 'Progressing', workflows: [{ state: 'UpdatingNova' }] });
  expect(hasLabel('Nova')).toBe(false);
  await waitFor(() => hasLabel('Nova'), 0.2 * minuteMs);
});

it('continues an edit as soon as the monitor has repeated its checks', async () => {
  const { cr, patch, waitFor, hasLabel } = await startCloud();
  const label = { podLabels: { team: 'a' } };
  await patch({ spec: { placement: label, nova: label } });
  await waitFor(() => hasLabel('Placement') && !isResourceNotReady(cr('Placement', 'c-placement')!));
  await waitFor(() => hasLabel('Nova'), 5000);
});

type Cloud = Awaited<ReturnType<typeof startCloud>>;
