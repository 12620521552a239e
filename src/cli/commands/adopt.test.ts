import { beforeEach, describe, expect, it } from 'vitest';
import { cliFor } from '../../../test/support/cli.ts';
import { namespace, testCloud, type TestCloud } from '../../../test/support/cloud.ts';
import { mentions } from '../../../test/support/messages.ts';
import { Builtin, type KubeObject, type ResourceType } from '../../kube/object.ts';
import type { Cli } from '../cli.ts';
import { run } from '../run.ts';

let cloud: TestCloud;
let out: string;
let err: string;
let says: boolean;
let cli: Cli;

beforeEach(async () => {
  cloud = await testCloud();
  [out, err, says] = ['', '', false];
  cli = cliFor({ client: cloud.admin, clock: cloud.clock, namespace }, (text) => void (out += text), {
    ask: () => Promise.resolve(says),
    complain: (text) => void (err += text),
  });
  await cloud.apply('MariaDB', 'mariadb');
});

async function say(...args: string[]): Promise<number> {
  [out, err] = ['', ''];
  return run(args, cli);
}

/** An object that bears our labels, as a backup tool would put it back, or a stranger. */
function there(type: ResourceType, name: string, metadata: object = {}): Promise<KubeObject> {
  const labels = { 'app.kubernetes.io/managed-by': 'openstack-operator' };
  const spec = type === Builtin.PersistentVolumeClaim ? { spec: claim } : {};
  return cloud.admin.create(type, {
    apiVersion: 'v1',
    kind: type.kind,
    metadata: { namespace, name, labels, ...metadata },
    ...spec,
  });
}

const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };

function marked(owner: string, proof?: string): object {
  return {
    annotations: {
      'openstack.k8s.io/owner': owner,
      ...(proof === undefined ? {} : { 'openstack.k8s.io/signature': proof }),
    },
  };
}

/** What the operator says of it. */
async function stuckOn(message: string): Promise<void> {
  const condition = {
    type: 'Stalled',
    status: 'True',
    reason: 'NameConflict',
    message,
    observedGeneration: 1,
    lastTransitionTime: '2026-01-01T00:00:00Z',
  };
  const [kind = '', name = ''] = message.split(' ')[0]?.split('/') ?? [];
  const cause = { kind, name, reason: 'NameConflict', since: '2026-01-01T00:00:00Z', needs: 'UserAction' };
  const machine = { version: 1, state: 'Pending', since: '2026-01-01T00:00:00Z', checkpoint: {}, history: [] };
  await cloud.admin.mergePatch(
    cloud.typeOf('MariaDB'),
    { namespace, name: 'mariadb' },
    { status: { conditions: [condition], cause, observedGeneration: 1, state: 'Pending', machine } },
    { subresource: 'status' },
  );
}

const adopted = () => cloud.cr('MariaDB', 'mariadb')?.metadata.annotations?.['openstack.k8s.io/adopt'];

describe('kubectl openstack adopt', () => {
  it('shows what is in the way, and has nothing taken over before somebody says yes', async () => {
    const root = await there(Builtin.Secret, 'mariadb-root-password');
    await stuckOn('Secret/mariadb-root-password already exists and has no valid ownership signature');
    expect(await say('adopt', 'mariadb/mariadb')).toBe(1);
    expect(out).toContain(root.metadata.uid);
    expect(out).toContain('Secret/mariadb-root-password');
    expect([err, adopted()]).toEqual([expect.stringContaining('--yes'), undefined]);
  });

  it('has it taken over by its uid, with the others that say they are of this resource and bear no proof', async () => {
    const root = await there(Builtin.Secret, 'mariadb-root-password', marked('MariaDB/mariadb'));
    const data = await there(Builtin.PersistentVolumeClaim, 'data-mariadb-0', marked('MariaDB/mariadb'));
    await there(Builtin.Secret, 'keystone-db-password', marked('Keystone/keystone'));
    await there(Builtin.Secret, 'mariadb-proven', marked('MariaDB/mariadb', 'key1:abc'));
    await stuckOn('Secret/mariadb-root-password already exists and has no valid ownership signature');
    expect(await say('adopt', 'mariadb', '--yes')).toBe(0);
    expect(adopted()).toBe(
      `Secret/mariadb-root-password=${root.metadata.uid},PersistentVolumeClaim/data-mariadb-0=${data.metadata.uid}`,
    );
    expect(out.trimEnd().split('\n').at(-1)).toMatch(
      mentions('MariaDB/mariadb', 'Secret/mariadb-root-password', 'PersistentVolumeClaim/data-mariadb-0'),
    );
  });

  it('hands the object over, for which one needs the right to change it', async () => {
    await there(Builtin.Secret, 'mariadb-root-password');
    await stuckOn('Secret/mariadb-root-password already exists and has no valid ownership signature');
    expect(await say('adopt', 'mariadb/mariadb')).toBe(1);
    const annotations = () => cloud.get(Builtin.Secret, 'mariadb-root-password')?.metadata.annotations;
    expect(annotations()).toBeUndefined();
    expect(await say('adopt', 'mariadb/mariadb', '--yes')).toBe(0);
    expect(annotations()).toEqual({ 'openstack.k8s.io/allow-adoption-by': 'MariaDB/mariadb' });
  });

  it('takes those of one lost key together', async () => {
    await there(Builtin.Secret, 'mariadb-root-password', marked('MariaDB/mariadb', 'lost:abc'));
    await there(Builtin.PersistentVolumeClaim, 'data-mariadb-0', marked('MariaDB/mariadb', 'lost:def'));
    await there(Builtin.Secret, 'mariadb-proven', marked('MariaDB/mariadb', 'mine:abc'));
    await stuckOn('Secret/mariadb-root-password was signed with a different key');
    says = true;
    expect(await say('adopt', 'mariadb/mariadb')).toBe(0);
    expect(
      adopted()
        ?.split(',')
        .map((part) => part.split('=')[0]),
    ).toEqual(['Secret/mariadb-root-password', 'PersistentVolumeClaim/data-mariadb-0']);
  });

  it('never takes what another controls', async () => {
    const other = await cloud.apply('Memcached', 'memcached');
    const owner = { apiVersion: other.apiVersion, kind: 'Memcached', name: 'memcached', uid: other.metadata.uid };
    await there(Builtin.Secret, 'mariadb-root-password', { ownerReferences: [{ ...owner, controller: true }] });
    await stuckOn('Secret/mariadb-root-password belongs to Memcached/memcached');
    expect(await say('adopt', 'mariadb/mariadb', '--yes')).toBe(1);
    expect(out).toMatch(/Secret\/mariadb-root-password .*Memcached\/memcached/);
    expect(adopted()).toBeUndefined();
  });

  it('says so where nothing is in the way', async () => {
    await there(Builtin.Secret, 'mariadb-root-password', marked('MariaDB/mariadb'));
    expect(await say('adopt', 'mariadb/mariadb', '--yes')).toBe(0);
    expect([out, adopted()]).toEqual([expect.stringContaining('MariaDB/mariadb'), undefined]);
    expect(out).not.toContain('Secret/');
  });
});
