// @module-tag slow
/** Compares the validation with the handshake of a real client, for certificates that `openssl` has issued. */
import { connect, createServer } from 'node:tls';
import { execFileSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { parseTlsSecretData } from '../../../runtime/cache/certificates.ts';
import { validateCertificatePath } from './certificate-path.ts';

const folder = mkdtempSync(join(tmpdir(), 'certificate-path-'));
afterAll(() => rmSync(folder, { recursive: true }));

const host = 'api.cloud.svc';
const ca = 'basicConstraints=critical,CA:TRUE\nkeyUsage=keyCertSign';
const levels = {
  root: { subject: '/O=Site/CN=root', defaults: ca },
  intermediate: { subject: '/O=Site/CN=intermediate', defaults: ca },
  leaf: { subject: '/O=Site/OU=cloud/CN=api', defaults: `subjectAltName=DNS:${host},IP:192.0.2.1` },
};
type Level = keyof typeof levels;

/** Issues the three certificates. `setting` is a line of OpenSSL's configuration, a digest, or the size of an RSA key. */
function issueChain(changed: Level, setting: string) {
  let [issuer, key] = [[] as string[], ''];
  const [root = '', intermediate, leaf] = Object.entries(levels).map(([level, { subject, defaults }]) => {
    const own = level === changed ? setting : '';
    const { privateKey } = /^\d+$/.test(own)
      ? generateKeyPairSync('rsa', { modulusLength: Number(own) })
      : generateKeyPairSync('ec', { namedCurve: 'P-256' });
    key = privateKey.export({ type: 'pkcs8', format: 'pem' });
    writeFileSync(join(folder, `${level}.key`), key);
    const names = '[site]\nO=SITE\n[other]\nO=Other';
    writeFileSync(join(folder, 'config'), `${names}\n[added]\n${defaults}\n${own.includes('=') ? own : ''}\n`);
    const options = ['-key', `${level}.key`, '-subj', subject, ...issuer, own.startsWith('-') ? own : '-sha256'];
    const args = ['req', '-x509', '-config', 'config', '-extensions', 'added', ...options];
    const pem = execFileSync('openssl', args, { cwd: folder, encoding: 'utf8', stdio: 'pipe' });
    writeFileSync(join(folder, `${level}.crt`), pem);
    issuer = ['-CA', `${level}.crt`, '-CAkey', `${level}.key`];
    return pem;
  });
  return { cert: `${leaf}${intermediate}`, key, root };
}

async function isAcceptedByClient({ cert, key, root }: ReturnType<typeof issueChain>): Promise<boolean> {
  await using server = createServer({ cert, key, ciphers: 'DEFAULT@SECLEVEL=0' }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const client = connect({ host: '127.0.0.1', port, servername: host, ca: root, ciphers: 'DEFAULT@SECLEVEL=2' });
  await once(client, 'secureConnect').catch(() => undefined);
  const { authorized } = client;
  client.destroy();
  return authorized;
}

// The last column is part of the message, and is undefined for a valid path.
it.each<[Level, string, string?]>([
  ['intermediate', 'nameConstraints=critical,permitted;DNS:.example.org', `DNS:${host}`],
  ['root', 'nameConstraints=permitted;DNS:oud.svc', `DNS:${host}`],
  ['root', `nameConstraints=permitted;DNS:.${host}`, `DNS:${host}`],
  ['root', 'nameConstraints=permitted;DNS:svc,excluded;DNS:cloud.svc', `DNS:${host}`],
  ['root', 'nameConstraints=critical,permitted;DNS:example.org,permitted;DNS:.SVC,permitted;email:example.org'],
  ['root', 'nameConstraints=permitted;IP:192.0.2.128/255.255.255.128', 'IP:192.0.2.1'],
  ['root', 'nameConstraints=permitted;IP:192.0.2.0/255.255.255.128,excluded;IP:::/::'],
  ['root', 'nameConstraints=permitted;dirName:other', 'DirName:O=Site, OU=cloud, CN=api'],
  ['root', 'nameConstraints=permitted;dirName:site'],
  ['root', 'basicConstraints=critical,CA:TRUE,pathlen:0', 'path length'],
  ['root', 'basicConstraints=critical,CA:TRUE,pathlen:1'],
  ['intermediate', 'keyUsage=digitalSignature', 'keyCertSign'],
  ['leaf', 'keyUsage=nonRepudiation', 'digitalSignature'],
  ['leaf', 'extendedKeyUsage=clientAuth', 'serverAuth'],
  ['root', 'extendedKeyUsage=codeSigning', 'serverAuth'],
  ['intermediate', 'extendedKeyUsage=clientAuth,serverAuth'],
  ['intermediate', '1.3.6.1.4.1.32473.1=critical,ASN1:NULL', '1.3.6.1.4.1.32473.1'],
  ['intermediate', '1.3.6.1.4.1.32473.1=ASN1:NULL'],
  ['intermediate', '-sha1', 'SHA1'],
  ['root', '-sha1'],
  ['root', '1024', '1024 bits'],
])('agrees with a client about the %s with %s', async (level, setting, cause) => {
  const issued = issueChain(level, setting);
  const [leaf, ...authorities] = parseTlsSecretData({
    'tls.crt': btoa(issued.cert),
    'ca.crt': btoa(issued.root),
  }).chain;
  expect(await isAcceptedByClient(issued)).toBe(cause === undefined);
  expect(validateCertificatePath(leaf!, authorities)).toEqual(cause && expect.stringContaining(cause));
});
