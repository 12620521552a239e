// @module-tag data-safety
import { serialize } from 'node:v8';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { nodeOf, startComputeCluster, type ComputeCluster } from '../../../../../test/support/compute-cluster.ts';
import { isReady, namespace } from '../../../../../test/support/test-cluster.ts';
import { startTestWebServer } from '../../../../../test/support/web-server.ts';
import { Builtin, refOf } from '../../../../kube/object.ts';
import { readClusterCopy } from '../../../../tools/plan/cluster-copy.ts';
import { createPlan } from '../../../../tools/plan/plan.ts';
import { recordAt, recordsAt } from '../../../../tools/sandbox/json.ts';
import { loopbackAuthenticator } from '../../../../tools/web/access/access.ts';
import { kinds } from '../../../index.ts';
import { defaultOperatorConfig } from '../../operator.ts';
import { allowedUpgradeTargets, defaultRelease } from '../../upgrade/releases.ts';

const hosts = Array.from({ length: 36 }, (_, index) => `hypervisor-${index + 10}.${'r'.repeat(36)}.example.test`);
const [first = '', second = ''] = hosts;
let cloud: ComputeCluster;

const nova = () => cloud.cr('Nova', 'c-nova');
const listGuards = () =>
  cloud.world.api.store.list(Builtin.Deployment, namespace).filter(({ metadata }) => metadata.name.includes('guard'));
const getGuard = (host: string) => listGuards().find((guard) => JSON.stringify(guard['spec']).includes(host));
const getJob = (id: string) => cloud.get(Builtin.Job, `c-nova-${id}`);
const hostsOfJob = (id: string, variable = 'HOSTS') =>
  recordsAt(recordsAt(getJob(id), 'spec', 'template', 'spec', 'containers')[0], 'env').find(
    ({ name }) => name === variable,
  )?.['value'];
const waitForGuards = (count: number) =>
  cloud.waitFor(
    () => listGuards().filter((guard) => recordAt(guard, 'status')['readyReplicas'] === 2).length === count,
  );

const planRestart = () => planChange({ nova: { podLabels: { a: 'b' } } });

function copyCloud() {
  const settings = { ...defaultOperatorConfig, allowPrivileged: true };
  const options = { namespace, operatorNamespace: 'operator', settings, time: cloud.clock.now() };
  return readClusterCopy(cloud.admin, kinds, options);
}

async function planChange(spec: object) {
  return createPlan(kinds, {
    copy: await copyCloud(),
    changes: [{ verb: 'patch', object: { ...cloud.controlPlane()!, spec } }],
  });
}

beforeEach(async () => {
  cloud = await startComputeCluster({}, hosts);
  await waitForGuards(hosts.length);
});
afterEach(() => cloud.stop());

