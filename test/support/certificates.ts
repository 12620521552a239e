import { randomBytes } from 'node:crypto';
import { issueCertificate, generatePrivateKeyPem, type CertificateAuthority } from '../../src/effects/certificate.ts';

const random = { bytes: (count: number) => randomBytes(count), fraction: () => 0 };

const notBefore = Date.UTC(2020, 0, 1);
const farFuture = Date.UTC(2100, 0, 1);

/** A user-provided CA named `CN=authority`. `notAfter` is in milliseconds since the epoch. */
export async function createTestCa(notAfter = farFuture): Promise<CertificateAuthority> {
  const key = generatePrivateKeyPem(random);
  const request = { usage: 'ca', subject: { commonName: 'authority' }, notBefore, notAfter } as const;
  return { key, certificate: await issueCertificate(key, request, random) };
}

/** The content of a Secret that cert-manager writes, with a certificate named `CN=member`. */
export async function issueTestTlsSecretData(
  ca: CertificateAuthority,
  dnsNames: readonly string[],
  notAfter = farFuture,
) {
  const key = generatePrivateKeyPem(random, 'ECDSA-P256');
  const request = { usage: 'server', subject: { commonName: 'member' }, dnsNames, notBefore, notAfter } as const;
  const certificate = await issueCertificate(key, request, random, ca);
  return { 'tls.key': key, 'tls.crt': certificate, 'ca.crt': ca.certificate };
}
