/** Glance and Cinder on a real Ceph cluster, with fake compute nodes. */
import { randomBytes } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { createImage, send, sendJson } from '../site/pod-client.ts';
import { isOnDemand } from '../../support/tier.ts';
import { allowedUpgradeTargets, defaultRelease } from '../../../src/machines/openstack/upgrade/releases.ts';
import type { RealCeph } from '../../support/real-ceph.ts';
import { confirmStorageChange, startCeph, storeCephKey, waitForReadyReason } from '../support/ceph.ts';
import { createRestrictedNamespace, runContainerdCli } from '../support/cluster.ts';
import { deployControlPlane, patchControlPlaneSpec } from '../support/control-plane.ts';
import { deriveImage } from '../support/derived-image.ts';
import { useDeploymentFixture } from '../support/fixture.ts';
import { kubectl, listObjects, waitFor, runPluginIn } from '../support/kubectl.ts';
import {
  controlPlaneNamespace as namespace,
  controlPlaneRef,
  expectedVerifyResultsWithCinder,
  runAdminScript,
  runVerifyCommand,
} from '../support/minimal-control-plane.ts';
import { expectIndependentBackends } from './backends.ts';
import { keystoneWithFastHashes, runTempest } from '../support/tempest.ts';
import { recordBackupArgs } from '../../support/upgrade-backup.ts';

const [glance, cinder] = ['glance/cloud-glance', 'cinder/cloud-cinder'];
const wrongKey = 'AQAAAAAAAAAAABAAd3Jvbmcga2V5ICAgICAgIA==';
const hours = (count: number) => ({ timeout: count * 3_600_000 });

let ceph: RealCeph;
useDeploymentFixture([namespace], async () => {
  await createRestrictedNamespace(namespace);
  ceph = await startCeph(namespace);
  const storage = { ceph: ceph.spec, glance: { replicas: 2, rbd: {} }, cinder: { backup: {} } };
  await deployControlPlane({
    keystone: keystoneWithFastHashes,
    ovnNetwork: {},
    nova: { virtType: 'fake' },
    ...storage,
  });
});

const waitUntilReady = (seconds = 400) => waitForReadyReason(namespace, controlPlaneRef, 'Ready', seconds);

/** Returns a client that stores random images in Glance and compares their downloads. It never retries a request. */
async function createImageClient() {
  const [token = ''] = await runAdminScript('openstack token issue -f value -c id');
  const address = await kubectl(['get', '-n', namespace, 'service/cloud-glance-api', '-o=jsonpath={.spec.clusterIP}']);
  const glanceUrl = `https://${address}:13292`;
  return async () => {
    const data = randomBytes(16 << 20);
    const url = glanceUrl + (await createImage(token, glanceUrl, 'raw'));
    await sendJson(token, 'PUT', `${url}/file`, data);
    const isIntact = async () => {
      const { status, content } = await send(token, 'GET', `${url}/file`);
      if (status !== 200) throw new Error(`GET ${url}/file: HTTP ${status}: ${String(content)}`);
      return data.equals(content);
    };
    return { isIntact, remove: () => sendJson(token, 'DELETE', url) };
  };
}

/** Uploads and downloads images with two clients during `change`, and asserts that no request fails. */
async function expectNoFailedTransfer(change: () => Promise<unknown>): Promise<void> {
  const upload = await createImageClient();
  const results: unknown[] = [];
  const done = new AbortController();
  const transfer = async () => {
    const image = await upload();
    const isIntact = await image.isIntact();
    await image.remove();
    return isIntact;
  };
  const clients = [0, 1].map(async () => {
    while (!done.signal.aborted) results.push(await transfer().catch((error: unknown) => error));
  });
  await change().finally(() => done.abort());
  await Promise.all(clients);
  console.log(`${results.length} uploads and downloads`);
  expect(results.filter((result) => result !== true)).toEqual([]);
  expect(results.length).toBeGreaterThan(5);
}

