import { execFileSync } from 'node:child_process';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer, type TLSSocket } from 'node:tls';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { seeded } from '../sandbox/test-world.ts';
import { TerminalError } from '../kube/errors.ts';
import { certificateFor, signingKey } from './certificate.ts';

const seededRandom = seeded();

function made() {
  const key = signingKey(seededRandom);
  const [ca, cert] = [certificateFor(key, 'authority', seededRandom), certificateFor(key, 'member', seededRandom)];
  return { key, ca, cert };
}

/** What becomes of a connection between two that show these, and trust those. */
async function meeting(server: ReturnType<typeof made>, client: ReturnType<typeof made>): Promise<string> {
  const secured = createServer({ ...server, requestCert: true, rejectUnauthorized: true });
  const met = new Promise<string>((resolve) => {
    secured.on('secureConnection', (socket: TLSSocket) => resolve(socket.authorized ? 'met' : 'stranger'));
    secured.on('tlsClientError', (error) => resolve(error.message));
  });
  await new Promise<void>((resolve) => secured.listen(0, '127.0.0.1', resolve));
  const { port } = secured.address() as AddressInfo;
  const socket = connect({ ...client, port, checkServerIdentity: () => undefined });
  socket.on('error', () => undefined);
  const answer = await met;
  socket.destroy();
  secured.close();
  return answer;
}

describe('a certificate of members', () => {
  it('is signed by an authority of its own, belongs to the key, and has no end', () => {
    const { key, ca, cert } = made();
    const [authority, member] = [ca, cert].map((text) => new X509Certificate(text)) as [
      X509Certificate,
      X509Certificate,
    ];
    expect(authority).toMatchObject({ ca: true, subject: 'CN=authority' });
    expect(member).toMatchObject({ ca: false, subject: 'CN=member' });
    expect(member.checkIssued(authority)).toBe(true);
    expect(member.verify(authority.publicKey)).toBe(true);
    expect(member.checkPrivateKey(createPrivateKey(key))).toBe(true);
    expect(member.validToDate.getUTCFullYear()).toBe(9999);
  });

  it('is good for its names', () => {
    const cert = certificateFor(signingKey(seededRandom), 'member', seededRandom, ['db.cloud.svc', 'a.example']);
    const read = new X509Certificate(cert);
    expect(read.subjectAltName).toBe('DNS:db.cloud.svc, DNS:a.example');
    expect([read.checkHost('db.cloud.svc'), read.checkHost('other.cloud.svc')]).toEqual(['db.cloud.svc', undefined]);
  });

  it('is read whatever its random bytes are', () => {
    for (let seed = 0; seed < 200; seed++) {
      const random = seeded(seed);
      const read = new X509Certificate(certificateFor(signingKey(random), 'member', random));
      expect(read.serialNumber).toMatch(/^[4-7][0-9A-F]{31}$/);
    }
  });

  it.each([
    { what: 'RSA', make: ['-newkey', 'rsa:2048'] },
    { what: 'an elliptic curve', make: ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256'] },
    { what: 'Ed25519', make: ['-newkey', 'ed25519'] },
  ])('is signed by an authority of $what that a person has, and found good by OpenSSL', ({ make }) => {
    const folder = mkdtempSync(join(tmpdir(), 'authority-'));
    const openssl = (...args: string[]) =>
      execFileSync('openssl', args, { cwd: folder, encoding: 'utf8', stdio: 'pipe' });
    const request = [
      'req',
      '-x509',
      '-nodes',
      '-keyout',
      'ca.key',
      '-out',
      'ca.crt',
      '-subj',
      '/O=Größe/CN=a cloud',
      '-addext',
      'keyUsage=critical,keyCertSign',
    ];
    openssl(...request, ...make);
    const read = (file: string): string => readFileSync(join(folder, file), 'utf8');
    const by = { certificate: read('ca.crt'), key: read('ca.key') };
    const cert = certificateFor(signingKey(seededRandom), 'member', seededRandom, ['a.ns.svc'], by);
    writeFileSync(join(folder, 'tls.crt'), cert);
    const strictly = ['verify', '-x509_strict', '-CAfile', 'ca.crt', '-verify_hostname'];
    expect(openssl(...strictly, 'a.ns.svc', 'tls.crt')).toBe('tls.crt: OK\n');
    expect(() => openssl(...strictly, 'b.ns.svc', 'tls.crt')).toThrow('hostname mismatch');
    const stranger = { ...by, key: signingKey(seededRandom) };
    // Only the key differs from the call that succeeded above.
    expect(() => certificateFor(stranger.key, 'member', seededRandom, [], stranger)).toThrow(TerminalError);
    expect(() => certificateFor(by.key, 'member', seededRandom, [], { ...by, certificate: cert })).toThrow('CA:TRUE');
    rmSync(folder, { recursive: true });
  });

  it('lets in who has it, and no other', async () => {
    const [ours, other] = [made(), made()];
    expect(await meeting(ours, ours)).toBe('met');
    expect(await meeting(ours, other)).not.toBe('met');
  });
});
