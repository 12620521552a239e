import { beforeEach, describe, expect, it } from 'vitest';
import { cliFor } from '../../../../test/support/cli.ts';
import { isReady, keystoneStack, namespace, readyCloud, type TestCloud } from '../../../../test/support/cloud.ts';
import { mentioning, mentions } from '../../../../test/support/messages.ts';
import { Builtin } from '../../../kube/object.ts';
import type { Operator } from '../../../runtime/operator.ts';
import type { Cli } from '../../cli.ts';
import { run } from '../../run.ts';

let cloud: TestCloud;
let operator: Operator;
let out: string;
let err: string;
let asked: string[];
/** What happens while the question stands; resolves to the answer. */
let answer: () => Promise<boolean>;
let cli: Cli;

beforeEach(async () => {
  cloud = await readyCloud(keystoneStack);
  answer = () => Promise.resolve(false);
  cli = cliFor({ client: cloud.admin, clock: cloud.clock, namespace }, (text) => void (out += text), {
    ask: (question) => {
      asked.push(question);
      return answer();
    },
    complain: (text) => void (err += text),
  });
  operator = await cloud.start();
});

async function say(...args: string[]): Promise<number> {
  [out, err, asked] = ['', '', []];
  let code: number | undefined;
  const ended = run(['retained', ...args], cli).then((result) => (code = result));
  await cloud.clock.until(() => code !== undefined, 600_000);
  return ended;
}

async function remove(kind: string): Promise<void> {
  const name = kind.toLowerCase();
  await cloud.admin.delete(cloud.typeOf(kind), { namespace, name });
  expect(await cloud.clock.until(() => cloud.cr(kind, name) === undefined)).toBe(true);
  // What it had running goes by its owner.
  await cloud.clock.advance(30_000);
}

const names = (): string[] =>
  [Builtin.Secret, Builtin.PersistentVolumeClaim]
    .flatMap((type) => cloud.world.api.store.list(type, namespace))
    .map(({ metadata }) => metadata.name);

describe('kubectl openstack retained', () => {
  it('tells what is left, whose it was, how large it is and how old', async () => {
    expect(await say()).toBe(0);
    expect(out).not.toMatch(/(Secret|PersistentVolumeClaim)\//);
    await remove('Keystone');
    await remove('MariaDB');
    // A running operator would list every kind again hundreds of times in three days.
    operator.kill();
    await cloud.clock.advance(3 * 86_400_000);
    expect(await say()).toBe(0);
    expect(out).toMatch(/^MariaDB\/mariadb +PersistentVolumeClaim\/data-mariadb-0 +\d+Gi +3d/m);
    expect(out).toMatch(/^Keystone\/keystone +Secret\/keystone-fernet-keys +\d+ B +3d/m);
    expect(out).not.toContain('emcached');
    expect(await say('mariadb/mariadb', '-o', 'json')).toBe(0);
    const { items } = JSON.parse(out) as { items: { owner: string }[] };
    expect(new Set(items.map(({ owner }) => owner))).toEqual(new Set(['MariaDB/mariadb']));
  });

  it('deletes what was of the resource that is named, after it has said what is lost', async () => {
    await remove('Keystone');
    const before = names();
    expect(await say('--delete', 'keystone/keystone')).toBe(1);
    expect(out).toMatch(/keystone-fernet-keys \(\d+ B\)/);
    expect(err).toContain('--yes');
    expect(names()).toEqual(before);
    answer = () => Promise.resolve(true);
    expect(await say('--delete', 'keystone/keystone')).toBe(0);
    expect(asked).toEqual([mentioning(before.length - names().length)]);
    expect(names().filter((name) => name.startsWith('keystone'))).toEqual([]);
    expect(names()).toContain('data-mariadb-0');
    expect(isReady(cloud.cr('MariaDB', 'mariadb'))).toBe(true);
  });

  it('deletes nothing of a resource that is there, or that nobody named', async () => {
    const before = names();
    expect(await say('--delete', 'keystone/keystone', '--yes')).toBe(3);
    expect(err).toContain('Keystone/keystone');
    await remove('Keystone');
    expect(await say('--delete', '--yes')).toBe(3);
    expect(err).toMatch(mentions('KIND/NAME', 'Keystone/keystone'));
    expect(await say('--delete', 'keystone/keystone', '--yes', '-A')).toBe(3);
    expect(err).toContain('--delete');
    expect(names().length).toBeGreaterThan(0);
    expect(before).toEqual(expect.arrayContaining(names()));
  });

  it('leaves all of a resource of which another, or a Pod of anybody, has a part in use', async () => {
    await remove('Keystone');
    const containers = [{ name: 'main', image: 'backup:1' }];
    const volumes = [{ name: 'keys', secret: { secretName: 'keystone-fernet-keys' } }];
    await cloud.admin.create(Builtin.Pod, {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { namespace, name: 'backup' },
      spec: { containers, volumes },
    });
    await cloud.apply('Keystone', 'second', { adminPasswordSecretName: 'keystone-admin-password' });
    expect(await say('--delete', 'keystone/keystone', '--yes')).toBe(1);
    for (const secret of ['fernet-keys', 'admin-password', 'db-password']) {
      expect(out).toMatch(
        new RegExp(`Secret/keystone-${secret} .*Keystone/second.*\\b1\\b|Secret/keystone-${secret} .*Pod/backup`, 'm'),
      );
      expect(names()).toContain(`keystone-${secret}`);
    }
    expect([asked, err]).toEqual([[], expect.not.stringContaining('--yes')]);
  });

  it('keeps the claims of a StatefulSet that was orphaned, also while it has no Pods', async () => {
    await cloud.admin.delete(
      cloud.typeOf('Keystone'),
      { namespace, name: 'keystone' },
      { propagationPolicy: 'Orphan' },
    );
    await cloud.admin.delete(cloud.typeOf('MariaDB'), { namespace, name: 'mariadb' }, { propagationPolicy: 'Orphan' });
    expect(await cloud.clock.until(() => cloud.cr('MariaDB', 'mariadb') === undefined)).toBe(true);
    const set = { namespace, name: 'mariadb' };
    await cloud.admin.mergePatch(Builtin.StatefulSet, set, { spec: { replicas: 0 } });
    await cloud.clock.advance(60_000);
    expect(await say('--delete', 'mariadb/mariadb', '--yes')).toBe(1);
    expect(out).toMatch(/PersistentVolumeClaim\/data-mariadb-0 .* StatefulSet\/mariadb$/m);
    expect(names()).toContain('data-mariadb-0');
  });

  it('does not take from a resource that was made while it asked', async () => {
    await remove('Keystone');
    const before = names();
    answer = async () => {
      await cloud.apply('Keystone', 'keystone');
      return true;
    };
    expect(await say('--delete', 'keystone/keystone')).toBe(1);
    expect(names()).toEqual(expect.arrayContaining(before));
  });
});
