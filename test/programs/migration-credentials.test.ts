import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { connect, createServer } from 'node:tls';
import { afterAll, describe, expect, it } from 'vitest';
import { generatePrivateKeyPem, issueCertificate, type CertificateAuthority } from '../../src/effects/certificate.ts';
import { parseTlsSecretData } from '../../src/runtime/cache/certificates.ts';
import { runSubprocess } from './subprocess.ts';
import {
  maxCertificateAddresses,
  maxNodeCertificateBytes,
} from '../../src/machines/openstack/tls/certificate-secrets.ts';

const folder = mkdtempSync(join(tmpdir(), 'migration-'));
afterAll(() => rmSync(folder, { recursive: true }));

const program = `
import pathlib, sys
from migration_server import install_credentials, read_secrets
install_credentials(read_secrets(pathlib.Path(sys.argv[1])), pathlib.Path(sys.argv[1]), sys.argv[2])`;

const random = { bytes: (count: number) => randomBytes(count), fraction: () => 0 };
const validity = { notBefore: Date.UTC(2020, 0, 1), notAfter: Date.UTC(2100, 0, 1) };

async function createCA(commonName: string): Promise<CertificateAuthority> {
  const key = generatePrivateKeyPem(random);
  return {
    key,
    certificate: await issueCertificate(key, { usage: 'ca', subject: { commonName }, ...validity }, random),
  };
}

/** Returns the data of a certificate Secret. The first CA is the issuer, and all are trusted. */
async function issue(cas: readonly CertificateAuthority[], ipAddresses = ['192.0.2.1', '127.0.0.1']) {
  const key = generatePrivateKeyPem(random);
  const request = { usage: 'hypervisor', subject: { commonName: 'node' }, ipAddresses, ...validity } as const;
  const bundle = cas.map(({ certificate }) => certificate).join('');
  return { 'tls.key': key, 'tls.crt': await issueCertificate(key, request, random, cas[0]), 'ca.crt': bundle };
}

const [oldCA, newCA, qemuCA] = await Promise.all([createCA('old'), createCA('new'), createCA('qemu')]);
const [a = '', b = '', c = '', d = ''] = Array.from({ length: 4 }, () => `${randomBytes(32).toString('base64url')}=`);

/** Installs the credentials of a node from Secret volumes, and returns a function that reads one of its files. */
async function createNode(libvirt: Record<string, string>, ssh: Record<number, string> = { 0: b, 1: a }) {
  const output = mkdtempSync(join(folder, 'node-'));
  for (const [name, files] of Object.entries({ libvirt, qemu: await issue([qemuCA]), ssh })) {
    mkdirSync(join(output, name, '..1'), { recursive: true });
    symlinkSync('..1', join(output, name, '..data'));
    for (const [file, text] of Object.entries(files)) writeFileSync(join(output, name, '..1', file), text);
  }
  const command = [process.env['TEST_PYTHON'] ?? '', '-B', '-c', program, output, userInfo().username];
  const result = await runSubprocess(command, '', { PYTHONPATH: 'src/machines/openstack/kinds/nova/scripts' });
  expect(result).toMatchObject({ code: 0, stderr: '' });
  return (file: string): string => readFileSync(join(output, 'current', file), 'utf8');
}
type Node = Awaited<ReturnType<typeof createNode>>;

/** Returns true if both sides accept a mutual TLS connection to 127.0.0.1. */
async function canConnect(client: Node, server: Node, clientPurpose = 'libvirt'): Promise<boolean> {
  const optionsOf = (node: Node, prefix: string) => ({
    ca: node('libvirt/ca-cert.pem'),
    cert: node(`${prefix}-cert.pem`),
    key: node(`${prefix}-key.pem`),
  });
  const listener = createServer({ ...optionsOf(server, 'libvirt/server'), requestCert: true }, (peer) =>
    peer.end('ok'),
  );
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  const { port } = listener.address() as AddressInfo;
  const socket = connect({ host: '127.0.0.1', port, ...optionsOf(client, `${clientPurpose}/client`) });
  const isAccepted = await new Promise<boolean>((resolve) => {
    socket.on('data', () => resolve(true));
    for (const event of ['error', 'close']) socket.on(event, () => resolve(false));
  });
  socket.destroy();
  listener.close();
  return isAccepted;
}

describe('the migration credentials of a node', () => {
  it('work in both directions between consecutive steps of a CA rollover, and not across all steps', async () => {
    const steps = [[oldCA], [oldCA, newCA], [newCA, oldCA], [newCA]];
    const nodes = await Promise.all(steps.map(async (cas) => createNode(await issue(cas))));
    for (const [index, after] of nodes.slice(1).entries())
      expect([await canConnect(nodes[index]!, after), await canConnect(after, nodes[index]!)]).toEqual([true, true]);
    expect(await canConnect(nodes[0]!, nodes[3]!)).toBe(false);
  });

  it('accept the SSH keys of the previous rotation, and not those of the rotation before it', async () => {
    const tls = await issue([oldCA]);
    const rings = [
      { 0: b, 8: a },
      { 0: c, 8: a, 9: b },
      { 0: d, 9: b, 10: c },
    ];
    const [first, second, third] = await Promise.all(rings.map((ring) => createNode(tls, ring)));
    for (const file of ['ssh/authorized_keys', 'ssh/known_hosts']) {
      expect(second!(file).split('\n')).toEqual(expect.arrayContaining(first!(file).split('\n')));
      expect(third!(file)).not.toContain(first!(file).split('\n')[1]);
    }
  });

  it('are rejected at an address that the certificate does not name', async () => {
    const [client, server] = [await issue([oldCA]), await issue([oldCA], ['10.0.0.2'])];
    expect(await canConnect(await createNode(client), await createNode(server))).toBe(false);
  });

  it("do not let QEMU's certificate connect to libvirt", async () => {
    const node = await createNode(await issue([oldCA]));
    expect(await canConnect(node, node, 'qemu')).toBe(false);
  });

  it('can name the maximum number of IPv6 addresses, which the operator reads back unchanged', async () => {
    const addresses = Array.from({ length: maxCertificateAddresses }, (_, index) => `2001:db8::${index + 1}`);
    const data = Object.entries(await issue([oldCA], addresses)).map(([key, text]) => [key, btoa(text)] as const);
    const { chain } = parseTlsSecretData(Object.fromEntries(data), maxNodeCertificateBytes);
    expect(chain[0]?.ipAddresses).toEqual(addresses);
  });
});
