import { describe, expect, it } from 'vitest';
import { Builtin } from '../../../kube/object.ts';
import { buildDeployment, buildObject, buildPodTemplate, createTestCluster } from '../test-fixtures.ts';

const ports = [{ name: 'web', containerPort: 80 }];
const pod = buildPodTemplate('a', { containers: [{ name: 'main', image: 'i:1', ports, readinessProbe: {} }] });
const service = buildObject(Builtin.Service, 'a', {
  spec: { selector: { app: 'a' }, ports: [{ name: 'http', port: 8080, targetPort: 'web' }] },
});

async function createClusterWithService() {
  const cluster = createTestCluster();
  cluster.api.create(Builtin.Service, service);
  cluster.api.create(Builtin.Deployment, buildDeployment('a', { replicas: 2 }, pod));
  await cluster.clock.advance(10_000);
  return cluster;
}

function getSlice({ api }: Awaited<ReturnType<typeof createClusterWithService>>) {
  const { items } = api.list(Builtin.EndpointSlice, { labelSelector: 'kubernetes.io/service-name=a' });
  expect(items.length).toBeLessThanOrEqual(1);
  return items[0] as { endpoints?: { conditions: { ready: boolean } }[] | null; ports?: unknown } | undefined;
}

describe('an EndpointSlice', () => {
  it('lists the addresses of the selected Pods and resolves named ports', async () => {
    const cluster = await createClusterWithService();
    const slice = getSlice(cluster);
    expect(slice?.ports).toEqual([{ name: 'http', port: 80, protocol: 'TCP' }]);
    expect(slice?.endpoints).toHaveLength(2);
    expect(slice?.endpoints?.[0]).toMatchObject({
      addresses: [expect.stringMatching(/^10\./)],
      conditions: { ready: true, serving: true, terminating: false },
      nodeName: 'sandbox-node',
      targetRef: { kind: 'Pod', namespace: 'default' },
    });
  });

  it('marks unready Pods as not ready unless publishNotReadyAddresses is set', async () => {
    const cluster = await createClusterWithService();
    cluster.overridePodBehavior(() => true, { neverReady: true });
    for (const { metadata } of cluster.api.list(Builtin.Pod).items) cluster.api.delete(Builtin.Pod, metadata);
    await cluster.clock.advance(60_000);
    expect(getSlice(cluster)?.endpoints?.map(({ conditions }) => conditions.ready)).toEqual([false, false]);
    cluster.api.mergePatch(
      Builtin.Service,
      { name: 'a', namespace: 'default' },
      { spec: { publishNotReadyAddresses: true } },
    );
    await cluster.clock.advance(1000);
    expect(getSlice(cluster)?.endpoints?.map(({ conditions }) => conditions.ready)).toEqual([true, true]);
  });

  it('is recreated after deletion and is deleted with its Service', async () => {
    const cluster = await createClusterWithService();
    const { items } = cluster.api.list(Builtin.EndpointSlice);
    cluster.api.delete(Builtin.EndpointSlice, items[0]!.metadata);
    await cluster.clock.advance(1000);
    expect(getSlice(cluster)?.endpoints).toHaveLength(2);
    cluster.api.delete(Builtin.Service, { name: 'a', namespace: 'default' });
    await cluster.clock.advance(10_000);
    expect(getSlice(cluster)).toBeUndefined();
  });
});
