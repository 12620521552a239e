import { describe, expect, it } from 'vitest';
import { conditionOf, readyCloud, testCloud } from '../../test/support/cloud.ts';
import { at, cloudWith } from '../../test/support/keystone-cloud.ts';
import { mentions } from '../../test/support/messages.ts';
import { Builtin } from '../kube/object.ts';

const secrets = ['db-password', 'admin-password', 'fernet-keys', 'credential-keys'].map((id) => `keystone-${id}`);

describe('deleting a Keystone', () => {
  it('with Retain keeps its data, and a new one takes it back and runs no Job again', async () => {
    const { cloud, end, isUp, remove, isGone } = await cloudWith();
    const data = () => secrets.map((name) => cloud.get(Builtin.Secret, name)?.['data']);
    const before = data();
    await remove('Keystone');
    expect(await isGone('Keystone')).toBe(true);
    await cloud.clock.advance(60_000);
    expect(data()).toEqual(before);
    expect(cloud.get(Builtin.Deployment, 'keystone-api')).toBeUndefined();
    let jobs = 0;
    cloud.world.api.store.subscribe(undefined, ({ type, object }) => {
      if (type === 'ADDED' && object.kind === 'Job') jobs += 1;
    });
    await cloud.apply('Keystone', 'keystone');
    expect(await cloud.clock.until(isUp)).toBe(true);
    expect([data(), jobs]).toEqual([before, 0]);
    end();
  });

  it('with Retain, and a backup of its Secrets put back that is older than a rotation: every Job runs once more', async () => {
    const { cloud, end, begun, isUp, remove, isGone } = await cloudWith();
    const old = ['db-password', 'admin-password'].map((id) => {
      const secret = cloud.get(Builtin.Secret, `keystone-${id}`);
      if (secret === undefined) throw new Error(`no ${id}`);
      const { name, labels = {}, annotations = {} } = secret.metadata;
      return { ...secret, metadata: { name, labels, annotations, namespace: secret.metadata.namespace ?? '' } };
    });
    const annotations = { 'openstack.k8s.io/rotate': 'admin-password=1' };
    await cloud.admin.mergePatch(cloud.typeOf('Keystone'), at('keystone'), { metadata: { annotations } });
    expect(await cloud.clock.until(() => begun.includes('keystone-bootstrap') && isUp(), 600_000)).toBe(true);
    await remove('Keystone');
    expect(await isGone('Keystone')).toBe(true);
    for (const secret of old) await cloud.admin.replace(Builtin.Secret, secret);
    begun.length = 0;
    await cloud.apply('Keystone', 'keystone');
    expect(await cloud.clock.until(isUp, 600_000)).toBe(true);
    await cloud.clock.advance(600_000);
    expect(begun).toEqual(['keystone-db-create', 'keystone-db-sync', 'keystone-bootstrap']);
    end();
  });

  it('with Delete drops the database once, then removes its data', async () => {
    const { cloud, end, remove, isGone } = await cloudWith({ Keystone: { deletionPolicy: 'Delete' } });
    const seen: string[] = [];
    cloud.world.api.store.subscribe(undefined, ({ type, object }) => {
      if (type === 'ADDED' && object.kind === 'Job') seen.push(`made ${object.metadata.name}`);
      if (type === 'DELETED' && secrets.includes(object.metadata.name)) seen.push('lost a Secret');
    });
    await remove('Keystone');
    expect(await isGone('Keystone')).toBe(true);
    expect(seen).toEqual(['made keystone-db-drop', ...secrets.map(() => 'lost a Secret')]);
    end();
  });

  it('with Delete, taken back to Retain when its database is dropped already: the next one runs every Job anew', async () => {
    const { cloud, end, begun, isUp, remove, isGone } = await cloudWith({ Keystone: { deletionPolicy: 'Delete' } });
    cloud.world.behave((pod) => pod.metadata.labels?.['app.kubernetes.io/component'] === 'db-drop', { hang: true });
    await remove('Keystone');
    const drops = () => cloud.get(Builtin.Job, 'keystone-db-drop')?.['status'] as { ready?: number } | undefined;
    expect(await cloud.clock.until(() => drops()?.ready === 1, 600_000)).toBe(true);
    await cloud.admin.mergePatch(cloud.typeOf('Keystone'), at('keystone'), { spec: { deletionPolicy: 'Retain' } });
    expect(await isGone('Keystone')).toBe(true);
    begun.length = 0;
    await cloud.apply('Keystone', 'keystone');
    expect(await cloud.clock.until(isUp, 600_000)).toBe(true);
    expect(begun).toEqual(['keystone-db-create', 'keystone-db-sync', 'keystone-bootstrap']);
    end();
  });

  it('in the foreground ends too, and says that the database stays', async () => {
    const { cloud, end, remove, isGone } = await cloudWith({ Keystone: { deletionPolicy: 'Delete' } });
    const jobs: string[] = [];
    cloud.world.api.store.subscribe(undefined, ({ type, object }) => {
      if (type === 'ADDED' && object.kind === 'Job') jobs.push(object.metadata.name);
    });
    await remove('Keystone', 'Foreground');
    await cloud.clock.advance(5_000);
    expect(jobs).toEqual([]);
    expect(await isGone('Keystone')).toBe(true);
    const events = cloud.world.api
      .list(Builtin.Event, {})
      .items.filter((event) => event['reason'] === 'CleanUpSkipped');
    expect(events).toContainEqual(
      expect.objectContaining({
        type: 'Warning',
        regarding: expect.objectContaining({ kind: 'Keystone', name: 'keystone' }),
      }),
    );
    end();
  });

  it('waits where it is a MariaDB that a Keystone still names', async () => {
    const { cloud, end, remove, isGone } = await cloudWith();
    await remove('MariaDB');
    await cloud.clock.advance(600_000);
    const held = conditionOf(cloud.cr('MariaDB', 'mariadb'), 'Ready');
    expect(held?.reason).toBe('StillReferenced');
    expect(held?.message).toMatch(mentions('Keystone/keystone', 'MariaDB/mariadb'));
    expect(cloud.get(Builtin.StatefulSet, 'mariadb')).toBeDefined();
    await remove('Keystone');
    expect(await isGone('MariaDB')).toBe(true);
    end();
  });
});

