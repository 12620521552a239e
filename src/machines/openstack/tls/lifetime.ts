import type { ParsedCertificate } from '../../engine/certificates.ts';

/** Durations and times in this file are in milliseconds. */

const hourMs = 3_600_000;
export const dayMs = 24 * hourMs;

export interface CertificateLifetime {
  readonly duration: number;
  /** How long before its expiry a certificate is renewed. */
  readonly renewBefore: number;
}

/** The defaults of cert-manager: 90 days, renewed when a third is left. */
export const leafCertificateLifetime: CertificateLifetime = { duration: 90 * dayMs, renewBefore: 30 * dayMs };

/**
 * The lifetime of an operator-managed CA. The CA is renewed early, so that every leaf certificate can get its full
 * lifetime.
 */
export const caLifetime: CertificateLifetime = { duration: 3650 * dayMs, renewBefore: 1200 * dayMs };

/** How far a new certificate is backdated. Backdating makes it valid even on a node whose clock runs behind. */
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
 * Returns when to renew a certificate. Returns Infinity if an issuer expires first or at the same time, because renewal
 * could not extend the validity.
 */
export function certificateRenewalTime(
  now: number,
  { notBefore, notAfter = Infinity }: ParsedCertificate,
  { renewBefore }: CertificateLifetime,
  issuers: readonly ParsedCertificate[] = [],
): number {
  // Renew the certificate now if its validity starts in the future. The operator's clock was ahead when the certificate
  // was issued.
  if (now < notBefore) return now;
  return notAfter < earliestExpiryTime(issuers) ? notAfter - renewBefore : Infinity;
}

/** The earliest expiry of these certificates, or Infinity. */
export function earliestExpiryTime(chain: readonly ParsedCertificate[]): number {
  return Math.min(...chain.map(({ notAfter = Infinity }) => notAfter));
}
