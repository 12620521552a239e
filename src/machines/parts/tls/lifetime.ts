import type { CertificateView } from '../../engine/certificates.ts';

/** Durations and times in this file are in milliseconds. */

export const hour = 3_600_000;
export const day = 24 * hour;

export interface Lifetime {
  readonly duration: number;
  /** How long before its expiry a certificate is renewed. */
  readonly renewBefore: number;
}

/** The defaults of cert-manager: 90 days, renewed when a third is left. */
export const leafLifetime: Lifetime = { duration: 90 * day, renewBefore: 30 * day };

/** A CA is replaced while it can still cover the full lifetime of any leaf certificate. */
export const caLifetime: Lifetime = { duration: 3650 * day, renewBefore: 1200 * day };

/** A new certificate must be valid on nodes whose clocks are behind the operator's. */
const clockSkew = 5 * 60_000;

/** The validity period of a certificate that is issued now. It never extends beyond any certificate in `issuers`. */
export function validityOf(now: number, { duration }: Lifetime, issuers: readonly CertificateView[] = []) {
  return { notBefore: now - clockSkew, notAfter: Math.min(now + duration, expiryOf(issuers)) };
}

/** When to renew a certificate. Infinity if its issuers expire with it, so that a new one would not last longer. */
export function renewalTime(
  now: number,
  { notBefore, notAfter = Infinity }: CertificateView,
  { renewBefore }: Lifetime,
  issuers: readonly CertificateView[] = [],
): number {
  // It was issued while the operator's clock was ahead.
  if (now < notBefore) return now;
  return notAfter < expiryOf(issuers) ? notAfter - renewBefore : Infinity;
}

/** The earliest expiry of these certificates, or Infinity. */
export function expiryOf(chain: readonly CertificateView[]): number {
  return Math.min(...chain.map(({ notAfter = Infinity }) => notAfter));
}
