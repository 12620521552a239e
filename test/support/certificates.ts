import { randomBytes } from 'node:crypto';
import { issueCertificate, signingKey, type Authority } from '../../src/effects/certificate.ts';

const random = { bytes: (count: number) => randomBytes(count), fraction: () => 0 };

const notBefore = Date.UTC(2020, 0, 1);
const farFuture = Date.UTC(2100, 0, 1);

/** A user-provided CA named `CN=authority`. `notAfter` is in milliseconds since the epoch. */
export async function anAuthority(notAfter = farFuture): Promise<Authority> {
  const key = signingKey(random);
  const request = { usage: 'ca', subject: { commonName: 'authority' }, notBefore, notAfter } as const;
  return { key, certificate: await issueCertificate(key, request, random) };
}

/** The content of a Secret that cert-manager writes, with a certificate named `CN=member`. */
export async function signedBy(authority: Authority, dnsNames: readonly string[], notAfter = farFuture) {
  const key = signingKey(random, 'ECDSA-P256');
  const request = { usage: 'server', subject: { commonName: 'member' }, dnsNames, notBefore, notAfter } as const;
  const certificate = await issueCertificate(key, request, random, authority);
  return { 'tls.key': key, 'tls.crt': certificate, 'ca.crt': authority.certificate };
}
