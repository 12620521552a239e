import { describe, expect, it } from 'vitest';
import type { KubeClient } from '../../kube/client.ts';
import { Builtin, ofType, type KubeObject } from '../../kube/object.ts';
import { kinds } from '../../machines/index.ts';
import { defaultOperatorConfig as settings } from '../../machines/openstack/operator.ts';
import { createTestCluster, namespace } from '../../testing/test-cluster.ts';
import { findInsufficientResources, sumRequestsOnNode } from '../sandbox/controllers/node-resources.ts';
import { readClusterCopy } from './cluster-copy.ts';
import { Simulation } from './simulation.ts';

/** Copies a cluster that has the objects. Also returns the number of Pods that the API server has sent. */
async function startCopy(objects: readonly KubeObject[], maxObjects = Infinity) {
  const { world, admin } = await createTestCluster({ kinds });
  world.pause();
  world.import(objects);
  const sent = { pods: 0 };
  const list: KubeClient['list'] = (type, options) =>
    admin.list(type, {
      ...options,
      transformItem: (item) => {
        if (item.kind === 'Pod') sent.pods++;
        return options?.transformItem?.(item);
      },
    });
  const options = { namespace, operatorNamespace: 'operator', settings, time: 0 };
  return { sent, copy: readClusterCopy({ ...admin, list }, kinds, options, { maxObjects, advice: 'Advice.' }) };
}

function build(kind: string, name: string, metadata: object = {}, fields: object = {}): KubeObject {
  const apiVersion = ['Deployment', 'ReplicaSet'].includes(kind) ? 'apps/v1' : 'v1';
  return { apiVersion, kind, metadata: { name, namespace, uid: name, ...metadata }, ...fields };
}

const ownedBy = (uid: string) => ({ ownerReferences: [{ apiVersion: 'apps/v1', kind: 'Owner', name: uid, uid }] });
const revision = (number: number) => ({ annotations: { 'deployment.kubernetes.io/revision': String(number) } });
const buildPods = (count: number, image: (index: number) => string = () => 'a') =>
  Array.from({ length: count }, (_, index) => {
    const labels = { 'controller-revision-hash': image(index) };
    const spec = { nodeName: `node-${index}`, containers: [{ name: 'agent', image: image(index) }] };
    return build('Pod', `agent-${1000 + index}`, { labels }, { spec });
  });

describe('readClusterCopy', () => {
  it('reads all pages, and stores the containers of each revision of a DaemonSet once', async () => {
    const { copy } = await startCopy(buildPods(1100, (index) => (index % 2 === 0 ? 'old' : 'new')));
    const pods = (await copy).objects.flatMap((object) => ofType(Builtin.Pod, object) ?? []);
    expect(pods).toHaveLength(1100);
    expect(new Set(pods.map(({ spec }) => spec?.containers)).size).toBe(2);
  });

  it('omits only the old ReplicaSets that have no Pod', async () => {
    const replicaSet = (name: string, number: number, replicas: number) =>
      build('ReplicaSet', name, { ...ownedBy('app'), ...revision(number) }, { spec: { replicas } });
    const { copy } = await startCopy([
      build('Deployment', 'app', revision(4)),
      replicaSet('idle', 1, 0),
      replicaSet('stopping', 2, 0),
      replicaSet('running', 3, 1),
      replicaSet('current', 4, 0),
      build('Pod', 'pod', ownedBy('stopping')),
    ]);
    const names = (await copy).objects.filter(({ kind }) => kind === 'ReplicaSet').map(({ metadata }) => metadata.name);
    expect(names).toEqual(['current', 'running', 'stopping']);
  });

  it('keeps the requests and the number of the Pods of other namespaces in one Pod for each node', async () => {
    const containers = [{ name: 'app', resources: { requests: { cpu: '100m', memory: '200Gi' } } }];
    const fields = { spec: { nodeName: 'sandbox-node', containers }, status: { phase: 'Running' } };
    const others = ['a', 'b'].map((name) => build('Pod', name, { namespace: name }, fields));
    const copy = await (await startCopy(others)).copy;
    expect(copy.objects.filter(({ kind }) => kind === 'Pod')).toHaveLength(1);

    const simulation = new Simulation(kinds, copy);
    const { api } = simulation.world;
    const node = api.get(Builtin.Node, { name: 'sandbox-node' });
    const requested = sumRequestsOnNode(api, node);
    simulation.stop();
    expect(requested).toEqual({ cpu: 0.2, memory: 400 * 2 ** 30, pods: 2 });
    expect(findInsufficientResources(others[0]!, node, requested)).toEqual(['Insufficient memory']);
  });

  it('refuses too many objects after the first page', async () => {
    const { copy, sent } = await startCopy(buildPods(1100), 1000);
    await expect(copy).rejects.toThrow(/more than 1000 objects.* Advice\.$/);
    expect(sent.pods).toBe(500);
  });

  it('counts a large object as several objects', async () => {
    const withData = (bytes: number) => [build('ConfigMap', 'large', {}, { data: { file: 'x'.repeat(bytes) } })];
    await expect((await startCopy(withData(1000), 50)).copy).resolves.toBeDefined();
    await expect((await startCopy(withData(500_000), 50)).copy).rejects.toThrow('more than 50 objects');
  });
});
