// Load node:tls first to work around a bug in Node 26. An earlier call to `X509Certificate.toLegacyObject` would leave
// node:tls incomplete for the whole process.
import 'node:tls';
import { execFileSync } from 'node:child_process';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { TerminalError } from '../kube/errors.ts';
import type { CertificateRequest, PrivateKeyType } from '../machines/engine/certificates.ts';
import { seededRandom } from '../tools/sandbox/test-fixtures.ts';
import { issueCertificate, generatePrivateKeyPem, type CertificateAuthority } from './certificate.ts';

const random = seededRandom();
const validity = { notBefore: Date.UTC(2020, 0, 1), notAfter: Date.UTC(2060, 0, 1) };
const leafRequest = { usage: 'server', subject: { commonName: 'db' }, dnsNames: ['db.ns.svc'], ...validity } as const;

const folder = mkdtempSync(join(tmpdir(), 'certificates-'));
afterAll(() => rmSync(folder, { recursive: true }));

const openssl = (...args: string[]) => execFileSync('openssl', args, { cwd: folder, encoding: 'utf8', stdio: 'pipe' });

async function builtInCA(source = random): Promise<CertificateAuthority> {
  const key = generatePrivateKeyPem(source);
  return {
    key,
    certificate: await issueCertificate(key, { usage: 'ca', subject: { commonName: 'ca' }, ...validity }, source),
  };
}

function userCA(...keyOptions: string[]): CertificateAuthority {
  const request = ['req', '-x509', '-nodes', '-utf8', '-keyout', 'user.key', '-out', 'user.crt'];
  openssl(...request, '-subj', '/C=DE/O=Größe/CN=a cloud', '-addext', 'keyUsage=critical,keyCertSign', ...keyOptions);
  const readPem = (file: string): string => readFileSync(join(folder, file), 'utf8');
  return { certificate: readPem('user.crt'), key: readPem('user.key') };
}

function issue(ca: CertificateAuthority, request: Partial<CertificateRequest> = {}): Promise<string> {
  return issueCertificate(generatePrivateKeyPem(random), { ...leafRequest, ...request }, random, ca);
}

/** Throws if OpenSSL rejects the certificate in strict mode. */
function verify(certificate: string, ca: CertificateAuthority, ...options: string[]): void {
  writeFileSync(join(folder, 'ca.crt'), ca.certificate);
  writeFileSync(join(folder, 'tls.crt'), certificate);
  openssl('verify', '-x509_strict', '-CAfile', 'ca.crt', ...options, 'tls.crt');
}

describe('issueCertificate', () => {
  it('writes the requested subject, names and validity period', async () => {
    const subject = { commonName: '#db', organizations: ['"A"', 'Größe'], countries: ['DE'] };
    const parsed = new X509Certificate(await issue(await builtInCA(), { subject }));
    expect(parsed.toLegacyObject().subject).toEqual({ C: 'DE', O: ['"A"', 'Größe'], CN: '#db' });
    expect(parsed).toMatchObject({ ca: false, issuer: 'CN=ca', subjectAltName: 'DNS:db.ns.svc' });
    expect([parsed.validFromDate, parsed.validToDate].map(Number)).toEqual([validity.notBefore, validity.notAfter]);
  });

  it('allows client authentication only for peer certificates', async () => {
    const ca = await builtInCA();
    const [server, peer] = [await issue(ca), await issue(ca, { usage: 'peer' })];
    verify(server, ca, '-purpose', 'sslserver');
    verify(peer, ca, '-purpose', 'sslserver');
    verify(peer, ca, '-purpose', 'sslclient');
    expect(() => verify(server, ca, '-purpose', 'sslclient')).toThrow('purpose');
  });

  it.each([
    ['ECDSA-P256', { namedCurve: 'prime256v1' }],
    ['ECDSA-P384', { namedCurve: 'secp384r1' }],
    ['RSA-2048', { modulusLength: 2048 }],
  ] as [PrivateKeyType, object][])('issues a certificate for a key of type %s', async (type, details) => {
    const [ca, key] = [await builtInCA(), generatePrivateKeyPem(random, type)];
    const certificate = await issueCertificate(key, leafRequest, random, ca);
    verify(certificate, ca, '-purpose', 'sslserver');
    const parsed = new X509Certificate(certificate);
    expect(parsed.publicKey.asymmetricKeyDetails).toMatchObject(details);
    expect(parsed.checkPrivateKey(createPrivateKey(key))).toBe(true);
  });

  it.each([
    ['RSA', ['-newkey', 'rsa:2048']],
    ['P-256', ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256']],
    ['P-521', ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-521']],
    ['Ed25519', ['-newkey', 'ed25519']],
  ])('signs with a user-provided %s CA', async (_, keyOptions) => {
    const ca = userCA(...keyOptions);
    const certificate = await issue(ca);
    verify(certificate, ca, '-verify_hostname', 'db.ns.svc');
    expect(() => verify(certificate, ca, '-verify_hostname', 'other.ns.svc')).toThrow('hostname mismatch');
  });

  it('rejects an issuer that cannot sign', async () => {
    const ca = await builtInCA();
    await expect(issue({ ...ca, key: generatePrivateKeyPem(random) })).rejects.toThrow(TerminalError);
    await expect(issue({ ...ca, certificate: await issue(ca) })).rejects.toThrow('CA:TRUE');
    await expect(issue(userCA('-newkey', 'ed448'))).rejects.toThrow('ed448');
  });

  it('returns the same certificate for the same seed, without yielding to the event loop', async () => {
    const first = await builtInCA(seededRandom(7));
    const nextEventLoopTurn = new Promise((resolve) => setImmediate(resolve));
    expect(await Promise.race([builtInCA(seededRandom(7)), nextEventLoopTurn])).toEqual(first);
  });
});
