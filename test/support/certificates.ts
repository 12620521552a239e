import { randomBytes, sign, X509Certificate } from 'node:crypto';
import { certificateFor, signingKey, type Authority } from '../../src/effects/certificate.ts';

const random = { bytes: (count: number) => randomBytes(count), fraction: () => 0 };

/** Somebody's authority; `until` in milliseconds since the epoch. */
export function anAuthority(until?: number): Authority {
  const key = signingKey(random);
  return { key, certificate: ending(certificateFor(key, 'authority', random), key, until) };
}

/** What a Secret of cert-manager has, as texts. */
export function signedBy(authority: Authority, names: readonly string[], until?: number) {
  const key = signingKey(random, 'P-256');
  const certificate = ending(certificateFor(key, 'member', random, names, authority), authority.key, until);
  return { 'tls.key': key, 'tls.crt': certificate, 'ca.crt': authority.certificate };
}

/** The same with an end, signed again: times and signatures of Ed25519 are always of one length. */
function ending(certificate: string, key: string, until: number | undefined): string {
  if (until === undefined) return certificate;
  const der = Buffer.from(new X509Certificate(certificate).raw);
  der.write(new Date(until).toISOString().replace(/\.\d+|[-:T]/g, ''), der.indexOf('99991231235959Z'));
  sign(null, der.subarray(4, -74), key).copy(der, der.length - 64);
  return new X509Certificate(der).toString();
}
