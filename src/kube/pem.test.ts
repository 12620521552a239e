import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { expect, it } from 'vitest';
import { createTestCa } from '../../test/support/certificates.ts';
import { generateSecretData } from '../effects/secret-generators.ts';
import { pemBundleField } from '../machines/openstack/tls/tls-spec.ts';
import { parseTlsSecretData } from '../runtime/cache/certificates.ts';
import { checkCABundle, extractCertificates, normalizePem } from './pem.ts';

const [{ certificate: first, key }, { certificate: second }] = [await createTestCa(), await createTestCa()];
const bundle = first + second;
const openssl = (args: string, input = second): string =>
  execFileSync('openssl', args.split(' '), { input, encoding: 'utf8' });

const forms: Record<string, (text: string) => string> = {
  'no change': (text) => text,
  CRLF: (text) => text.replaceAll('\n', '\r\n'),
  CR: (text) => text.replaceAll('\n', '\r'),
  'byte order marks': (text) => text.replaceAll('-----BEGIN', '\uFEFF-----BEGIN'),
  'blank lines': (text) => text.replaceAll('\n', '\n\n'),
  'no newline after a block': (text) => text.replaceAll(/(END [A-Z ]+-----)\n/g, '$1'),
  indentation: (text) => text.replaceAll(/^/gm, '  \t'),
  'folded lines': (text) => text.replaceAll('\n', ' '),
  comments: (text) => text.replaceAll('-----BEGIN', 'Bag Attributes\n# ------\nsubject=CN=Tübi-E1\n-----BEGIN'),
};

it.each(Object.entries(forms))('reads a bundle with %s', (_, save) => {
  expect([extractCertificates(save(bundle)), checkCABundle(save(bundle))]).toEqual([bundle, {}]);
  expect(pemBundleField.safeParse(save(bundle)).error).toBeUndefined();
});

it.each(Object.entries(forms))('issues a certificate from a CA Secret with %s', async (_, save) => {
  const encode = (text: string): string => Buffer.from(save(text)).toString('base64');
  const ca = { 'tls.crt': encode(first), 'tls.key': encode(key) };
  expect(parseTlsSecretData(ca)).toMatchObject({ chain: [{ pem: first }], hasMatchingKey: true });
  const request = { usage: 'server', subject: { commonName: 'api' }, notBefore: 0, notAfter: 1000 } as const;
  const issuer = { name: 'ca', resourceVersion: '1' };
  const data = await generateSecretData(
    {
      key: { generate: 'privateKey', type: 'Ed25519' },
      crt: { generate: 'certificate', privateKey: 'key', request, issuer },
    },
    { bytes: (count) => Buffer.alloc(count, 1), fraction: () => 0 },
    { ca },
  );
  expect(new X509Certificate(atob(data['crt']!)).verify(new X509Certificate(first).publicKey)).toBe(true);
});

it.each(['-text', '-trustout', '-setalias root', '-addtrust serverAuth', '-addreject emailProtection'])(
  'uses the output of openssl x509 %s',
  (options) => {
    const text = first + openssl(`x509 ${options}`);
    expect([extractCertificates(text), checkCABundle(text)]).toEqual([bundle, {}]);
    expect(pemBundleField.safeParse(text).error).toBeUndefined();
  },
);

it.each([
  ['TRUSTED CERTIFICATE', openssl('x509 -addreject serverAuth')],
  ['TRUSTED CERTIFICATE', openssl('x509 -addtrust emailProtection')],
  ['PUBLIC KEY', openssl('x509 -noout -pubkey')],
  ['openssl pkcs7', second.replaceAll('CERTIFICATE', 'PKCS7')],
  ['private key', key],
])('omits a block and names it as %s', (name, block) => {
  const { omission, defect } = checkCABundle(first + block);
  expect([extractCertificates(first + block), defect]).toEqual([first, undefined]);
  for (const part of [name, 'block 2']) expect(omission).toContain(part);
  expect(checkCABundle(block).defect).toContain(name);
  const { error } = pemBundleField.safeParse(first + block);
  expect(error?.message).toContain(name);
  expect(error?.message).not.toContain(block.split('\n')[1]);
});

const lines = second.trim().split('\n');
const nextLine = first.split('\n').length;

it.each([
  ['no END line', lines.slice(0, -1), `CERTIFICATE block at line ${nextLine}`],
  ['no BEGIN line', lines.slice(2), `CERTIFICATE block at line ${nextLine + lines.length - 3}`],
  ['neither line', lines.slice(1, -1), `PEM block at line ${nextLine}`],
  ['dashes for hyphens', lines.map((line) => line.replaceAll('--', '—')), `CERTIFICATE block at line ${nextLine}`],
  ['a lost line', lines.toSpliced(2, 1), 'damaged certificate in block 2'],
])('rejects a bundle whose second certificate has %s', (_, damaged, expected) => {
  const text = first + damaged.join('\n');
  expect(checkCABundle(text).defect).toContain(expected);
  expect(pemBundleField.safeParse(text).success).toBe(false);
});

it('returns no part of a truncated text', () => expect(normalizePem(bundle.slice(0, -20))).toBe(''));
