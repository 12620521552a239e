import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import type { KubeObject } from '../../src/kube/object.ts';
import { conditionOf, testCloud } from '../support/cloud.ts';

function healthOf(objects: readonly KubeObject[]): readonly { status: string; message: string }[] {
  const printed = execFileSync('bash', ['cluster/python.sh', 'test/manifest-scans/requirements.txt'], {
    encoding: 'utf8',
  });
  const python = printed.trim().split('\n').at(-1) ?? '';
  const args = ['test/manifest-scans/health.py', 'config/argocd/health.lua'];
  return JSON.parse(execFileSync(python, args, { encoding: 'utf8', input: JSON.stringify(objects) })) as ReturnType<
    typeof healthOf
  >;
}

it('Argo CD says of a resource whether it is new, on its way, well, held, changed, or needs a person', async () => {
  const cloud = await testCloud();
  const seen: KubeObject[] = [];
  const note = (): void => void seen.push(cloud.cr('Memcached', 'memcached') as KubeObject);
  const after = async (milliseconds: number): Promise<void> => {
    await cloud.clock.advance(milliseconds);
    note();
  };
  await cloud.apply('Memcached', 'memcached');
  note();
  const heal = cloud.world.behave(() => true, { neverReady: true });
  const operator = await cloud.start();
  await after(60_000);
  heal();
  await after(60_000);
  await cloud.apply('Memcached', 'memcached', {}, { annotations: { 'openstack.k8s.io/paused': 'true' } });
  await after(60_000);
  operator.kill();
  await cloud.apply('Memcached', 'memcached', { replicas: 0 });
  note();
  await cloud.start();
  await cloud.apply('Memcached', 'memcached', { image: 'elsewhere.example/memcached:1' });
  await after(60_000);
  cloud.world.stop();
  const found = healthOf(seen);
  expect(found.map(({ status }) => status)).toEqual([
    'Progressing',
    'Progressing',
    'Healthy',
    'Suspended',
    'Progressing',
    'Degraded',
  ]);
  expect(found[1]?.message).toContain('Deployment/memcached');
  expect(found[1]?.message).toContain(conditionOf(seen[1], 'Ready')?.message);
  expect(found[5]?.message).toContain('elsewhere.example/memcached:1');
});
