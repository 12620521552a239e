import { describe, expect, it } from 'vitest';
import { conditionOf, isReady, namespace } from '../../test/support/cloud.ts';
import { at, cloudWith } from '../../test/support/keystone-cloud.ts';
import { mentions } from '../../test/support/messages.ts';
import { Builtin, type KubeObject } from '../kube/object.ts';

type Up = Awaited<ReturnType<typeof cloudWith>>;

/** With a Glance, too, that is up. */
async function withGlance(...given: Parameters<typeof cloudWith>) {
  const up = await cloudWith(...given);
  const { cloud } = up;
  const glance = async (spec: object = {}): Promise<void> => {
    await cloud.apply('Glance', 'glance', { storage: { size: '1Gi' }, ...spec });
    expect(await cloud.clock.until(() => isAllReady(up), 600_000)).toBe(true);
    // What is noticed a moment later is mended, too.
    await cloud.clock.advance(600_000);
    expect(isAllReady(up)).toBe(true);
  };
  await glance();
  return { ...up, glance };
}

const isAllReady = ({ cloud, isUp }: Up): boolean => isUp() && isReady(cloud.cr('Glance', 'glance'));

/** Runs this, and says which Jobs it began. */
async function begunBy(up: Up, what: () => Promise<unknown>): Promise<string[]> {
  up.begun.splice(0);
  await what();
  return [...new Set(up.begun)].sort();
}

const all = ['glance-db-create', 'glance-db-sync', 'glance-endpoint-create'];

async function remove(up: Up, kind: string): Promise<void> {
  await up.remove(kind);
  expect(await up.isGone(kind)).toBe(true);
}

/** Deletes MariaDB's volume, and says of the new one what a person would. Resolves to its uid. */
async function replaceData({ cloud }: Up, how: 'empty' | 'restored'): Promise<string> {
  const claim = () => cloud.get(Builtin.PersistentVolumeClaim, 'data-mariadb-0');
  const before = claim()?.metadata.uid;
  await cloud.admin.delete(Builtin.PersistentVolumeClaim, at('data-mariadb-0'));
  await cloud.admin.delete(Builtin.Pod, at('mariadb-0'));
  const stalled = () => conditionOf(cloud.cr('MariaDB', 'mariadb'), 'Stalled')?.reason === 'DataReplaced';
  expect(await cloud.clock.until(() => claim()?.metadata.uid !== before && stalled(), 600_000)).toBe(true);
  const uid = claim()?.metadata.uid ?? '';
  await accept({ cloud }, `${uid}=${how}`);
  return uid;
}

const claimOf = ({ cloud }: Pick<Up, 'cloud'>) =>
  cloud.get(Builtin.PersistentVolumeClaim, 'data-mariadb-0')?.metadata.uid ?? '';

async function accept({ cloud }: Pick<Up, 'cloud'>, text: string): Promise<void> {
  const metadata = { annotations: { 'openstack.k8s.io/accept-data': text } };
  await cloud.admin.mergePatch(cloud.typeOf('MariaDB'), at('mariadb'), { metadata });
  const said = () =>
    (cloud.cr('MariaDB', 'mariadb')?.['status'] as { acceptedData?: string } | undefined)?.acceptedData;
  expect(await cloud.clock.until(() => said() === text, 600_000)).toBe(true);
}

describe('a service that was away while what it used was replaced', () => {
  it('has its user and catalog entry made in a Keystone that was made anew', async () => {
    const up = await withGlance({ Keystone: { deletionPolicy: 'Delete' } });
    await remove(up, 'Glance');
    await remove(up, 'Keystone');
    await up.apply();
    expect(await up.cloud.clock.until(up.isUp, 600_000)).toBe(true);
    expect(await begunBy(up, up.glance)).toEqual(['glance-endpoint-create']);
    up.end();
  });

  it('has nothing made again where Keystone kept its data', async () => {
    const up = await withGlance();
    await remove(up, 'Glance');
    await remove(up, 'Keystone');
    const again = async () => {
      await up.apply();
      await up.glance();
    };
    expect(await begunBy(up, again)).toEqual([]);
    up.end();
  });

  it.each([
    { what: 'emptied', steps: ['empty'] as const },
    { what: 'emptied, and a copy of that put back', steps: ['empty', 'restored'] as const },
    { what: 'put back, and then emptied', steps: ['restored', 'empty'] as const },
  ])('has all made anew on a MariaDB that was $what', async ({ steps }) => {
    const up = await withGlance();
    await remove(up, 'Glance');
    for (const how of steps) {
      await replaceData(up, how);
      expect(await up.cloud.clock.until(up.isUp, 600_000)).toBe(true);
      await up.cloud.clock.advance(60_000);
    }
    expect(await begunBy(up, up.glance)).toEqual(all);
    up.end();
  });

  it('has all made anew where one volume was called empty, and later restored', async () => {
    const up = await withGlance();
    await remove(up, 'Glance');
    const uid = await replaceData(up, 'empty');
    expect(await up.cloud.clock.until(up.isUp, 600_000)).toBe(true);
    await accept(up, `${uid}=restored`);
    await up.cloud.clock.advance(600_000);
    expect(await begunBy(up, up.glance)).toEqual(all);
    up.end();
  });
});

