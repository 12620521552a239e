import { beforeEach, describe, expect, it } from 'vitest';
import type { TestCluster } from '../../../../test/support/test-cluster.ts';
import {
  startClusteredResourceFixture,
  type ClusteredResourceFixture,
} from '../../../../test/support/clustered-resource.ts';
import { Builtin } from '../../../kube/object.ts';

let cloud: TestCluster;
let podEvents: string[];
let waitUntilSettled: ClusteredResourceFixture['waitUntilSettled'];

const serviceNames = (): string[] =>
  cloud.world.api.store
    .list(Builtin.Service, 'default')
    .map(({ metadata }) => metadata.name)
    .filter((name) => name.startsWith('q'))
    .sort();

beforeEach(async () => {
  ({
    cluster: cloud,
    log: podEvents,
    waitUntilSettled,
  } = await startClusteredResourceFixture('RabbitMQ', 'q', /^q-\d$/));
});

describe('A RabbitMQ cluster', () => {
  it('starts all members in parallel and creates a Service for each', async () => {
    await cloud.apply('RabbitMQ', 'q', { clusterEnabled: true, replicas: 3 });
    await waitUntilSettled();
    expect(podEvents).toEqual(['ADDED q-0', 'ADDED q-1', 'ADDED q-2']);
    expect(serviceNames()).toEqual(['q', 'q-0', 'q-1', 'q-2']);
  });

  it('deletes a Pod only after its broker has left the cluster', async () => {
    await cloud.apply('RabbitMQ', 'q', {});
    await waitUntilSettled();
    await cloud.apply('RabbitMQ', 'q', { clusterEnabled: true, replicas: 3 });
    await waitUntilSettled();
    expect(podEvents).toEqual(['ADDED q-0', 'DELETED q-0', 'ADDED q-0', 'ADDED q-1', 'ADDED q-2']);
    podEvents.length = 0;
    await cloud.apply('RabbitMQ', 'q', { clusterEnabled: true, replicas: 1 });
    const undo = cloud.world.overridePodBehavior((pod) => pod.metadata.name === 'q-2', { neverReady: false });
    await cloud.clock.advance(300_000);
    expect(podEvents).toEqual([]);
    undo();
    await waitUntilSettled();
    expect(podEvents).toEqual(['DELETED q-2', 'DELETED q-1']);
  });
});
