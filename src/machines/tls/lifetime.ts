import type { ParsedCertificate } from '../engine/certificates.ts';

/** Durations and times in this file are in milliseconds. */

export const hourMs = 3_600_000;
export const dayMs = 24 * hourMs;

export interface CertificateLifetime {
  readonly duration: number;
  /** How long before its expiry a certificate is renewed. */
  readonly renewBefore: number;
}

/** The defaults of cert-manager: 90 days, renewed when a third is left. */
export const leafCertificateLifetime: CertificateLifetime = { duration: 90 * dayMs, renewBefore: 30 * dayMs };

/**
 * The lifetime of an operator-managed CA. It is renewed early enough that no leaf certificate has to be shortened to
 * the CA's expiry.
 */
export const caLifetime: CertificateLifetime = { duration: 3650 * dayMs, renewBefore: 1200 * dayMs };

/** How far a new certificate is backdated, so that it is valid on nodes whose clocks are behind the operator's. */
const clockSkewMs = 5 * 60_000;

/** The validity period of a certificate that is issued now. It never extends beyond any certificate in `issuers`. */
export function certificateValidityPeriod(
  now: number,
  { duration }: CertificateLifetime,
  issuers: readonly ParsedCertificate[] = [],
) {
  return { notBefore: now - clockSkewMs, notAfter: Math.min(now + duration, earliestExpiryTime(issuers)) };
}

/**
 * Returns the time at which to renew a certificate. Returns Infinity if an issuer expires no later than the
 * certificate, because a new certificate would not last longer.
 */
export function certificateRenewalTime(
  now: number,
  { notBefore, notAfter = Infinity }: ParsedCertificate,
  { renewBefore }: CertificateLifetime,
  issuers: readonly ParsedCertificate[] = [],
): number {
  // A certificate that is not valid yet was issued while the operator's clock was ahead. Renew it now.
  if (now < notBefore) return now;
  return notAfter < earliestExpiryTime(issuers) ? notAfter - renewBefore : Infinity;
}

/** The earliest expiry of these certificates, or Infinity. */
export function earliestExpiryTime(chain: readonly ParsedCertificate[]): number {
  return Math.min(...chain.map(({ notAfter = Infinity }) => notAfter));
}