describe('a living service', () => {
  it('has every Job run again for each word that a person says of its data, on the same volume too', async () => {
    const up = await withGlance();
    for (const word of ['restored', 'empty', 'restored:2']) {
      const runs = await begunBy(up, async () => {
        await accept(up, `${claimOf(up)}=${word}`);
        await up.cloud.clock.advance(600_000);
      });
      expect(isAllReady(up)).toBe(true);
      expect(runs).toEqual([...all, 'keystone-bootstrap', 'keystone-db-create', 'keystone-db-sync']);
    }
    expect(await begunBy(up, () => up.cloud.clock.advance(600_000))).toEqual([]);
    up.end();
  });
});

it('a MariaDB whose volume went while it had no Pod gets another, and asks what to think of it', async () => {
  const up = await cloudWith();
  const { cloud } = up;
  const scale = (replicas: number) =>
    cloud.admin.mergePatch(cloud.typeOf('MariaDB'), at('mariadb'), { spec: { replicas } });
  const before = claimOf(up);
  await scale(0);
  expect(await cloud.clock.until(() => cloud.get(Builtin.Pod, 'mariadb-0') === undefined, 600_000)).toBe(true);
  await cloud.admin.delete(Builtin.PersistentVolumeClaim, at('data-mariadb-0'));
  await cloud.clock.advance(60_000);
  await scale(1);
  const reason = () => conditionOf(cloud.cr('MariaDB', 'mariadb'), 'Stalled')?.reason;
  expect(await cloud.clock.until(() => reason() === 'DataReplaced', 600_000)).toBe(true);
  expect(claimOf(up)).not.toBe(before);
  await accept(up, `${claimOf(up)}=empty`);
  expect(await cloud.clock.until(up.isUp, 600_000)).toBe(true);
  up.end();
});

