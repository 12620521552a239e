import type { V1PodSpec } from '@kubernetes/client-node';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createCephKeySecrets, testCeph } from '../../../../test/support/ceph.ts';
import {
  conditionOf,
  createReadyCluster,
  isReady,
  keystoneStack,
  namespace,
} from '../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../kube/object.ts';
import { listSecretMounts } from '../../resources/pods/pod-spec.ts';
import { Annotation } from '../operator.ts';
import { failWith } from '../../../tools/sandbox/nodes/behavior.ts';

const onCeph = { ceph: testCeph, rbd: {} };
const newKey = 'AQAAAAAAAAAAABAAbmV3IGtleSAgICAgICAgIA==';

/** Starts a cluster with Keystone, and returns helpers for a Glance. */
async function startGlanceFixture() {
  const cluster = await createReadyCluster(keystoneStack);
  await createCephKeySecrets(cluster.admin, namespace);
  await cluster.start();
  onTestFinished(cluster.stop);
  const glance = () => cluster.cr('Glance', 'glance');
  const ready = () => conditionOf(glance(), 'Ready');
  const { waitFor } = cluster;
  const waitUntilReady = () =>
    waitFor(() => isReady(glance()) && ready()?.observedGeneration === glance()?.metadata.generation);
  const api = () => cluster.get(Builtin.Deployment, 'glance-api');
  const ref = { namespace, name: 'glance' };
  return {
    cluster,
    faults: cluster.world.faults,
    ready,
    api,
    waitFor,
    waitUntilReady,
    apply: (spec: object) => cluster.apply('Glance', 'glance', spec),
    deploy: async (spec: object) => {
      await cluster.apply('Glance', 'glance', spec);
      await waitUntilReady();
    },
    waitForReason: (reason: string) => waitFor(() => ready()?.reason === reason),
    readFile: (key: string) => cluster.readSecret('glance-config', key),
    setKey: (userKey: string) =>
      cluster.admin.mergePatch(Builtin.Secret, { namespace, name: 'ceph-glance' }, { stringData: { userKey } }),
    confirm: () => {
      const annotations = { [Annotation.acceptStorageChange]: String(glance()?.metadata.generation) };
      return cluster.admin.mergePatch(cluster.typeOf('Glance'), ref, { metadata: { annotations } });
    },
  };
}

describe('the Ceph check', () => {
  it.each([
    { cause: 'unreachable', reason: 'CephUnreachable', mentions: testCeph.monitors[1] },
    { cause: 'wrong-key', reason: 'CephKeyRejected', mentions: 'Secret/ceph-glance' },
    { cause: 'key-type', reason: 'CephKeyTypeUnsupported', mentions: 'Secret/ceph-glance' },
    { cause: 'wrong-fsid', reason: 'CephClusterMismatch', mentions: testCeph.fsid },
    { cause: 'no-pool', reason: 'CephPoolNotFound', mentions: 'pool images' },
    { cause: 'no-permission', reason: 'CephPermissionDenied', mentions: 'client.glance' },
    { cause: 'pool-full', reason: 'CephPoolFull', mentions: 'pool images' },
    { cause: 'osds-down', reason: 'CephPoolUnavailable', mentions: 'pool images' },
  ])('reports $cause on a running service as $reason, and recovers', async ({ cause, reason, mentions }) => {
    const { deploy, faults, waitForReason, ready, waitUntilReady, api } = await startGlanceFixture();
    await deploy(onCeph);
    const generation = api()?.metadata.generation;
    faults.inject(`ceph-fail:${cause}`);
    await waitForReason(reason);
    expect(ready()).toMatchObject({ status: 'False', message: expect.stringContaining(mentions ?? '') });
    faults.clear();
    await waitUntilReady();
    expect(api()?.metadata.generation).toBe(generation);
  });

  it('reports an unreachable new monitor, and keeps the configuration until the edit is reverted', async () => {
    const { cluster, apply, deploy, waitForReason, readFile } = await startGlanceFixture();
    await deploy(onCeph);
    const config = readFile('ceph.conf');
    cluster.world.overridePodBehavior(({ metadata }) => metadata.name.includes('ceph-claim'), failWith('unreachable'));
    await apply({ ...onCeph, ceph: { ...testCeph, monitors: ['192.0.2.1:9'] } });
    await waitForReason('CephUnreachable');
    expect(readFile('ceph.conf')).toBe(config);
    await deploy(onCeph);
  });

  it('starts no API Pod before it has passed, and a corrected pool name needs no confirmation', async () => {
    const { apply, deploy, faults, waitForReason, api, readFile } = await startGlanceFixture();
    faults.inject('ceph-fail:no-pool');
    await apply({ ...onCeph, rbd: { pool: 'misspelt' } });
    await waitForReason('CephPoolNotFound');
    expect(api()).toBeUndefined();
    await apply(onCeph);
    faults.clear();
    await deploy(onCeph);
    expect(readFile('glance-api.conf')).toContain('rbd_store_pool = images\n');
  });

  it('restarts the API with a new key only after Ceph has accepted that key', { tags: 'gate' }, async () => {
    const { cluster, deploy, faults, setKey, waitForReason, waitUntilReady, api, readFile } =
      await startGlanceFixture();
    await deploy(onCeph);
    const template = JSON.stringify(api()?.spec?.template);
    const readKeyringOf = (name: string) =>
      listSecretMounts(cluster.get(Builtin.Deployment, name)?.spec?.template.spec as unknown as V1PodSpec)
        .flatMap(({ keys = [] }) => keys.filter((key) => key.endsWith('.keyring')))
        .map(readFile);
    const [accepted, replaced] = [readKeyringOf('glance-api'), [`[client.glance]\nkey = ${newKey}\n`]];
    faults.inject('ceph-fail:wrong-key');
    await setKey(newKey);
    await waitForReason('CephKeyRejected');
    await cluster.clock.advance(60_000);
    expect([readKeyringOf('glance-api'), readKeyringOf('glance-ceph-check')]).toEqual([accepted, replaced]);
    expect(JSON.stringify(api()?.spec?.template)).toBe(template);
    faults.clear();
    await waitUntilReady();
    expect(readKeyringOf('glance-api')).toEqual(replaced);
    expect(JSON.stringify(api()?.spec?.template)).not.toBe(template);
  });

  it('restarts no API Pod if a rejected key is reverted', async () => {
    const { cluster, deploy, faults, setKey, waitForReason, waitUntilReady, api } = await startGlanceFixture();
    await deploy(onCeph);
    const [key, generation] = [cluster.readSecret('ceph-glance', 'userKey'), api()?.metadata.generation];
    faults.inject('ceph-fail:wrong-key');
    await setKey(newKey);
    await waitForReason('CephKeyRejected');
    await cluster.clock.advance(60_000);
    await setKey(key);
    await cluster.clock.advance(10_000);
    faults.clear();
    await waitUntilReady();
    expect(api()?.metadata.generation).toBe(generation);
  });

  it('does not delay other changes during a Ceph outage', async () => {
    const { apply, deploy, faults, waitForReason, waitFor, api } = await startGlanceFixture();
    await deploy(onCeph);
    faults.inject('ceph-fail:unreachable');
    await waitForReason('CephUnreachable');
    await apply({ ...onCeph, replicas: 2 });
    await waitFor(() => api()?.spec?.replicas === 2);
  });

  it('rejects a whole keyring in the Secret without quoting it', async () => {
    const { deploy, setKey, waitFor, ready } = await startGlanceFixture();
    await deploy(onCeph);
    await setKey(`[client.glance] key = ${newKey}`);
    await waitFor(() => ready()?.message.includes('ceph auth get-key') === true);
    expect(ready()?.message).not.toContain(newKey);
  });
});

