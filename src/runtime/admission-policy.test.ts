import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { mentions } from '../../test/support/messages.ts';
import { valueAtPath } from '../../test/scenarios/harness.ts';
import {
  conditionOf,
  isReady,
  namespace,
  createTestCluster,
  type TestCluster,
} from '../../test/support/test-cluster.ts';
import type { KubeClient } from '../kube/client.ts';
import { Builtin, type KubeObject, type ResourceType } from '../kube/object.ts';
import { defaultOperatorConfig } from '../machines/openstack/operator.ts';

/** A mutating admission policy that is applied to each written object. */
type Policy = (object: KubeObject) => KubeObject;

let cloud: TestCluster;
let operator: { kill(): void } | undefined;
let policy: Policy | undefined;
let writes = 0;

const client = (): KubeClient =>
  new Proxy(cloud.world.client(), {
    get: (target, name: keyof KubeClient) => {
      if (name !== 'apply' && name !== 'create') return target[name].bind(target);
      return async (type: ResourceType, object: KubeObject, options?: never) => {
        if (object.kind === 'Deployment') writes += 1;
        return target[name](type, policy?.(object) ?? object, options);
      };
    },
  });

/** Returns a policy that replaces text in the JSON of Deployments. */
const replaceInDeployments =
  (from: string | RegExp, to: string): Policy =>
  (object) =>
    object.kind === 'Deployment' ? (JSON.parse(JSON.stringify(object).replaceAll(from, to)) as KubeObject) : object;

const condition = (type: string) => conditionOf(cloud.cr('Memcached', 'memcached'), type);
const isMemcachedReady = (): boolean => isReady(cloud.cr('Memcached', 'memcached'));
const start = async (settings = {}): Promise<void> => {
  operator = await cloud.start({ client: client(), settings: { ...defaultOperatorConfig, ...settings } });
};

beforeEach(async () => {
  cloud = await createTestCluster();
  writes = 0;
  policy = undefined;
});
afterEach(() => cloud.stop());

describe('an admission policy', () => {
  const toMirror = replaceInDeployments('quay.io/openstack.kolla', 'mirror.example/kolla');

  it('that rewrites images to a mirror is reported with both images and the flag to set, without a write loop', async () => {
    policy = toMirror;
    await start();
    await cloud.apply('Memcached', 'memcached');
    expect(await cloud.clock.advanceUntil(() => condition('Stalled')?.status === 'True', 30_000)).toBe(true);
    expect(condition('Stalled')?.reason).toBe('Overridden');
    expect(condition('Stalled')?.message).toMatch(
      mentions('containers[memcached].image', 'mirror.example/kolla/', 'quay.io/openstack.kolla/'),
    );
    expect(condition('Ready')?.message).toMatch(/--image-prefix mirror\.example\/kolla(?![\w/])/);
    await cloud.clock.advance(3_600_000);
    expect(writes).toBeLessThan(7);
  });

  it.each([
    { description: 'the policy is removed', isMirrored: false },
    { description: 'the operator is configured to use the mirror', isMirrored: true },
  ])('no longer stalls the resource once $description', async ({ isMirrored }) => {
    policy = toMirror;
    await start();
    await cloud.apply('Memcached', 'memcached');
    await cloud.clock.advance(60_000);
    expect(isMemcachedReady()).toBe(false);
    if (isMirrored) {
      operator?.kill();
      await start({ imagePrefix: 'mirror.example/kolla' });
    } else policy = undefined;
    expect(await cloud.clock.advanceUntil(isMemcachedReady, 600_000)).toBe(true);
    expect(condition('Stalled')?.status).toBe('False');
  });

  it.each([
    {
      description: 'appends a digest to each tag',
      mutate: replaceInDeployments(/(:2025\.1[^"]*)"/g, `$1@sha256:${'0'.repeat(64)}"`),
    },
    {
      description: 'appends a toleration',
      mutate: replaceInDeployments('"tolerations":[', '"tolerations":[{"key":"b","operator":"Exists"},'),
    },
  ])('that $description is tolerated, and the resource becomes Ready after one write', async ({ mutate }) => {
    policy = mutate;
    await start();
    await cloud.apply('Memcached', 'memcached', { tolerations: [{ key: 'a', operator: 'Exists' }] });
    expect(await cloud.clock.advanceUntil(isMemcachedReady, 60_000)).toBe(true);
    await cloud.clock.advance(600_000);
    expect([isMemcachedReady(), writes]).toEqual([true, 1]);
  });
});

it('a single manual change to a field is reverted immediately', async () => {
  await start();
  await cloud.apply('Memcached', 'memcached');
  expect(await cloud.clock.advanceUntil(isMemcachedReady, 60_000)).toBe(true);
  const replicas = () => valueAtPath(cloud.get(Builtin.Deployment, 'memcached'), 'spec.replicas');
  await cloud.admin.mergePatch(Builtin.Deployment, { namespace, name: 'memcached' }, { spec: { replicas: 3 } });
  expect(replicas()).toBe(3);
  expect(await cloud.clock.advanceUntil(() => replicas() === 1, 1000)).toBe(true);
});
