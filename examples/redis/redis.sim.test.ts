/** The model-based tests of the Redis operator. */
import { Builtin } from 'openstack-operator';
import { assertModel, type Invariant, type LastingCondition } from 'openstack-operator/testing';
import { it, vi } from 'vitest';
import { redisBackup } from './backup.ts';
import { redis } from './redis.ts';

vi.setConfig({ testTimeout: 1_800_000 });

const isNew = (spec?: { containers: { image?: string }[] }) => spec?.containers[0]?.image?.endsWith(':8.0') === true;

// The generation tells an update from the recreation of a deleted primary, which cannot wait for the replicas.
const upgradesReplicasFirst: Invariant = (cluster) => {
  const primary = cluster.get(Builtin.StatefulSet, 'redis-primary');
  if (!isNew(primary?.spec?.template.spec) || primary?.metadata.generation === 1) return true;
  return cluster.list(Builtin.Pod, { 'app.kubernetes.io/component': 'replica' }).every(({ spec }) => isNew(spec));
};

const outageOf = (component: string, outcome: LastingCondition['outcome']): LastingCondition => ({
  start: (cluster) => cluster.injectPodFault({ 'app.kubernetes.io/component': component }, 'neverReady'),
  outcome,
});

it('a Redis upgrades its replicas before its primary', () =>
  assertModel(redis, {
    spec: { version: '7.0' },
    specChanges: [{ version: '8.0' }],
    invariants: { 'the primary is upgraded last': upgradesReplicasFirst },
    conditions: { 'the replicas are down': outageOf('replica', 'stalls') },
    command: 'TEST_TIER=nightly npm run test:sim -- examples',
  }));

it('a RedisBackup runs once, and needs only the primary', () =>
  assertModel(redisBackup, {
    kinds: [redis],
    objects: [
      { apiVersion: 'redis.example.com/v1', kind: 'Redis', metadata: { name: 'cache' }, spec: { version: '7.0' } },
    ],
    spec: { redis: 'cache' },
    conditions: {
      'the replicas are down': outageOf('replica', 'completes'),
      'the primary is down': outageOf('primary', 'stalls'),
    },
    command: 'TEST_TIER=nightly npm run test:sim -- examples',
  }));
