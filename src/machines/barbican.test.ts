import { describe, expect, it } from 'vitest';
import { conditionOf, isReady, keystoneStack, readyCloud } from '../../test/support/cloud.ts';
import { Builtin } from '../kube/object.ts';
import { recordAt } from '../sandbox/json.ts';

async function upAndRunning() {
  const cloud = await readyCloud([...keystoneStack, ['Barbican', 'barbican']]);
  const operator = await cloud.start();
  const ready = () => isReady(cloud.cr('Barbican', 'barbican'));
  return { cloud, operator, ready };
}

describe('the key that seals what is stored', () => {
  it('is 32 bytes of its own in URL-safe base64, and stands in barbican.conf as the only one', async () => {
    const { cloud, operator } = await upAndRunning();
    const text = (name: string, key: string) =>
      Buffer.from(String(recordAt(cloud.get(Builtin.Secret, name), 'data')[key]), 'base64').toString();
    const conf = text('barbican-config', 'barbican.conf');
    const [, kek = '', ...others] = /^\[simple_crypto_plugin\]\nkek = (.+)$/m.exec(conf) ?? [];
    expect(others).toEqual([]);
    expect(Buffer.from(kek, 'base64url')).toHaveLength(32);
    expect(kek).toBe(text('barbican-kek', 'kek'));
    expect(conf.match(/^kek = /gm)).toHaveLength(1);
    operator.kill();
    cloud.world.stop();
  });

  it('is not made anew when it was lost: a person is told to restore it, and the API goes on', async () => {
    const { cloud, operator } = await upAndRunning();
    await cloud.admin.delete(Builtin.Secret, { namespace: 'default', name: 'barbican-kek' });
    const stalled = () => conditionOf(cloud.cr('Barbican', 'barbican'), 'Stalled')?.status === 'True';
    expect(await cloud.clock.until(stalled, 60_000)).toBe(true);
    expect(conditionOf(cloud.cr('Barbican', 'barbican'), 'Stalled')).toMatchObject({
      reason: 'SecretLost',
      message: expect.stringContaining('Secret/barbican-kek'),
    });
    expect(cloud.get(Builtin.Secret, 'barbican-kek')).toBeUndefined();
    expect(cloud.get(Builtin.Deployment, 'barbican-api')).toBeDefined();
    operator.kill();
    cloud.world.stop();
  });

  it('is not replaced by another that somebody writes: that reaches no configuration before a person says it is right', async () => {
    const { cloud, operator, ready } = await upAndRunning();
    const at = { namespace: 'default', name: 'barbican-kek' };
    const data = () => cloud.get(Builtin.Secret, 'barbican-kek')?.['data'];
    const config = () => cloud.get(Builtin.Secret, 'barbican-config')?.metadata.resourceVersion;
    const pods = () => cloud.get(Builtin.Deployment, 'barbican-api')?.metadata.generation;
    const [first, before] = [data(), [config(), pods()]];
    const other = { kek: Buffer.from(Buffer.alloc(32, 1).toString('base64url')).toString('base64') };
    const reason = () => conditionOf(cloud.cr('Barbican', 'barbican'), 'Stalled')?.reason;
    await cloud.admin.mergePatch(Builtin.Secret, at, { data: other });
    expect(await cloud.clock.until(() => reason() === 'KeyReplaced', 60_000)).toBe(true);
    await cloud.clock.advance(600_000);
    expect([config(), pods()]).toEqual(before);
    await cloud.admin.mergePatch(Builtin.Secret, at, { data: first });
    expect(await cloud.clock.until(ready, 60_000)).toBe(true);
    await cloud.admin.mergePatch(Builtin.Secret, at, { data: other });
    expect(await cloud.clock.until(() => reason() === 'KeyReplaced', 60_000)).toBe(true);
    const annotations = { 'openstack.k8s.io/allow-adoption-by': 'Barbican/barbican' };
    await cloud.admin.mergePatch(Builtin.Secret, at, { metadata: { annotations } });
    expect(await cloud.clock.until(() => ready() && pods() !== before[1], 600_000)).toBe(true);
    expect(config()).not.toBe(before[0]);
    operator.kill();
    cloud.world.stop();
  });
});
