import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { startComputeCluster, type ComputeCluster } from '../../../../test/support/compute-cluster.ts';
import { isReady, namespace } from '../../../../test/support/test-cluster.ts';
import { Builtin, refOf } from '../../../kube/object.ts';
import { recordAt, recordsAt } from '../../../sandbox/json.ts';

const hosts = Array.from({ length: 36 }, (_, index) => `hypervisor-${index + 10}.${'r'.repeat(36)}.example.test`);
const [first = '', second = ''] = hosts;
let cloud: ComputeCluster;

const nova = () => cloud.cr('Nova', 'c-nova');
const listGuards = () =>
  cloud.world.api.store.list(Builtin.Deployment, namespace).filter(({ metadata }) => metadata.name.includes('guard'));
const getGuard = (host: string) => listGuards().find((guard) => JSON.stringify(guard['spec']).includes(host));
const getJob = (id: string) => cloud.get(Builtin.Job, `c-nova-${id}`);
const hostsOfJob = (id: string) =>
  recordsAt(recordsAt(getJob(id), 'spec', 'template', 'spec', 'containers')[0], 'env').find(
    ({ name }) => name === 'HOSTS',
  )?.['value'];
const waitForGuards = (count: number) =>
  cloud.waitFor(
    () => listGuards().filter((guard) => recordAt(guard, 'status')['readyReplicas'] === 2).length === count,
  );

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

  it('guards a host through a failure, a drain and an operator restart, without mapping it again', async () => {
    const discovery = getJob('discover-hosts')?.metadata.uid;
    cloud.loseNode(second);
    await cloud.waitFor(cloud.drain(first));
    await cloud.withOperatorStopped(() => cloud.clock.advance(60_000));
    expect(getGuard(first)).toBeUndefined();
    await cloud.admin.mergePatch(Builtin.Node, { name: first }, { spec: { unschedulable: false } });
    await cloud.waitFor(() => recordAt(nova(), 'status', 'machine', 'value')['NodeMaintenance'] === 'Idle');
    expect(listGuards()).toHaveLength(hosts.length);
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
