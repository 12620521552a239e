import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { stubDeployment, sendJson, stubObjectRef } from '../../../test/support/stub-api-server.ts';
import { Builtin, type KubeObject } from '../../kube/object.ts';
import { systemClock } from '../system.ts';
import { HttpKubeClient } from './client.ts';
import { KubeCredentials } from './credentials.ts';
import { MANAGED_BY } from '../../machines/openstack/operator.ts';

it('the client verifies the server with its CA, reuses its connection, and reconnects when the CA changes', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'tls-'));
  const tls = createServer({ cert: certificate, key: certificateKey }, (_request, response) =>
    sendJson(response, 200, stubDeployment),
  );
  let handshakes = 0;
  tls.on('secureConnection', () => handshakes++);
  try {
    await new Promise<void>((resolve) => tls.listen(0, '127.0.0.1', resolve));
    const ca = join(dir, 'ca.pem');
    await writeFile(ca, certificate);
    const url = `https://127.0.0.1:${(tls.address() as AddressInfo).port}`;
    const credentials = new KubeCredentials(
      async () => ({ headers: {}, tls: { ca: await readFile(ca) } }),
      systemClock,
    );
    const access = { server: url, namespace: undefined, proxy: undefined, credentials };
    const client = new HttpKubeClient(access, { fieldManager: MANAGED_BY, clock: systemClock, connections: 1 });
    const rotate = async (pem: string): Promise<void> => {
      await writeFile(ca, pem);
      credentials.expire();
    };

    for (let i = 0; i < 20; i++) await client.get(Builtin.Deployment, stubObjectRef);
    expect(handshakes).toBe(1);

    await rotate(otherCertificate);
    const error = await client.get(Builtin.Deployment, stubObjectRef).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({
      reason: 'Network',
      message: expect.stringContaining('self-signed certificate') as string,
    });

    await rotate(certificate + otherCertificate);
    expect(await client.get(Builtin.Deployment, stubObjectRef)).toEqual(stubDeployment);
    const count = (): Promise<number> => new Promise((resolve) => tls.getConnections((_error, all) => resolve(all)));
    await expect.poll(count, { timeout: 30_000 }).toBe(1);
    await client.close();
  } finally {
    tls.closeAllConnections();
    tls.close();
    await rm(dir, { recursive: true });
  }
});

it('the client yields to the event loop while it reads a long list', async () => {
  const items = Array.from({ length: 4000 }, (_, index) => ({
    metadata: { name: `n${index}` },
    data: 'x'.repeat(1000),
  }));
  const tls = createServer({ cert: certificate, key: certificateKey }, (_request, response) =>
    sendJson(response, 200, { metadata: { resourceVersion: '7' }, items }),
  );
  await new Promise<void>((resolve) => tls.listen(0, '127.0.0.1', resolve));
  const server = `https://127.0.0.1:${(tls.address() as AddressInfo).port}`;
  const credentials = new KubeCredentials(
    () => Promise.resolve({ headers: {}, tls: { ca: certificate } }),
    systemClock,
  );
  const client = new HttpKubeClient(
    { server, namespace: undefined, proxy: undefined, credentials },
    { fieldManager: MANAGED_BY, clock: systemClock },
  );
  let [itemsInTurn, maxPerTurn] = [0, 0];
  const each = (item: KubeObject): KubeObject => {
    if (itemsInTurn++ === 0) setImmediate(() => (itemsInTurn = 0));
    maxPerTurn = Math.max(maxPerTurn, itemsInTurn);
    return item;
  };
  try {
    expect((await client.list(Builtin.Secret, { transformItem: each })).items).toHaveLength(4000);
    expect(maxPerTurn).toBeLessThan(400);
  } finally {
    await client.close();
    tls.close();
  }
});

/** A self-signed test certificate for 127.0.0.1, valid until 2120. It is used nowhere else. */
const certificate = `-----BEGIN CERTIFICATE-----
MIIBTzCB9qADAgECAgEBMAoGCCqGSM49BAMCMA4xDDAKBgNVBAMMA29uZTAgFw0y
MDAxMDEwMDAwMDBaGA8yMTIwMDEwMTAwMDAwMFowDjEMMAoGA1UEAwwDb25lMFkw
EwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAENYPm9JZdUMM1D9yKHvghF9i9tgppWvc0
+YUvPHbcVNjuzlKVaofAPFD1Whyhes6PyLFGKOvsf4gxOXW9rrwA7KNDMEEwDwYD
VR0TAQH/BAUwAwEB/zAPBgNVHREECDAGhwR/AAABMB0GA1UdDgQWBBR/JypPEKbG
Y0zLUlmtHBIQ6UdSADAKBggqhkjOPQQDAgNIADBFAiBdWJI+vxXtu+R6O0EvzvmI
TDfUXH8C1NENf6/UoVlH4AIhAPGJbfulqROtvOBC+NjWCDIsLgH0JF1tJWDDWxp3
yd3M
-----END CERTIFICATE-----
`;

/** This key was generated for the test and protects nothing. */
const certificateKey = `-----BEGIN PRIVATE KEY-----
MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQg6gtflHECQSK4XCRL
pJ28C7/M4I5ZSL8gOKTRE0Pfu/WhRANCAAQ1g+b0ll1QwzUP3Ioe+CEX2L22Cmla
9zT5hS88dtxU2O7OUpVqh8A8UPVaHKF6zo/IsUYo6+x/iDE5db2uvADs
-----END PRIVATE KEY-----
`;

/** A different self-signed certificate for the same address. */
const otherCertificate = `-----BEGIN CERTIFICATE-----
MIIBTjCB9qADAgECAgEBMAoGCCqGSM49BAMCMA4xDDAKBgNVBAMMA3R3bzAgFw0y
MDAxMDEwMDAwMDBaGA8yMTIwMDEwMTAwMDAwMFowDjEMMAoGA1UEAwwDdHdvMFkw
EwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEGLRnQEB7wUFOi9Pjjjxlbja9vYHfvYEw
9BvbVO7U6W43QeZEkuG1g/UbElzzCJGVSohEXeKBW4rD8uMmuidqN6NDMEEwDwYD
VR0TAQH/BAUwAwEB/zAPBgNVHREECDAGhwR/AAABMB0GA1UdDgQWBBQgtUgPvc82
g9s/dnnIV2qdBHYljTAKBggqhkjOPQQDAgNHADBEAiBiaJOOfga0Hf7C6TVelAzw
AmkVxaN60P3zLiNVZWfHRgIgINF+GBs+W315NUWlEcVPPhDL6FrIPHHxc0SHs0u7
zBM=
-----END CERTIFICATE-----
`;