describe('deleting a control plane whose policy was Delete', () => {
  const up = async () => {
    const spec = { ovnNetwork: {}, nova: { virtType: 'fake' }, deletionPolicy: 'Delete' };
    const cloud = await readyCloud([['OpenStackControlPlane', 'cloud', spec]]);
    const operator = await cloud.start();
    await cloud.clock.advance(0);
    const begun: string[] = [];
    cloud.world.api.store.subscribe(undefined, ({ type, object }) => {
      if (type === 'ADDED' && object.kind === 'Job') begun.push(object.metadata.name);
    });
    const retain = () =>
      cloud.admin.mergePatch(cloud.typeOf('OpenStackControlPlane'), at('cloud'), {
        spec: { deletionPolicy: 'Retain' },
      });
    const remove = () => cloud.admin.delete(cloud.typeOf('OpenStackControlPlane'), at('cloud'));
    const isGone = () => cloud.cr('OpenStackControlPlane', 'cloud') === undefined;
    const end = () => {
      operator.kill();
      cloud.world.stop();
    };
    return { cloud, begun, retain, remove, isGone, end };
  };

  it('keeps the data where Retain was written while it was paused', async () => {
    const { cloud, begun, retain, remove, isGone, end } = await up();
    const annotations = { 'openstack.k8s.io/paused': 'true' };
    await cloud.admin.mergePatch(cloud.typeOf('OpenStackControlPlane'), at('cloud'), { metadata: { annotations } });
    await cloud.clock.advance(5_000);
    await retain();
    await cloud.clock.advance(5_000);
    await remove();
    expect(await cloud.clock.until(isGone, 1_800_000)).toBe(true);
    expect(begun).toEqual([]);
    expect(cloud.get(Builtin.Secret, 'cloud-keystone-fernet-keys')).toBeDefined();
    expect(cloud.get(Builtin.PersistentVolumeClaim, 'data-cloud-mariadb-0')).toBeDefined();
    end();
  });

  it('keeps what has not gone yet where Retain is written while it is being deleted', async () => {
    const { cloud, begun, retain, remove, isGone, end } = await up();
    await remove();
    await retain();
    expect(await cloud.clock.until(isGone, 1_800_000)).toBe(true);
    expect(begun.filter((name) => name.includes('keystone'))).toEqual([]);
    expect(cloud.get(Builtin.Secret, 'cloud-keystone-fernet-keys')).toBeDefined();
    expect(cloud.get(Builtin.PersistentVolumeClaim, 'data-cloud-mariadb-0')).toBeDefined();
    end();
  });
});

