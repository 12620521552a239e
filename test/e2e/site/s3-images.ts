/** Glance with two replicas on the S3 server of `cluster/s3.sh`. */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { basename } from 'node:path';
import { describe, expect, it } from 'vitest';
import { waitForReadyReason } from '../support/ceph.ts';
import { waitForCondition } from '../support/cluster.ts';
import { applyObject, runPluginIn } from '../support/kubectl.ts';
import { runClusterScript } from '../support/node.ts';
import { createImage, listApiPods, logInAsNewMember, send, sendJson } from './pod-client.ts';

const endpoint = 'http://10.88.0.1:8333';
const key = { accessKeyID: 'test-access-key', secretAccessKey: 'test-secret-key' };

/** The value for `spec.glance`. Call `prepareS3Images` first. */
export const glanceOnS3 = { replicas: 2, s3: { endpoint, bucket: 'images', secretName: 'glance-s3' } };

const storeKey = (namespace: string, stringData: typeof key) =>
  applyObject({ apiVersion: 'v1', kind: 'Secret', metadata: { namespace, name: 'glance-s3' }, stringData });

/** Starts the server, and stores its key in `namespace`, which must exist. */
export async function prepareS3Images(namespace: string): Promise<void> {
  runClusterScript('s3.sh');
  await storeKey(namespace, key);
}

/** Sends a request for an object, and returns the response body. Throws if the request fails. */
function callBucket(method: 'GET' | 'DELETE', name: string): Buffer {
  const signature = ['--aws-sigv4', 'aws:amz:us-east-1:s3', '-u', Object.values(key).join(':')];
  const flags = ['-fsX', method, '--noproxy', '*', ...signature, '-H', 'x-amz-content-sha256: UNSIGNED-PAYLOAD'];
  return execFileSync('curl', [...flags, `${endpoint}/images/${name}`], { maxBuffer: Infinity });
}

export function describeS3Images(namespace: string): void {
  describe('Glance on S3', () => {
    it("stores a member's image in the bucket, serves it from both replicas, and deletes it", async () => {
      const { token } = await logInAsNewMember(namespace);
      const urls = (await listApiPods(namespace, 'glance')).map(({ url }) => url);
      expect(urls).toHaveLength(2);
      // The upload has two parts.
      const data = randomBytes(12 << 20);
      const path = await createImage(token, urls[0] ?? '', 'raw');
      await sendJson(token, 'PUT', `${urls[0]}${path}/file`, data);
      expect(callBucket('GET', basename(path)).equals(data)).toBe(true);
      for (const url of urls) expect((await send(token, 'GET', `${url}${path}/file`)).content.equals(data)).toBe(true);
      expect(JSON.stringify(await sendJson(token, 'GET', `${urls[1]}${path}`))).not.toContain(key.secretAccessKey);
      await sendJson(token, 'DELETE', `${urls[1]}${path}`);
      expect(() => callBucket('GET', basename(path))).toThrow('Command failed');
    });

    it('audits the bucket without printing the key', async () => {
      const { token } = await logInAsNewMember(namespace);
      const url = (await listApiPods(namespace, 'glance'))[0]?.url ?? '';
      const [kept, lost] = [await createImage(token, url, 'raw'), await createImage(token, url, 'raw')];
      for (const path of [kept, lost]) await sendJson(token, 'PUT', `${url}${path}/file`, randomBytes(1024));
      callBucket('DELETE', basename(lost));
      const report = await runPluginIn(namespace, 'audit');
      expect(report).toContain(basename(lost));
      for (const text of [basename(kept), key.secretAccessKey]) expect(report).not.toContain(text);
      for (const path of [kept, lost]) await sendJson(token, 'DELETE', `${url}${path}`);
    });

    it('names the field of a wrong key, and keeps its Pods', async () => {
      const pods = await listApiPods(namespace, 'glance');
      await storeKey(namespace, { ...key, secretAccessKey: 'wrong' });
      expect(await waitForReadyReason(namespace, 'glance/cloud-glance', 'S3KeyRejected')).toContain('s3.secretName');
      await storeKey(namespace, key);
      await waitForCondition(namespace, 'glance/cloud-glance', 'Ready');
      expect(await listApiPods(namespace, 'glance')).toEqual(pods);
    });
  });
}
