import { describe, expect, it } from 'vitest';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { recordAt } from '../json.ts';
import { buildObject, getStatus, buildPodTemplate, createTestCluster } from '../test-fixtures.ts';

const ref = { name: 'a', namespace: 'default' };
const nodes = [
  { name: 'one', labels: { role: 'compute' } },
  { name: 'two', labels: { role: 'compute' } },
  { name: 'three' },
];

function daemonSet(spec: object = {}, pod: object = buildPodTemplate('a')): KubeObject {
  return buildObject(Builtin.DaemonSet, 'a', {
    spec: { selector: { matchLabels: { app: 'a' } }, template: pod, ...spec },
  });
}

async function createClusterWith(set: KubeObject) {
  const cluster = createTestCluster({ nodes });
  cluster.api.create(Builtin.DaemonSet, set);
  await cluster.clock.advance(5000);
  return cluster;
}

function podPlacements({ api }: Awaited<ReturnType<typeof createClusterWith>>): string[] {
  const pods = api.list(Builtin.Pod).items;
  return pods.map((pod) => `${String(recordAt(pod, 'spec')['nodeName'])} ${imageOf(pod)}`).sort();
}

function imageOf(pod: KubeObject): string {
  const [container] = recordAt(pod, 'spec')['containers'] as { image: string }[];
  return container?.image ?? '';
}

const computeTemplate = buildPodTemplate('a', {
  nodeSelector: { role: 'compute' },
  containers: [{ name: 'main', image: 'i:1' }],
});

describe('a DaemonSet', () => {
  it.each([true, false])('may propagate mounts to its node only from privileged containers (%s)', (privileged) => {
    const volumeMounts = [{ name: 'state', mountPath: '/state', mountPropagation: 'Bidirectional' }];
    const containers = [{ name: 'main', image: 'i:1', securityContext: { privileged }, volumeMounts }];
    const volumes = [{ name: 'state', hostPath: { path: '/state' } }];
    const { api } = createTestCluster({ nodes });
    const create = () => api.create(Builtin.DaemonSet, daemonSet({}, buildPodTemplate('a', { containers, volumes })));
    if (privileged) expect(create).not.toThrow();
    else
      expect(create).toThrow(
        'spec.template.spec.containers[0].volumeMounts[0].mountPropagation: Forbidden: Bidirectional mount propagation is available only to privileged containers',
      );
  });

  it('runs a Pod on every selected node and reports the same counts as the real controller', async () => {
    const cluster = await createClusterWith(daemonSet({}, computeTemplate));
    expect(podPlacements(cluster)).toEqual(['one i:1', 'two i:1']);
    expect(getStatus(cluster.api.find(Builtin.DaemonSet, ref))).toEqual({
      currentNumberScheduled: 2,
      desiredNumberScheduled: 2,
      numberAvailable: 2,
      numberMisscheduled: 0,
      numberReady: 2,
      observedGeneration: 1,
      updatedNumberScheduled: 2,
    });
  });

  it('adds and removes Pods when node labels change', async () => {
    const cluster = await createClusterWith(daemonSet({}, computeTemplate));
    cluster.api.mergePatch(Builtin.Node, { name: 'three' }, { metadata: { labels: { role: 'compute' } } });
    cluster.api.mergePatch(Builtin.Node, { name: 'one' }, { metadata: { labels: { role: null } } });
    await cluster.clock.advance(60_000);
    expect(podPlacements(cluster)).toEqual(['three i:1', 'two i:1']);
  });

  it('skips a node with an untolerated taint but runs on a cordoned node', async () => {
    const cluster = createTestCluster({ nodes });
    const taint = (key: string) => ({ spec: { taints: [{ key, effect: 'NoSchedule' }] } });
    cluster.api.mergePatch(Builtin.Node, { name: 'one' }, taint('gpu'));
    cluster.api.mergePatch(Builtin.Node, { name: 'two' }, taint('node.kubernetes.io/unschedulable'));
    cluster.api.create(Builtin.DaemonSet, daemonSet());
    await cluster.clock.advance(5000);
    expect(podPlacements(cluster).map((placement) => placement.split(' ')[0])).toEqual(['three', 'two']);
  });

  it('replaces Pods one at a time and pauses while a new Pod is not ready', async () => {
    const cluster = await createClusterWith(daemonSet({}, computeTemplate));
    const undo = cluster.overridePodBehavior((pod) => imageOf(pod) === 'i:2', { neverReady: true });
    const imagePatch = {
      spec: { template: { spec: { containers: [{ name: 'main', image: 'i:2', readinessProbe: {} }] } } },
    };
    cluster.api.mergePatch(Builtin.DaemonSet, ref, imagePatch);
    await cluster.clock.advance(120_000);
    expect(podPlacements(cluster).filter((placement) => placement.endsWith('i:2'))).toHaveLength(1);
    expect(getStatus(cluster.api.find(Builtin.DaemonSet, ref))).toMatchObject({ numberReady: 1, numberUnavailable: 1 });
    undo();
    await cluster.clock.advance(120_000);
    expect(podPlacements(cluster)).toEqual(['one i:2', 'two i:2']);
  });

  it('replaces only deleted Pods with the OnDelete strategy', async () => {
    const cluster = await createClusterWith(daemonSet({ updateStrategy: { type: 'OnDelete' } }, computeTemplate));
    cluster.api.mergePatch(Builtin.DaemonSet, ref, { spec: { template: { metadata: { labels: { x: 'y' } } } } });
    const [deleted, other] = cluster.api.list(Builtin.Pod).items.map(({ metadata }) => metadata);
    cluster.api.delete(Builtin.Pod, deleted!);
    await cluster.clock.advance(60_000);
    const pods = cluster.api.list(Builtin.Pod).items;
    expect(pods).toHaveLength(2);
    expect(pods.find(({ metadata }) => metadata.name === other?.name)?.metadata.labels?.['x']).toBeUndefined();
    expect(pods.find(({ metadata }) => metadata.name !== other?.name)?.metadata.labels?.['x']).toBe('y');
  });
});
