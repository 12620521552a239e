import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { isReady, namespace, withOther } from '../../test/support/cloud.ts';
import { at, cloudWith } from '../../test/support/keystone-cloud.ts';
import { Builtin } from '../kube/object.ts';
import { Annotation, Label } from '../machines/engine/annotations.ts';

let up: Awaited<ReturnType<typeof cloudWith>>;
beforeEach(async () => {
  up = await cloudWith();
});
afterEach(() => up.end());

const keys = 'keystone-fernet-keys';

const dataOf = (name: string) => (up.cloud.get(Builtin.Secret, name)?.['data'] ?? {}) as Record<string, string>;
const annotateKeys = (rotatedAt: string) =>
  up.cloud.admin.mergePatch(Builtin.Secret, at(keys), {
    metadata: { annotations: { [Annotation.rotatedAt]: rotatedAt } },
  });
const rotate = (kind: string, request: string) =>
  up.cloud.admin.mergePatch(up.cloud.typeOf(kind), at(kind.toLowerCase()), {
    metadata: { annotations: { [Annotation.rotate]: request } },
  });

/** Returns `type/reason` of the Events that mention an object. */
function eventsAbout(object: string): string[] {
  return up.cloud.world.api.store
    .list(Builtin.Event, namespace)
    .filter((event) => event['action'] !== 'Transition' && String(event['note']).includes(object))
    .map((event) => `${String(event['type'])}/${String(event['reason'])}`);
}

async function settle(): Promise<void> {
  await up.cloud.clock.advance(300_000);
  expect(up.isUp()).toBe(true);
}

it('regenerates deleted Fernet token keys and records a Warning Event', async () => {
  const [before, pods] = [dataOf(keys), up.pods()];
  await up.cloud.admin.delete(Builtin.Secret, at(keys));
  await settle();
  expect(Object.keys(dataOf(keys))).toEqual(['0', '1']);
  expect(Object.values(before)).not.toContain(dataOf(keys)['1']);
  expect(eventsAbout(`Secret/${keys}`)).toEqual(['Warning/SecretRegenerated']);
  expect([up.pods(), up.begun]).toEqual([pods, []]);
});

it('rotates the root password of MariaDB, and updates the server and the login file of Jobs', async () => {
  const password = () => atob(dataOf('mariadb-root-password')['password'] ?? '');
  const server = () => up.cloud.get(Builtin.Pod, 'mariadb-0')?.metadata.uid;
  const [oldPassword, oldServer] = [password(), server()];
  await rotate('MariaDB', 'root-password=1');
  await settle();
  expect(password()).not.toBe(oldPassword);
  expect(server()).not.toBe(oldServer);
  const files = Object.entries(dataOf('mariadb-config'));
  const filesWith = (value: string) => files.filter(([, data]) => atob(data).includes(value)).map(([name]) => name);
  expect([filesWith(password()).toSorted(), filesWith(oldPassword)]).toEqual([['admin.cnf', 'init.sql'], []]);
  expect(up.begun).toEqual([]);
});

it('rotates the token cache key of a service without changing its password', async () => {
  await up.cloud.apply('Placement', 'placement');
  await settle();
  const before = dataOf('placement-service-password');
  await rotate('Placement', 'cache-key=1');
  await settle();
  const { password, 'cache-key': key = '' } = dataOf('placement-service-password');
  expect(password).toBe(before['password']);
  expect(key).not.toBe(before['cache-key']);
  expect(atob(dataOf('placement-config')['placement.conf'] ?? '')).toContain(atob(key));
  expect(isReady(up.cloud.cr('Placement', 'placement'))).toBe(true);
});

describe('a rotated-at annotation in the future', () => {
  it('does not cause a false Rotated Event, a Degraded state or a hot loop', async () => {
    await annotateKeys(new Date(up.cloud.clock.now() + 3_600_000).toISOString());
    up.kill();
    let reads = 0;
    const client = up.cloud.world.client();
    const get: typeof client.get = (type, ref, options) => {
      if (ref.name === keys) reads += 1;
      return client.get(type, ref, options);
    };
    await up.start({ client: withOther(client, { get }) });
    await rotate('Keystone', 'fernet-keys=1');
    await settle();
    expect(Object.keys(dataOf(keys)).toSorted()).toEqual(['0', '1', '2']);
    expect(eventsAbout(`Secret/${keys}`)).toEqual(['Normal/Rotated']);
    expect(JSON.stringify(up.cloud.cr('Keystone', 'keystone')?.['status'])).not.toContain('Degraded');
    expect(reads).toBe(1);
  });

  it.each(['2999-01-01T00:00:00Z', 'not a time'])('does not stop scheduled rotations: %s', async (rotatedAt) => {
    await annotateKeys(rotatedAt);
    await settle();
    expect(Object.keys(dataOf(keys))).toHaveLength(3);
    const stored = up.cloud.get(Builtin.Secret, keys)?.metadata.annotations?.[Annotation.rotatedAt];
    expect(Date.parse(stored ?? '')).toBeLessThanOrEqual(up.cloud.clock.now());
  });
});

describe('an action that turns out to be unnecessary', () => {
  it.each([
    { type: Builtin.Secret, name: keys },
    { type: Builtin.Deployment, name: 'memcached' },
  ])('does not report that $name was recreated when it only lost its label', async ({ type, name }) => {
    await up.cloud.admin.mergePatch(type, at(name), { metadata: { labels: { [Label.managedBy]: null } } });
    await settle();
    expect(up.cloud.get(type, name)?.metadata.labels).toHaveProperty([Label.managedBy]);
    expect(eventsAbout(`${type.kind}/${name}`)).toEqual([]);
  });
});
