// @module-tag slow
import { beforeEach, describe, expect, it } from 'vitest';
import { createTestCli } from '../../../../../test/support/cli.ts';
import {
  isReady,
  keystoneStack,
  namespace,
  createReadyCluster,
  type TestCluster,
} from '../../../../../test/support/test-cluster.ts';
import { mentioning, mentions } from '../../../../../test/support/messages.ts';
import { Builtin } from '../../../../kube/object.ts';
import type { Operator } from '../../../../runtime/operator.ts';
import type { CliEnvironment } from '../../environment.ts';
import { runCli } from '../../run.ts';

let cloud: TestCluster;
let operator: Operator;
let out: string;
let err: string;
let questions: string[];
/** Runs while the confirmation prompt is open, and resolves to the user's answer. */
let answerPrompt: () => Promise<boolean>;
let cli: CliEnvironment;

beforeEach(async () => {
  cloud = await createReadyCluster(keystoneStack);
  answerPrompt = () => Promise.resolve(false);
  cli = createTestCli({ client: cloud.admin, clock: cloud.clock, namespace }, (text) => void (out += text), {
    prompt: (question) => {
      questions.push(question);
      return answerPrompt();
    },
    printError: (text) => void (err += text),
  });
  operator = await cloud.start();
});

async function runRetained(...args: string[]): Promise<number> {
  [out, err, questions] = ['', '', []];
  let code: number | undefined;
  const finished = runCli(['retained', ...args], cli).then((result) => (code = result));
  await cloud.clock.advanceUntil(() => code !== undefined, 600_000);
  return finished;
}

async function deleteResource(kind: string): Promise<void> {
  const name = kind.toLowerCase();
  await cloud.admin.delete(cloud.typeOf(kind), { namespace, name });
  expect(await cloud.clock.advanceUntil(() => cloud.cr(kind, name) === undefined)).toBe(true);
  // Let the garbage collector delete the workloads of the resource.
  await cloud.clock.advance(30_000);
}

const dataObjectNames = (): string[] =>
  [Builtin.Secret, Builtin.PersistentVolumeClaim]
    .flatMap((type) => cloud.world.api.store.list(type, namespace))
    .map(({ metadata }) => metadata.name);

describe('kubectl openstack retained', () => {
  it('lists retained objects with their former owner, size and age', async () => {
    expect(await runRetained()).toBe(0);
    expect(out).not.toMatch(/(Secret|PersistentVolumeClaim)\//);
    await deleteResource('Keystone');
    await deleteResource('MariaDB');
    // Stop the operator before skipping three days, because it would relist every kind hundreds of times in that
    // period.
    operator.kill();
    await cloud.clock.advance(3 * 86_400_000);
    expect(await runRetained()).toBe(0);
    expect(out).toMatch(/^MariaDB\/mariadb +PersistentVolumeClaim\/data-mariadb-0 +\d+Gi +3d/m);
    expect(out).toMatch(/^Keystone\/keystone +Secret\/keystone-fernet-keys +\d+ B +3d/m);
    expect(out).not.toContain('emcached');
    expect(await runRetained('mariadb/mariadb', '-o', 'json')).toBe(0);
    const { items } = JSON.parse(out) as { items: { owner: string }[] };
    expect(new Set(items.map(({ owner }) => owner))).toEqual(new Set(['MariaDB/mariadb']));
  });

  it('warns about data loss and deletes the objects of the named resource after confirmation', async () => {
    await deleteResource('Keystone');
    const before = dataObjectNames();
    expect(await runRetained('--delete', 'keystone/keystone')).toBe(1);
    expect(out).toMatch(/keystone-fernet-keys \(\d+ B\)/);
    expect(err).toContain('--yes');
    expect(dataObjectNames()).toEqual(before);
    answerPrompt = () => Promise.resolve(true);
    expect(await runRetained('--delete', 'keystone/keystone')).toBe(0);
    expect(questions).toEqual([mentioning(before.length - dataObjectNames().length)]);
    expect(dataObjectNames().filter((name) => name.startsWith('keystone'))).toEqual([]);
    expect(dataObjectNames()).toContain('data-mariadb-0');
    expect(isReady(cloud.cr('MariaDB', 'mariadb'))).toBe(true);
  });

  it('deletes nothing if the resource still exists or no resource is named', async () => {
    const before = dataObjectNames();
    expect(await runRetained('--delete', 'keystone/keystone', '--yes')).toBe(3);
    expect(err).toContain('Keystone/keystone');
    await deleteResource('Keystone');
    expect(await runRetained('--delete', '--yes')).toBe(3);
    expect(err).toMatch(mentions('KIND/NAME', 'Keystone/keystone'));
    expect(await runRetained('--delete', 'keystone/keystone', '--yes', '-A')).toBe(3);
    expect(err).toContain('--delete');
    expect(dataObjectNames().length).toBeGreaterThan(0);
    expect(before).toEqual(expect.arrayContaining(dataObjectNames()));
  });

  it('keeps all objects of a resource if another resource or any Pod uses one of them', async () => {
    await deleteResource('Keystone');
    const containers = [{ name: 'main', image: 'backup:1' }];
    const volumes = [{ name: 'keys', secret: { secretName: 'keystone-fernet-keys' } }];
    await cloud.admin.create(Builtin.Pod, {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { namespace, name: 'backup' },
      spec: { containers, volumes },
    });
    await cloud.apply('Keystone', 'second', { adminPasswordSecretName: 'keystone-admin-password' });
    expect(await runRetained('--delete', 'keystone/keystone', '--yes')).toBe(1);
    for (const secret of ['fernet-keys', 'admin-password', 'db-password']) {
      expect(out).toMatch(
        new RegExp(`Secret/keystone-${secret} .*Keystone/second.*\\b1\\b|Secret/keystone-${secret} .*Pod/backup`, 'm'),
      );
      expect(dataObjectNames()).toContain(`keystone-${secret}`);
    }
    expect([questions, err]).toEqual([[], expect.not.stringContaining('--yes')]);
  });

  it('keeps the PVCs of an orphaned StatefulSet, even if it has no Pods', async () => {
    await cloud.admin.delete(
      cloud.typeOf('Keystone'),
      { namespace, name: 'keystone' },
      { propagationPolicy: 'Orphan' },
    );
    await cloud.admin.delete(cloud.typeOf('MariaDB'), { namespace, name: 'mariadb' }, { propagationPolicy: 'Orphan' });
    expect(await cloud.clock.advanceUntil(() => cloud.cr('MariaDB', 'mariadb') === undefined)).toBe(true);
    const statefulSetRef = { namespace, name: 'mariadb' };
    await cloud.admin.mergePatch(Builtin.StatefulSet, statefulSetRef, { spec: { replicas: 0 } });
    await cloud.clock.advance(60_000);
    expect(await runRetained('--delete', 'mariadb/mariadb', '--yes')).toBe(1);
    expect(out).toMatch(/PersistentVolumeClaim\/data-mariadb-0 .* StatefulSet\/mariadb$/m);
    expect(dataObjectNames()).toContain('data-mariadb-0');
  });

  it('keeps the objects of a resource that was recreated during the prompt', async () => {
    await deleteResource('Keystone');
    const before = dataObjectNames();
    answerPrompt = async () => {
      await cloud.apply('Keystone', 'keystone');
      return true;
    };
    expect(await runRetained('--delete', 'keystone/keystone')).toBe(1);
    expect(dataObjectNames()).toEqual(expect.arrayContaining(before));
  });
});