describe('Secrets that somebody puts back', () => {
  const copy = (secret: KubeObject | undefined): KubeObject => {
    const { name, labels, annotations } = secret?.metadata ?? { name: '' };
    const metadata = { name, namespace, labels, annotations } as KubeObject['metadata'];
    return { apiVersion: 'v1', kind: 'Secret', type: 'Opaque', metadata, data: secret?.['data'] };
  };
  const passwordOf = ({ cloud }: Up) => cloud.get(Builtin.Secret, 'keystone-db-password')?.['data'];

  async function putBack({ cloud }: Up, secret: KubeObject): Promise<void> {
    await cloud.admin.delete(Builtin.Secret, at(secret.metadata.name));
    await cloud.admin.create(Builtin.Secret, secret);
  }

  it('after a deletion that dropped the database: it is made anew, and known for another one', async () => {
    const up = await withGlance({ Keystone: { deletionPolicy: 'Delete' } });
    const { cloud } = up;
    const names = ['db-password', 'admin-password', 'fernet-keys', 'credential-keys'];
    const copies = names.map((name) => copy(cloud.get(Builtin.Secret, `keystone-${name}`)));
    await remove(up, 'Glance');
    await remove(up, 'Keystone');
    for (const secret of copies) await cloud.admin.create(Builtin.Secret, secret);
    const again = async () => {
      await up.apply();
      expect(await cloud.clock.until(up.isUp, 600_000)).toBe(true);
    };
    expect(await begunBy(up, again)).toEqual(['keystone-bootstrap', 'keystone-db-create', 'keystone-db-sync']);
    expect(await begunBy(up, up.glance)).toEqual(['glance-endpoint-create']);
    up.end();
  });

  it('over those of a Keystone that was made anew: services that were away are entered in that', async () => {
    const up = await withGlance({ Keystone: { deletionPolicy: 'Delete' } });
    const { cloud } = up;
    const old = copy(cloud.get(Builtin.Secret, 'keystone-db-password'));
    await remove(up, 'Glance');
    await remove(up, 'Keystone');
    await up.apply();
    expect(await cloud.clock.until(up.isUp, 600_000)).toBe(true);
    await putBack(up, old);
    await cloud.clock.advance(600_000);
    expect(await begunBy(up, up.glance)).toEqual(['glance-endpoint-create']);
    up.end();
  });

  it('while the resource is away have every Job run once, and not whenever it comes again', async () => {
    const up = await cloudWith();
    const { cloud } = up;
    const again = async () => {
      await up.apply();
      expect(await cloud.clock.until(up.isUp, 600_000)).toBe(true);
      await cloud.clock.advance(600_000);
    };
    await remove(up, 'Keystone');
    await putBack(up, copy(cloud.get(Builtin.Secret, 'keystone-db-password')));
    expect(await begunBy(up, again)).toEqual(['keystone-bootstrap', 'keystone-db-create', 'keystone-db-sync']);
    await remove(up, 'Keystone');
    expect(await begunBy(up, again)).toEqual([]);
    up.end();
  });

  it('from before a rotation, while it is paused, are used as they are: the rotation is not done once more', async () => {
    const up = await cloudWith();
    const { cloud } = up;
    const annotate = (annotations: object) =>
      cloud.admin.mergePatch(cloud.typeOf('Keystone'), at('keystone'), { metadata: { annotations } });
    let first = copy(undefined);
    for (const nonce of [1, 2]) {
      first = copy(cloud.get(Builtin.Secret, 'keystone-db-password'));
      await annotate({ 'openstack.k8s.io/rotate': `db-password=${nonce}` });
      const isOther = () => JSON.stringify(passwordOf(up)) !== JSON.stringify(first['data']);
      expect(await cloud.clock.until(() => isOther(), 60_000)).toBe(true);
      await cloud.clock.advance(600_000);
      expect(up.isUp()).toBe(true);
    }
    await annotate({ 'openstack.k8s.io/paused': 'true' });
    await cloud.clock.advance(60_000);
    await putBack(up, first);
    const runs = await begunBy(up, async () => {
      await annotate({ 'openstack.k8s.io/paused': null });
      await cloud.clock.advance(1_200_000);
    });
    expect(up.isUp()).toBe(true);
    expect(passwordOf(up)).toEqual(first['data']);
    expect(runs).toContain('keystone-db-create');
    up.end();
  });
});

it('a Secret that another resource names does not go before that one', async () => {
  const up = await cloudWith({ Keystone: { deletionPolicy: 'Delete' } });
  const { cloud } = up;
  await cloud.apply('Keystone', 'second', { adminPasswordSecretName: 'keystone-admin-password' });
  expect(await cloud.clock.until(() => isReady(cloud.cr('Keystone', 'second')), 600_000)).toBe(true);
  await up.remove('Keystone');
  await cloud.clock.advance(600_000);
  expect(conditionOf(cloud.cr('Keystone', 'keystone'), 'Ready')).toMatchObject({
    reason: 'StillReferenced',
    message: expect.stringContaining('Keystone/second'),
  });
  expect(cloud.get(Builtin.Secret, 'keystone-admin-password')).toBeDefined();
  await cloud.admin.delete(cloud.typeOf('Keystone'), at('second'));
  expect(await up.isGone('Keystone')).toBe(true);
  expect(cloud.get(Builtin.Secret, 'keystone-admin-password')).toBeUndefined();
  up.end();
});

describe('what somebody has written over a Secret of ours', () => {
  it.each([
    ['keystone-admin-password', 'password', 'hunter2\n', 'printf'],
    ['keystone-fernet-keys', '0', 'anything', 'openssl rand'],
  ])('in %s is not taken for right where it cannot be', async (name, key, value, command) => {
    const up = await cloudWith();
    const { cloud } = up;
    const before = cloud.get(Builtin.Secret, name)?.['data'] as object;
    const config = () => cloud.get(Builtin.Secret, 'keystone-config')?.metadata.resourceVersion;
    const rendered = config();
    const stalled = () => conditionOf(cloud.cr('Keystone', 'keystone'), 'Stalled');
    const begun = await begunBy(up, async () => {
      await cloud.admin.mergePatch(Builtin.Secret, at(name), { data: { ...before, [key]: btoa(value) } });
      expect(await cloud.clock.until(() => stalled()?.reason === 'SecretInvalid', 60_000)).toBe(true);
      await cloud.clock.advance(600_000);
    });
    expect(stalled()?.message).toMatch(mentions(`Secret/${name}`, command));
    expect([begun, config()]).toEqual([[], rendered]);
    await cloud.admin.mergePatch(Builtin.Secret, at(name), { data: before });
    expect(await cloud.clock.until(() => up.isUp(), 600_000)).toBe(true);
  });
});
