import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { conditionOf, isReady, namespace, testCloud, type TestCloud } from '../../../../test/support/cloud.ts';
import { clusterOf } from '../../../../test/support/clusters.ts';
import { mentioning } from '../../../../test/support/messages.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { Annotation } from '../../engine/annotations.ts';

const mine = 'quay.io/openstack.kolla';
let cloud: TestCloud;
let operator: { kill(): void };
beforeEach(async () => {
  cloud = await testCloud();
  operator = await cloud.start();
});
afterEach(() => {
  operator.kill();
  cloud.world.stop();
});

const isUp = (kind: string): boolean => isReady(cloud.cr(kind, 'a'));
const stalled = (kind: string) => conditionOf(cloud.cr(kind, 'a'), 'Stalled');
const isRefused = (kind: string): boolean => stalled(kind)?.reason === 'IncompatibleRelease';
const set = () => cloud.get(Builtin.StatefulSet, 'a');

describe.each([
  { kind: 'MariaDB', now: `${mine}/mariadb-server:2025.1-x`, before: `${mine}/mariadb-server:2024.2-x` },
  { kind: 'RabbitMQ', now: `${mine}/rabbitmq:4.1.3`, before: `${mine}/rabbitmq:4.0.9` },
])('an older image of $kind on newer data', ({ kind, now, before }) => {
  beforeEach(async () => {
    await cloud.apply(kind, 'a', { image: now });
    expect(await cloud.clock.until(() => isUp(kind), 600_000)).toBe(true);
  });

  it('is refused with what to write, and what runs goes on', async () => {
    const running = set()?.metadata.generation;
    await cloud.apply(kind, 'a', { image: before });
    expect(await cloud.clock.until(() => isRefused(kind), 10_000)).toBe(true);
    const last = /:([0-9]+\.[0-9]+)/.exec(now)![1]!;
    expect(stalled(kind)?.message).toEqual(mentioning('PersistentVolumeClaim/data-a-0', 'spec.image', last));
    await cloud.clock.advance(600_000);
    expect(set()?.metadata.generation).toBe(running);
    await cloud.apply(kind, 'a', { image: now });
    expect(await cloud.clock.until(() => isUp(kind), 10_000)).toBe(true);
  });

  it('is refused also to a new resource that takes the data back', async () => {
    await cloud.admin.delete(cloud.typeOf(kind), { namespace, name: 'a' });
    expect(await cloud.clock.until(() => cloud.cr(kind, 'a') === undefined && set() === undefined, 600_000)).toBe(true);
    await cloud.apply(kind, 'a', { image: before });
    expect(await cloud.clock.until(() => isRefused(kind), 10_000)).toBe(true);
    expect(set()).toBeUndefined();
  });
});

describe.each([
  {
    kind: 'MariaDB',
    older: `${mine}/mariadb-server:10.11`,
    newer: `${mine}/mariadb-server:11.8`,
    checkpoint: 'a-root-password',
  },
  { kind: 'RabbitMQ', older: `${mine}/rabbitmq:4.0.9`, newer: `${mine}/rabbitmq:4.1.3`, checkpoint: 'a-credentials' },
])('reverting the image of $kind during a rollout', ({ kind, older, newer, checkpoint }) => {
  const runs = (object: KubeObject | undefined, image: string) =>
    JSON.stringify(object?.['spec'] ?? {}).includes(`"${image}"`);
  const specOf = (members: number) => (members === 1 ? {} : { ...clusterOf[kind]!(members), spread: 'Preferred' });
  async function deploy(members: number, image: string): Promise<void> {
    await cloud.apply(kind, 'a', { ...specOf(members), image });
    await cloud.clock.advance(300_000);
  }

  it.each([1, 3])('is rejected once a Pod has started the new version, with %i replicas', async (members) => {
    await deploy(members, older);
    cloud.world.behave((pod) => runs(pod, newer) && pod.metadata.name === 'a-0', { neverReady: true });
    await deploy(members, newer);
    await deploy(members, older);
    expect(isRefused(kind)).toBe(true);
    expect(runs(set(), newer)).toBe(true);
  });

  it.each([1, 3])('is accepted if the new image could not be pulled, with %i replicas', async (members) => {
    await deploy(members, older);
    cloud.world.behave((pod) => runs(pod, newer), { imageMissing: true });
    await deploy(members, newer);
    expect(isUp(kind)).toBe(false);
    await deploy(members, older);
    expect(isUp(kind) && runs(set(), older)).toBe(true);
  });

  it('is rejected if the operator was down while the new version ran, and the StatefulSet is gone', async () => {
    await deploy(1, older);
    cloud.world.api.store.subscribe(Builtin.StatefulSet, ({ object }) => {
      if (runs(object, newer)) operator.kill();
    });
    await deploy(1, newer);
    await cloud.admin.delete(Builtin.StatefulSet, { namespace, name: 'a' });
    await deploy(1, older);
    operator = await cloud.start();
    await cloud.clock.advance(60_000);
    expect(isRefused(kind)).toBe(true);
    expect(set()).toBeUndefined();
  });

  it('is rejected after member 0 has lost its volume', async () => {
    await deploy(3, newer);
    await deploy(0, newer);
    await cloud.admin.delete(Builtin.PersistentVolumeClaim, { namespace, name: 'data-a-0' });
    await deploy(3, older);
    expect(isRefused(kind)).toBe(true);
    expect(cloud.get(Builtin.Pod, 'a-1')).toBeUndefined();
  });

  it('is rejected after the status and the checkpoint were lost', async () => {
    await deploy(3, newer);
    operator.kill();
    const patch = { metadata: { annotations: { [Annotation.record]: null } } };
    await cloud.admin.mergePatch(Builtin.Secret, { namespace, name: checkpoint }, patch);
    await cloud.admin.mergePatch(
      cloud.typeOf(kind),
      { namespace, name: 'a' },
      { status: null },
      { subresource: 'status' },
    );
    await deploy(3, older);
    operator = await cloud.start();
    await cloud.clock.advance(60_000);
    expect(isRefused(kind)).toBe(true);
    expect(runs(set(), newer)).toBe(true);
  });
});

it.each([
  { what: 'of the same version', image: `${mine}/mariadb-server:11.4.1` },
  { what: 'of a later one', image: `${mine}/mariadb-server:11.8.2` },
  { what: 'that does not say its version', image: `${mine}/mariadb-server:mine` },
  { what: 'that says the release of OpenStack instead', image: `${mine}/mariadb-server:2025.1-x` },
])('an image $what is rolled out', async ({ image }) => {
  await cloud.apply('MariaDB', 'a', { image: `${mine}/mariadb-server:11.4.9` });
  expect(await cloud.clock.until(() => isUp('MariaDB'), 600_000)).toBe(true);
  await cloud.apply('MariaDB', 'a', { image });
  const isIt = () => JSON.stringify(set()?.['spec']).includes(`"${image}"`) && isUp('MariaDB');
  expect(await cloud.clock.until(isIt, 600_000)).toBe(true);
});