describe('Nova with too many compute hosts to list in its checkpoint', () => {
  it('names no host in its status or in its annotations', () => {
    const stored = [nova()?.['status'], getJob('discover-hosts')?.metadata];
    expect(JSON.stringify([stored, cloud.get(Builtin.Secret, 'c-nova-db-password')?.metadata])).not.toContain(second);
    expect(hostsOfJob('discover-hosts')).toBe(hosts.join(' '));
  });

  it('shortens the container list in the web UI, and still shows the log and Events of an unready Pod', async () => {
    const web = await startTestWebServer(cloud, cloud.getView(), loopbackAuthenticator);
    onTestFinished(() => web.close());
    const getTab = async (path: string) => (await web.request(`/resources/Nova/${namespace}/c-nova/${path}`)).text;
    const listPods = () => cloud.podsOf('c-nova-compute');
    const getUnready = () => listPods().find((pod) => nodeOf(pod) === first)!;
    cloud.breakCompute(first);
    await cloud.admin.delete(Builtin.Pod, refOf(getUnready()));
    await cloud.clock.advance(300_000);
    expect.soft(await getTab('events')).toContain(`>Pod/${getUnready().metadata.name}<`);

    const page = await getTab('logs');
    const omitted = listPods()
      .map(({ metadata }) => metadata.name)
      .filter((name) => !page.includes(`<option value="${name}/`));
    expect(omitted).toHaveLength(hosts.length - 10);
    expect(omitted).not.toContain(getUnready().metadata.name);
    const container = `${omitted[0]}/${recordsAt(getUnready(), 'spec', 'containers')[0]?.['name']}`;
    const linked = await getTab(`logs?container=${container}`);
    expect(linked).toContain(`<option value="${container}" selected`);
    expect(linked).toContain(`log of ${omitted[0]}`);
  });

  it('counts the Pods and the time of all nodes in a plan that simulates only the first ones', async () => {
    // The limit of the web UI assumes this size, and the documentation states this number.
    const ofNodes = (await copyCloud()).objects.filter((object) =>
      object.kind === 'Pod' ? hosts.includes(nodeOf(object)) : object.metadata.name.includes('hypervisor-'),
    );
    expect(ofNodes).toHaveLength(11 * hosts.length);
    expect(serialize(ofNodes).length / hosts.length).toBeLessThan(32_000);

    const plan = await planRestart();
    expect(plan).toMatchObject({ result: 'Change', jobs: [] });
    expect(plan.assumptions.join()).toContain('node rollout');
    const restart = { action: 'restart', pods: hosts.length };
    expect(plan.workloads.filter(({ object }) => object.startsWith('DaemonSet/'))).toMatchObject([restart, restart]);
    // A Pod stops in two seconds and starts in one. The two rollouts overlap, and their canaries take one minute.
    expect((plan.estimatedSeconds! - 60) / hosts.length).toBeCloseTo(3, 0);
  });

  it('predicts the node Pods that an upgrade replaces, with gateways and several nodes at a time', async () => {
    const group = {
      name: 'edge',
      roles: ['gateway'],
      networkMappings: [{ providerNetwork: 'physnet1', bridge: 'br-ex', interface: 'eth1' }],
      selector: { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: [first, second] }] },
    };
    await cloud.change({
      nodeGroups: [group],
      neutron: { providerNetworks: [{ name: 'physnet1' }] },
      nova: { nodeRollout: { maxUnavailable: 4 } },
    });
    await cloud.waitFor(() => isReady(cloud.controlPlane()));
    const listNodePods = () =>
      cloud.world.api.store
        .list(Builtin.Pod, namespace)
        .filter(({ metadata }) => metadata.ownerReferences?.[0]?.kind === 'DaemonSet');
    const oldPods = new Set(listNodePods().map(({ metadata }) => metadata.uid));
    const [release] = allowedUpgradeTargets(defaultRelease);

    const plan = await planChange({ release });
    await cloud.change({ release });
    await cloud.waitFor(
      () => isReady(cloud.controlPlane()) && recordAt(cloud.controlPlane(), 'status')['release'] === release,
    );

    const planned = plan.workloads.flatMap(({ object, pods }) =>
      object.startsWith('DaemonSet/') ? Array.from({ length: pods }, () => object) : [],
    );
    const replaced = listNodePods().flatMap(({ metadata }) =>
      oldPods.has(metadata.uid) ? [] : `DaemonSet/${metadata.ownerReferences?.[0]?.name}`,
    );
    expect(replaced.length).toBeGreaterThan(hosts.length);
    expect(planned.toSorted()).toEqual(replaced.toSorted());
  });

  it('reports in a plan that the last node has no room for its new Pod', async () => {
    const status = { allocatable: { memory: '100Mi' } };
    await cloud.admin.mergePatch(Builtin.Node, { name: hosts.at(-1)! }, { status }, { subresource: 'status' });
    expect((await planRestart()).holds).toMatchObject([
      { reason: 'Unschedulable', object: expect.stringMatching(/^Pod\/c-nova-(compute|libvirt)/) },
    ]);
  });

  it('guards a host through a failure, a drain and an operator restart, without mapping it again', async () => {
    const discovery = getJob('discover-hosts')?.metadata.uid;
    cloud.loseNode(second);
    await cloud.waitFor(cloud.drain(first));
    await cloud.withOperatorStopped(() => cloud.clock.advance(60_000));
    expect(getGuard(first)).toMatchObject({ spec: { replicas: 0 } });
    await cloud.admin.mergePatch(Builtin.Node, { name: first }, { spec: { unschedulable: false } });
    await cloud.waitFor(() => recordAt(nova(), 'status', 'machine', 'value')['NodeMaintenance'] === 'Idle');
    expect(listGuards().filter((guard) => recordAt(guard, 'spec')['replicas'] === 2)).toHaveLength(hosts.length);
    expect([getJob('discover-hosts')?.metadata.uid, getJob('deregister-hosts')]).toEqual([discovery, undefined]);
  });

  it('deregisters a removed host, and maps it again when it returns', async () => {
    const label = (value: string | null) =>
      cloud.admin.mergePatch(
        Builtin.Node,
        { name: first },
        { metadata: { labels: { 'openstack.k8s.io/compute': value } } },
      );
    const discovery = getJob('discover-hosts')?.metadata.uid;
    await label(null);
    await waitForGuards(hosts.length - 1);
    expect(hostsOfJob('deregister-hosts')).toBe(first);
    await label(`${namespace}.c-nova`);
    await waitForGuards(hosts.length);
    await cloud.waitFor(() => isReady(nova()));
    expect(getJob('discover-hosts')?.metadata.uid).not.toBe(discovery);
  });

  it('does not grow its checkpoint or status while 30 hosts are drained and removed', async () => {
    const leaving = hosts.slice(0, 30);
    const state = () => recordAt(nova(), 'status', 'machine', 'value')['NodeMaintenance'];
    const measure = () =>
      [cloud.get(Builtin.Secret, 'c-nova-db-password')?.metadata.annotations, recordAt(nova(), 'status')].map(
        (stored) => JSON.stringify(stored, (key, value: unknown) => (key === 'recorder' ? undefined : value)).length,
      );
    const before = measure();
    const waitFor = (isDone: () => boolean) =>
      cloud.waitFor(() => {
        expect(Math.max(...measure().map((bytes, index) => bytes - before[index]!))).toBeLessThan(4000);
        return isDone();
      });
    const label = async (names: string[], value: string | null) => {
      const metadata = { labels: { 'openstack.k8s.io/compute': value } };
      for (const name of names) await cloud.admin.mergePatch(Builtin.Node, { name }, { metadata });
    };

    const drains = leaving.map((host) => cloud.drain(host));
    await waitFor(() => drains.every((isDrained) => isDrained()) && state() === 'Drained');
    await cloud.clock.advance(60_000);
    expect(hostsOfJob('node-maintenance', 'CORDONED')).toBe(leaving.join());
    expect(measure()[0]! - before[0]!).toBeLessThan(300);
    const lastRun = getJob('node-maintenance')?.metadata.uid;
    await cloud.withOperatorStopped(() => cloud.clock.advance(1000));
    await cloud.clock.advance(60_000);
    expect([state(), getJob('node-maintenance')?.metadata.uid]).toEqual(['Drained', lastRun]);

    const deregistered = new Set<string>();
    await cloud.withOperatorStopped(async () => {
      await label(leaving, null);
      await cloud.clock.advance(120_000);
    });
    await waitFor(() => {
      for (const host of String(hostsOfJob('deregister-hosts') ?? '').match(/\S+/g) ?? []) deregistered.add(host);
      return listGuards().length === hosts.length - leaving.length && state() === 'Idle' && isReady(nova());
    });
    expect([...deregistered].sort()).toEqual(leaving);
    await cloud.clock.advance(60_000);
    expect(measure()[0]! - before[0]!).toBeLessThan(800);

    await label([first], `${namespace}.c-nova`);
    await cloud.waitFor(() => String(hostsOfJob('discover-hosts')).includes(first) && getGuard(first) !== undefined);
  });

  it('maps a host again that returns while many hosts are being deregistered', async () => {
    const label = (name: string, value: string | null) =>
      cloud.admin.mergePatch(Builtin.Node, { name }, { metadata: { labels: { 'openstack.k8s.io/compute': value } } });
    const discovery = getJob('discover-hosts')?.metadata.uid;
    const release = cloud.world.overridePodBehavior(({ metadata }) => metadata.name.includes('deregister-hosts'), {
      hang: true,
    });
    for (const host of hosts.slice(0, 12)) await label(host, null);
    await cloud.waitFor(() => hostsOfJob('deregister-hosts') === hosts.slice(0, 12).join(' '));
    await cloud.clock.advance(10_000);
    release();
    await label(first, `${namespace}.c-nova`);
    await cloud.waitFor(() => listGuards().length === hosts.length - 11 && isReady(nova()));
    expect(getJob('discover-hosts')?.metadata.uid).not.toBe(discovery);
    expect(hostsOfJob('discover-hosts')).toContain(first);
  });

  it('recreates the deleted guard of an unreachable host', async () => {
    cloud.loseNode(first);
    await cloud.waitFor(() => 'unreachable' in recordAt(nova(), 'status', 'nodes'));
    await cloud.admin.delete(Builtin.Deployment, refOf(getGuard(first)!));
    await cloud.waitFor(() => getGuard(first) !== undefined);
  });

  it('repairs a deleted and an edited guard, and updates all guards after a change of the spec', async () => {
    await cloud.admin.delete(Builtin.Deployment, refOf(getGuard(first)!));
    await cloud.admin.mergePatch(Builtin.Deployment, refOf(getGuard(second)!), { spec: { replicas: 1 } });
    await waitForGuards(hosts.length);
    expect(getGuard(second)).toMatchObject({ spec: { replicas: 2 } });
    await cloud.change({ nova: { podLabels: { team: 'compute' } } });
    await cloud.waitFor(() =>
      listGuards().every((guard) => 'team' in recordAt(guard, 'spec', 'template', 'metadata', 'labels')),
    );
  });
});
