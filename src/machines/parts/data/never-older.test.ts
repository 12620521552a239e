import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { conditionOf, isReady, namespace, testCloud, type TestCloud } from '../../../../test/support/cloud.ts';
import { mentioning } from '../../../../test/support/messages.ts';
import { Builtin } from '../../../kube/object.ts';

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
const isRefused = (kind: string): boolean => stalled(kind)?.reason === 'ReleaseRefused';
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