describe('Glance on RBD', () => {
  it('keeps both replicas available during an upgrade, and has no volume', async () => {
    const { cluster, deploy, apply, waitFor, ready, api } = await startGlanceFixture();
    await deploy({ ...onCeph, replicas: 2, release: '2025.2' });
    expect(cluster.get(Builtin.PersistentVolumeClaim, 'glance-images')).toBeUndefined();
    expect(cluster.get(Builtin.PodDisruptionBudget, 'glance-api')).toBeDefined();
    const available: unknown[] = [];
    const { metadata } = await apply({ ...onCeph, replicas: 2, release: '2026.1' });
    await waitFor(() => {
      available.push(api()?.status?.availableReplicas);
      return ready()?.status === 'True' && ready()?.observedGeneration === metadata.generation;
    });
    expect(available.filter((count) => !(Number(count) >= 2))).toEqual([]);
    for (const name of ['glance-api', 'glance-ceph-check'])
      expect(JSON.stringify(cluster.get(Builtin.Deployment, name)?.spec)).toContain('glance-api:2026.1-');
  });
});

describe('a change of the storage location', () => {
  it('keeps the previous configuration until it is reverted or confirmed', async () => {
    const { apply, deploy, waitForReason, waitUntilReady, confirm, api, readFile, cluster } =
      await startGlanceFixture();
    await deploy({});
    const before = [readFile('glance-api.conf'), api()?.metadata.generation];
    await apply(onCeph);
    await waitForReason('StorageChangeUnconfirmed');
    await cluster.clock.advanceUntil(() => false, 120_000);
    expect([readFile('glance-api.conf'), api()?.metadata.generation]).toEqual(before);
    await deploy({});

    await apply(onCeph);
    await confirm();
    await waitUntilReady();
    expect(readFile('glance-api.conf')).toContain('enabled_backends = rbd:rbd\n');
    expect(cluster.get(Builtin.PersistentVolumeClaim, 'glance-images')).toBeDefined();

    // The annotation is still on the resource.
    await apply({ ...onCeph, rbd: { pool: 'other' } });
    await waitForReason('StorageChangeUnconfirmed');
  });

  it('needs no confirmation to add Ceph next to the volume, but needs one to remove it again', async () => {
    const { apply, deploy, waitForReason, api, readFile } = await startGlanceFixture();
    await deploy({});
    await deploy({ ...onCeph, rbd: { keepFileStore: true } });
    expect(readFile('glance-api.conf')).toContain('enabled_backends = file:file,rbd:rbd\n');
    expect(api()?.spec?.strategy?.type).toBe('Recreate');
    await apply({});
    await waitForReason('StorageChangeUnconfirmed');
  });
});
