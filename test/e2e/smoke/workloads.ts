/** Creates the OpenStack resources of a project member in the reference cloud. */
import { randomBytes, randomUUID } from 'node:crypto';
import { expect } from 'vitest';
import type { ReferenceCloud } from '../support/reference-cloud.ts';

/** Uploads 1 MiB of random data as a raw image. */
export async function createImage({ member }: ReferenceCloud): Promise<{ id: string; data: Buffer }> {
  const fields = { name: 'random', disk_format: 'raw', container_format: 'bare' };
  const { id } = await member.json('POST', 'image/v2/images', fields);
  const data = randomBytes(1 << 20);
  await member.request('PUT', `image/v2/images/${id}/file`, { body: data });
  return { id, data };
}

/** Creates an instance with 1 vCPU and 64 MiB on a new network, and waits until it is active. */
export async function createServer({ admin, member }: ReferenceCloud, imageRef: string) {
  const name = randomUUID();
  const flavor = await admin.json('POST', 'compute/flavors', { flavor: { name, ram: 64, vcpus: 1, disk: 1 } });
  const network = await member.json('POST', 'network/v2.0/networks', { network: { name } });
  const subnet = { network_id: network.id, ip_version: 4, cidr: '10.1.0.0/24' };
  await member.json('POST', 'network/v2.0/subnets', { subnet });
  const server = { name, imageRef, flavorRef: flavor.id, networks: [{ uuid: network.id }] };
  const { id } = await member.json('POST', 'compute/servers', { server });
  await member.waitForStatus(`compute/servers/${id}`, 'ACTIVE');
  return { id, networkID: network.id };
}

/** Returns the payload of a Barbican secret. `reference` is its ID or its URL. */
export function readSecret({ member }: ReferenceCloud, reference: string, type = 'text/plain'): Promise<Buffer> {
  return member.request('GET', `key-manager/v1/secrets/${reference.slice(-36)}/payload`, { headers: { Accept: type } });
}

/** Creates an image, an instance and a secret. Returns a function that checks that all of them are intact. */
export async function createWorkload(cloud: ReferenceCloud): Promise<() => Promise<void>> {
  const { member } = cloud;
  const image = await createImage(cloud);
  const server = await createServer(cloud, image.id);
  const secret = { payload: randomUUID(), payload_content_type: 'text/plain' };
  const secretUrl = await member.json<string>('POST', 'key-manager/v1/secrets', secret);
  return async () => {
    expect(image.data.equals(await member.request('GET', `image/v2/images/${image.id}/file`))).toBe(true);
    expect(await member.json('GET', `compute/servers/${server.id}`)).toMatchObject({ status: 'ACTIVE' });
    expect(String(await readSecret(cloud, secretUrl))).toBe(secret.payload);
  };
}
