import { describe, expect, it } from 'vitest';
import { conditionOf, isReady, keystoneStack, createReadyCluster } from '../../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../../kube/object.ts';

async function startBarbican() {
  const cloud = await createReadyCluster([...keystoneStack, ['Barbican', 'barbican']]);
  await cloud.start();
  const isBarbicanReady = () => isReady(cloud.cr('Barbican', 'barbican'));
  return { cloud, isBarbicanReady };
}

const kekRef = { namespace: 'default', name: 'barbican-kek' };

async function startWithReplacedKek() {
  const { cloud, isBarbicanReady } = await startBarbican();
  const readVersions = () => ({
    config: cloud.get(Builtin.Secret, 'barbican-config')?.metadata.resourceVersion,
    deployment: cloud.get(Builtin.Deployment, 'barbican-api')?.metadata.generation,
  });
  const [originalData, before] = [cloud.get(Builtin.Secret, kekRef.name)?.['data'], readVersions()];
  const kek = Buffer.from(Buffer.alloc(32, 1).toString('base64url')).toString('base64');
  await cloud.admin.mergePatch(Builtin.Secret, kekRef, { data: { kek } });
  const isStalled = () => conditionOf(cloud.cr('Barbican', 'barbican'), 'Stalled')?.reason === 'KeyReplaced';
  expect(await cloud.clock.advanceUntil(isStalled, 60_000)).toBe(true);
  return { cloud, isBarbicanReady, originalData, readVersions, before };
}

describe('the Barbican key encryption key', () => {
  it('has 32 bytes in URL-safe base64 and is the only KEK in barbican.conf', async () => {
    const { cloud } = await startBarbican();
    const conf = cloud.readSecret('barbican-config', 'barbican.conf');
    const [, kek = '', ...others] = /^\[simple_crypto_plugin\]\nkek = (.+)$/m.exec(conf) ?? [];
    expect(others).toEqual([]);
    expect(Buffer.from(kek, 'base64url')).toHaveLength(32);
    expect(kek).toBe(cloud.readSecret('barbican-kek', 'kek'));
    expect(conf.match(/^kek = /gm)).toHaveLength(1);
    cloud.stop();
  });

  it('is not regenerated when lost: the resource reports SecretLost and the API keeps running', async () => {
    const { cloud } = await startBarbican();
    await cloud.admin.delete(Builtin.Secret, { namespace: 'default', name: 'barbican-kek' });
    const isStalled = () => conditionOf(cloud.cr('Barbican', 'barbican'), 'Stalled')?.status === 'True';
    expect(await cloud.clock.advanceUntil(isStalled, 60_000)).toBe(true);
    expect(conditionOf(cloud.cr('Barbican', 'barbican'), 'Stalled')).toMatchObject({
      reason: 'SecretLost',
      message: expect.stringContaining('Secret/barbican-kek'),
    });
    expect(cloud.get(Builtin.Secret, 'barbican-kek')).toBeUndefined();
    expect(cloud.get(Builtin.Deployment, 'barbican-api')).toBeDefined();
    cloud.stop();
  });

  it('is not rolled out after a replacement, and the original key ends the stall', async () => {
    const { cloud, isBarbicanReady, originalData, readVersions, before } = await startWithReplacedKek();
    await cloud.clock.advance(600_000);
    expect(readVersions()).toEqual(before);
    await cloud.admin.mergePatch(Builtin.Secret, kekRef, { data: originalData });
    expect(await cloud.clock.advanceUntil(isBarbicanReady, 60_000)).toBe(true);
    cloud.stop();
  });

  it('is rolled out after a replacement once an administrator allows its adoption', async () => {
    const { cloud, isBarbicanReady, readVersions, before } = await startWithReplacedKek();
    const annotations = { 'openstack.k8s.io/allow-adoption-by': 'Barbican/barbican' };
    await cloud.admin.mergePatch(Builtin.Secret, kekRef, { metadata: { annotations } });
    const isRolledOut = () => isBarbicanReady() && readVersions().deployment !== before.deployment;
    expect(await cloud.clock.advanceUntil(isRolledOut, 600_000)).toBe(true);
    expect(readVersions().config).not.toBe(before.config);
    cloud.stop();
  });
});