describe('deleting a MariaDB with Delete', () => {
  it('takes away the volume that its set has made again for one that was lost', async () => {
    const cloud = await testCloud();
    const operator = await cloud.start();
    await cloud.apply('MariaDB', 'mariadb', { deletionPolicy: 'Delete' });
    const condition = (type: string) => conditionOf(cloud.cr('MariaDB', 'mariadb'), type);
    expect(await cloud.clock.until(() => condition('Ready')?.status === 'True', 600_000)).toBe(true);
    await cloud.admin.delete(Builtin.PersistentVolumeClaim, at('data-mariadb-0'));
    await cloud.admin.delete(Builtin.Pod, at('mariadb-0'));
    expect(await cloud.clock.until(() => condition('Stalled')?.reason === 'DataReplaced', 600_000)).toBe(true);
    await cloud.admin.delete(cloud.typeOf('MariaDB'), at('mariadb'));
    expect(await cloud.clock.until(() => cloud.cr('MariaDB', 'mariadb') === undefined, 600_000)).toBe(true);
    await cloud.clock.advance(60_000);
    expect(cloud.get(Builtin.PersistentVolumeClaim, 'data-mariadb-0')).toBeUndefined();
    operator.kill();
    cloud.world.stop();
  });
});

describe('a Keystone whose records are about the data of an earlier MariaDB', () => {
  it('stands still until a person says on the new MariaDB what to think of it, then comes up', async () => {
    const { cloud, end, isUp, remove, isGone } = await cloudWith({ MariaDB: { deletionPolicy: 'Delete' } });
    await remove('Keystone');
    expect(await isGone('Keystone')).toBe(true);
    await remove('MariaDB');
    expect(await isGone('MariaDB')).toBe(true);
    await cloud.clock.advance(10_000);
    await cloud.apply('MariaDB', 'mariadb');
    await cloud.apply('Keystone', 'keystone');
    await cloud.clock.advance(600_000);
    const stalled = conditionOf(cloud.cr('Keystone', 'keystone'), 'Stalled');
    expect(stalled).toMatchObject({ status: 'True', reason: 'DataReplaced' });
    expect(stalled?.message).toMatch(mentions('openstack.k8s.io/accept-data', '=restored'));
    const said = /[\w-]+=empty/.exec(stalled?.message ?? '')?.[0] ?? 'nothing';
    const metadata = { annotations: { 'openstack.k8s.io/accept-data': said } };
    await cloud.admin.mergePatch(cloud.typeOf('MariaDB'), at('mariadb'), { metadata });
    expect(await cloud.clock.until(isUp, 600_000)).toBe(true);
    expect(conditionOf(cloud.cr('Keystone', 'keystone'), 'Stalled')?.status).toBe('False');
    end();
  });
});
