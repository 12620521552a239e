/** A Ceph Object Gateway in the catalog, and image import on Ceph. The tests of each block run in order. */
import { execFileSync } from 'node:child_process';
import { randomBytes, randomUUID } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { StoredResource } from '../../../src/machines/engine/status/stored-status.ts';
import { waitForCondition } from '../support/cluster.ts';
import { gatewayAddress, gatewayCaFile } from '../support/gateway.ts';
import { applyObject, getObject, kubectl, kubectlTimeoutFlag, waitFor, runPluginIn } from '../support/kubectl.ts';
import {
  controlPlaneNamespace as namespace,
  controlPlaneRef,
  runVerifyCommand,
} from '../support/minimal-control-plane.ts';
import { referenceDomain } from '../support/reference-cloud.ts';
import type { SiteCloud } from './cloud.ts';
import { createImage, listApiPods, logInAsNewMember, send, sendJson } from './pod-client.ts';

const patchSpec = (spec: object) =>
  kubectl(['patch', '-n', namespace, controlPlaneRef, '--type=merge', '-p', JSON.stringify({ spec })]);

function setNewPassword(): Promise<string> {
  const stringData = { password: `#;"${randomUUID()}` };
  return applyObject({ apiVersion: 'v1', kind: 'Secret', metadata: { namespace, name: 'ceph-rgw' }, stringData });
}

/** Restarts RGW with exactly the settings that the plugin prints. */
async function startGateway(): Promise<void> {
  const input = await runPluginIn(namespace, 'rgw-config', '--show-password');
  const env = { GATEWAY_CA: gatewayCaFile, GATEWAY_HOSTS: `${gatewayAddress} keystone.${referenceDomain}` };
  execFileSync('bash', ['cluster/ceph.sh', 'gateway'], { input, env: { ...process.env, ...env } });
}

async function waitForObjectStore(reason: string | undefined): Promise<void> {
  const hasReason = async () => {
    const keystone: StoredResource | undefined = await getObject(namespace, 'keystone', 'cloud-keystone');
    return keystone?.status?.conditions?.find(({ type }) => type === 'ObjectStoreAvailable')?.reason === reason;
  };
  await waitFor(`ObjectStoreAvailable to have the reason ${reason}`, 240, hasReason, 3000);
}

async function logInToSwift() {
  const { token, catalog } = await logInAsNewMember(namespace);
  const { endpoints = [] } = catalog.find(({ type }) => type === 'object-store') ?? {};
  return { token, url: endpoints.find((each) => each.interface === 'public')?.url };
}

export function describeObjectStorage(getCloud: () => SiteCloud): void {
  describe('Object storage', () => {
    it('reports a gateway that is not running', async () => {
      await setNewPassword();
      await patchSpec({ keystone: { objectStore: { publicURL: 'http://10.88.0.1:7481' } } });
      await waitForObjectStore('ObjectStoreUnreachable');
      await patchSpec({ keystone: { objectStore: { publicURL: 'http://10.88.0.1:7480' } } });
      await startGateway();
      await waitForObjectStore('Available');
    });

    it('stores the objects of two projects in Ceph, under the same container name', async () => {
      const [first, second] = [await logInToSwift(), await logInToSwift()];
      const [name, data] = [randomUUID(), randomBytes(100_000)];
      for (const { token, url } of [first, second])
        expect((await send(token, 'PUT', `${url}/shared`)).status).toBe(201);
      await sendJson(first.token, 'PUT', `${first.url}/shared/${name}`, data);
      expect((await send(first.token, 'GET', `${first.url}/shared/${name}`)).content.equals(data)).toBe(true);
      expect((await send(second.token, 'GET', `${first.url}/shared/${name}`)).status).toBe(403);
      expect(getCloud().ceph.run('rados', 'ls', '-p', 'default.rgw.buckets.data')).toContain(name);
    });

    it('passes kubectl openstack verify', async () => {
      expect(await runVerifyCommand()).toEqual(expect.arrayContaining(['object ok', 'clean ok']));
    });

    it('reports a gateway that has an outdated password', async () => {
      await setNewPassword();
      await waitForObjectStore('ObjectStoreTokenRejected');
      await startGateway();
      await waitForObjectStore('Available');
    });

    it('leaves the catalog when its field is removed', async () => {
      await patchSpec({ keystone: { objectStore: null } });
      await waitForObjectStore(undefined);
      expect((await logInToSwift()).url).toBeUndefined();
      expect(await getCloud().admin.json('GET', 'identity/users?name=ceph-rgw')).toEqual([]);
    });
  });

  describe('Image import on Ceph', () => {
    const glance = 'glance/cloud-glance';
    let token: string;
    beforeAll(async () => {
      await patchSpec({ glance: { replicas: 2, imageImport: {} } });
      await kubectl(['wait', '-n', namespace, glance, '--for=jsonpath={.spec.replicas}=2', kubectlTimeoutFlag(300)]);
      await waitForCondition(namespace, glance, 'Ready', 300);
      ({ token } = await logInAsNewMember(namespace));
    });

    it('converts a qcow2 image to raw, although another replica has staged it', async () => {
      const [stager, importer] = await listApiPods(namespace, 'glance');
      const raw = randomBytes(2 << 20);
      const path = await createImage(token, stager?.url ?? '', 'qcow2');
      await sendJson(token, 'PUT', `${stager?.url}${path}/stage`, convertToQcow2(raw));
      await sendJson(token, 'POST', `${importer?.url}${path}/import`, { method: { name: 'glance-direct' } });
      const getImage = () => sendJson(token, 'GET', `${importer?.url}${path}`);
      await waitFor('the import', 120, async () => (await getImage())['status'] === 'active', 1500);
      expect(await getImage()).toMatchObject({ disk_format: 'raw', size: raw.length });
      expect(getCloud().ceph.read('images', basename(path), raw.length).equals(raw)).toBe(true);
    });

    it('does not download from a URL', async () => {
      const [pod] = await listApiPods(namespace, 'glance');
      const path = await createImage(token, pod?.url ?? '', 'raw');
      const method = { name: 'web-download', uri: 'http://10.88.0.1/' };
      expect((await send(token, 'POST', `${pod?.url}${path}/import`, { method })).status).toBe(400);
    });

    it('deletes a staged image whose Pod no longer exists', async () => {
      const [stager, other] = await listApiPods(namespace, 'glance');
      const path = await createImage(token, stager?.url ?? '', 'raw');
      await sendJson(token, 'PUT', `${stager?.url}${path}/stage`, randomBytes(1024));
      await kubectl(['delete', 'pod', '-n', namespace, stager?.name ?? '', kubectlTimeoutFlag(120)]);
      expect((await send(token, 'DELETE', `${other?.url}${path}`)).status).toBe(204);
      await waitForCondition(namespace, glance, 'Ready', 300);
    });
  });
}

function convertToQcow2(raw: Buffer): Buffer {
  const directory = mkdtempSync(join(tmpdir(), 'image-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'raw'), raw);
  execFileSync('qemu-img', ['convert', '-f', 'raw', '-O', 'qcow2', 'raw', 'qcow2'], { cwd: directory });
  return readFileSync(join(directory, 'qcow2'));
}