describe('A control plane on Ceph', () => {
  it('passes verify, and lists each Cinder service once', async () => {
    expect(await runVerifyCommand()).toEqual(expectedVerifyResultsWithCinder);
    expect(await runAdminScript('openstack volume service list -f value -c Binary -c Host -c State | sort')).toEqual([
      'cinder-backup cinder up',
      'cinder-scheduler cinder up',
      'cinder-volume cinder@rbd-ceph up',
    ]);
  });

  const setMonitors = (monitors: readonly string[]) => patchControlPlaneSpec({ ceph: { monitors } });
  it.each<{ reason: string; inject: () => unknown; repair: () => unknown }>([
    {
      reason: 'CephUnreachable',
      inject: () => setMonitors(['10.88.0.1:9']),
      repair: () => setMonitors(ceph.spec.monitors),
    },
    {
      reason: 'CephKeyRejected',
      inject: () => storeCephKey(namespace, 'glance', wrongKey),
      repair: () => storeCephKey(namespace, 'glance', ceph.keyOf('glance')),
    },
    {
      reason: 'CephPermissionDenied',
      inject: () => ceph.setCapabilities('glance', 'profile rbd-read-only pool=images'),
      repair: () => ceph.setCapabilities('glance', 'profile rbd pool=images'),
    },
    {
      reason: 'CephPoolNotFound',
      inject: () => ceph.run('ceph', 'osd', 'pool', 'rename', 'images', 'renamed'),
      repair: () => ceph.run('ceph', 'osd', 'pool', 'rename', 'renamed', 'images'),
    },
    { reason: 'CephPoolFull', inject: () => ceph.setFull('images', true), repair: () => ceph.setFull('images', false) },
    {
      reason: 'CephClusterMismatch',
      inject: async () => {
        await patchControlPlaneSpec({ ceph: { fsid: '11111111-2222-4333-8444-555555555555' } });
        // The rollout stops at Glance, so Cinder never receives the wrong FSID.
        await confirmStorageChange(namespace, glance);
      },
      repair: () => patchControlPlaneSpec({ ceph: ceph.spec }),
    },
  ])('reports $reason, and recovers without losing an image', async ({ reason, inject, repair }) => {
    const image = await (await createImageClient())();
    await inject();
    await waitForReadyReason(namespace, glance, reason);
    // A failed claim Job reports its cause between its attempts.
    const isExplained = async () => (await runPluginIn(namespace, 'why', '-o', 'json')).includes(reason);
    await waitFor(`the plugin to show ${reason}`, 180, isExplained, 2000);
    await repair();
    await waitForReadyReason(namespace, glance, 'Ready');
    await waitUntilReady();
    expect(await image.isIntact()).toBe(true);
  });

  it('detects a revoked key, and rolls out its replacement', async () => {
    ceph.run('ceph', 'auth', 'rm', 'client.cinder');
    await waitForReadyReason(namespace, cinder, 'CephKeyRejected');
    ceph.setCapabilities('cinder', 'profile rbd pool=volumes, profile rbd-read-only pool=images');
    await storeCephKey(namespace, 'cinder', ceph.keyOf('cinder'));
    await waitForReadyReason(namespace, cinder, 'Ready', 300);
    expect(await runVerifyCommand()).toEqual(expectedVerifyResultsWithCinder);
  });

  it('adds a backend with its volume type, and deletes its service record after it is removed', async () => {
    const [first, second] = [
      { name: 'ceph', pool: 'volumes' },
      { name: 'second', pool: 'volumes' },
    ];
    const listHosts = () =>
      runAdminScript('openstack volume service list --service cinder-volume -f value -c Host | sort');
    await patchControlPlaneSpec({ cinder: { backends: [first, second] } });
    await waitUntilReady();
    expect(await listHosts()).toEqual(['cinder@rbd-ceph', 'cinder@rbd-second']);
    expect(await runAdminScript('openstack volume type show second -f value -c properties')).toEqual([
      "{'volume_backend_name': 'second'}",
    ]);
    await patchControlPlaneSpec({ cinder: { backends: [first] } });
    await confirmStorageChange(namespace, cinder);
    await waitUntilReady();
    expect(await listHosts()).toEqual(['cinder@rbd-ceph']);
  });

  it('holds new images if one of them has changed the target of a required patch', async () => {
    const image = (name: string, suffix = '') =>
      `quay.io/openstack.kolla/cinder-${name}:${defaultRelease}-ubuntu-noble${suffix}`;
    const listImages = () => kubectl(['get', '-n', namespace, 'deployments', '-o=jsonpath={..image}']);
    const before = await listImages();
    const print = 'from cinder import utils; print(utils.__file__, open(utils.__file__).read(), sep="\\0")';
    const output = await kubectl([
      'exec',
      '-n',
      namespace,
      'deployment/cloud-cinder-api',
      '--',
      'python3',
      '-c',
      print,
    ]);
    const [path = '', source = ''] = output.split('\0');
    deriveImage(image('volume'), image('volume', '-changed'), path, source.replace('def get_root_helper(', '$&added'));
    for (const name of ['api', 'scheduler', 'backup'])
      runContainerdCli('images', 'tag', '--force', image(name), image(name, '-changed'));
    await patchControlPlaneSpec({ cinder: { image: image('api', '-changed') } });
    const isHeld = async () =>
      (await waitForReadyReason(namespace, cinder, 'ChangeHeld')).includes('cinder-root-helper');
    await waitFor('the status to name the patch', 180, isHeld, 2000);
    expect(await listImages()).toBe(before);
    await patchControlPlaneSpec({ cinder: { image: null } });
    await waitUntilReady();
  });

  it('creates volumes in one backend while another backend is broken', hours(1), () => expectIndependentBackends(ceph));

  it.runIf(isOnDemand).each(['image', 'volume'])('passes the Tempest tests of the %s API', hours(2), async (api) => {
    expect((await runTempest(namespace, 'api', '--filter', `\\.api\\.${api}\\.`)).failed).toEqual([]);
  });

  it('replaces the Glance Pods without a failed upload or download', () =>
    expectNoFailedTransfer(async () => {
      const listPods = () =>
        listObjects(namespace, 'pods', '-l', 'app.kubernetes.io/name=glance,app.kubernetes.io/component=api');
      const old = (await listPods()).map(({ metadata }) => metadata.uid);
      const extraConfig = [{ file: 'glance-api.conf', section: 'DEFAULT', key: 'api_limit_max', value: '900' }];
      await patchControlPlaneSpec({ glance: { extraConfig } });
      const areReplaced = async () => (await listPods()).every(({ metadata }) => !old.includes(metadata.uid));
      await waitFor('the old Glance Pods to terminate', 300, areReplaced, 2000);
    }));

  it('upgrades without a failed upload or download', hours(1), async () => {
    const [release] = allowedUpgradeTargets(defaultRelease);
    await expectNoFailedTransfer(async () => {
      await kubectl(recordBackupArgs(namespace));
      await patchControlPlaneSpec({ release });
      await waitUntilReady(800);
    });
    expect(await runVerifyCommand()).toEqual(expectedVerifyResultsWithCinder);
  });
});
