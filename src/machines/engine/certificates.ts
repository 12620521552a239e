/** What the cache knows of certificates in a Secret: all of it is public. */
export interface SecretCertificates {
  /** The first of `tls.crt`, and those above it as far as `tls.crt` and `ca.crt` have them; each signature holds. */
  readonly chain: readonly ParsedCertificate[];
  /** All of `ca.crt`. */
  readonly caCertificates: readonly ParsedCertificate[];
  /** Whether `tls.key` is the private key of the first. */
  readonly hasMatchingKey: boolean;
}

export interface ParsedCertificate {
  readonly pem: string;
  /** `O=Example, CN=my cloud` */
  readonly subject: string;
  readonly issuer: string;
  /** Its own key and that of its issuer, in hex, where it says them (RFC 5280, 4.2.1.2 and 4.2.1.1). */
  readonly subjectKeyID: string | undefined;
  readonly authorityKeyID: string | undefined;
  /** Of the DNS. */
  readonly dnsNames: readonly string[];
  /** Milliseconds since the epoch. */
  readonly notBefore: number;
  /** Undefined: it has no end. */
  readonly notAfter?: number;
  /** As strictly as Python has it since 3.13: CA:TRUE, and a key usage that says so, too. */
  readonly isCA: boolean;
}

/** IDs of the generated Secrets whose certificates the cache parses. It parses those of all user-provided Secrets. */
export const CertificateSecretID = {
  authority: 'authority',
  api: 'internal-tls',
  server: 'tls',
  serverCA: 'tls-ca',
  transport: 'transport',
  transportCA: 'transport-ca',
} as const;

/** Key types for API certificates. Gateways and browsers do not accept Ed25519. */
export const apiCertificateKeyTypes = ['ECDSA-P256', 'ECDSA-P384', 'RSA-2048', 'RSA-3072', 'RSA-4096'] as const;

export type PrivateKeyType = 'Ed25519' | (typeof apiCertificateKeyTypes)[number];

export interface CertificateSubject {
  readonly commonName: string;
  readonly organizations?: readonly string[] | undefined;
  readonly organizationalUnits?: readonly string[] | undefined;
  readonly countries?: readonly string[] | undefined;
  readonly provinces?: readonly string[] | undefined;
  readonly localities?: readonly string[] | undefined;
}

/** The content of a certificate to issue. Times are milliseconds since the epoch. */
export interface CertificateRequest {
  /** `server` allows server authentication. `peer` and `console` also allow client authentication. */
  readonly usage: 'ca' | 'server' | 'peer' | 'console';
  readonly subject: CertificateSubject;
  readonly dnsNames?: readonly string[];
  readonly notBefore: number;
  readonly notAfter: number;
}

/** A short public identifier: `ca:<key ID>` or `leaf:<key ID>:<issuer's key ID>:<expiry in seconds since the epoch>`. */
export function certificateID({ isCA, subjectKeyID, authorityKeyID, notAfter }: ParsedCertificate): string {
  if (isCA) return `ca:${shortKeyID(subjectKeyID)}`;
  return `leaf:${shortKeyID(subjectKeyID)}:${shortKeyID(authorityKeyID)}:${(notAfter ?? Infinity) / 1000}`;
}

export function shortKeyID(keyID = ''): string {
  return keyID.slice(0, 12);
}

export interface CertificateIDs {
  /** Short key IDs of CAs. */
  readonly caKeyIDs: readonly string[];
  /** `notAfter` is in milliseconds since the epoch. */
  readonly leaves: readonly { readonly issuerID: string; readonly notAfter: number }[];
}

/** Parses a space-separated list of `certificateID` values. */
export function parseCertificateIDs(text: string): CertificateIDs {
  const ids = text.split(' ').map((id) => id.split(':'));
  return {
    caKeyIDs: ids.flatMap(([type, keyID = '']) => (type === 'ca' ? [keyID] : [])),
    leaves: ids.flatMap(([type, , issuerID = '', seconds]) =>
      type === 'leaf' ? [{ issuerID, notAfter: Number(seconds) * 1000 }] : [],
    ),
  };
}
