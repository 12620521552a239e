/** The parsed certificates of a Secret, in the form that the operator's cache stores. Private keys are not included. */
export interface SecretCertificates {
  /**
   * The first certificate in `tls.crt`, followed by its issuers from `tls.crt` and `ca.crt`. Every signature is
   * verified.
   */
  readonly chain: readonly ParsedCertificate[];
  readonly caCertificates: readonly ParsedCertificate[];
  /** True if `tls.key` is the private key of the first certificate in `chain`. */
  readonly hasMatchingKey: boolean;
}

/** The fields of an X.509 certificate that the operator uses. */
export interface ParsedCertificate {
  readonly pem: string;
  /** The distinguished name, such as `O=Example, CN=my CA`. */
  readonly subject: string;
  readonly issuer: string;
  /** The subject and authority key identifiers in hex, if the certificate has them (RFC 5280, 4.2.1.2 and 4.2.1.1). */
  readonly subjectKeyID: string | undefined;
  readonly authorityKeyID: string | undefined;
  /** The DNS subject alternative names. */
  readonly dnsNames: readonly string[];
  /** The IP subject alternative names in canonical form (RFC 5952). Omitted if there are none. */
  readonly ipAddresses?: readonly string[];
  /** The start of the validity period, in milliseconds since the epoch. */
  readonly notBefore: number;
  /** The end of the validity period, in milliseconds since the epoch. Undefined if the certificate never expires. */
  readonly notAfter?: number;
  /**
   * True if the certificate has both CA:TRUE and the key usage for certificate signing. Python 3.13 and later accept a
   * CA only if it has both.
   */
  readonly isCA: boolean;
  /** The number of intermediate CAs that may follow this CA, if it is limited. */
  readonly maxPathLength?: number;
  /** The names that this CA may sign, such as `DNS:.example.org`, `IP:192.0.2.0/24` and `DirName:O=Example`. */
  readonly nameConstraints?: { readonly permitted: readonly string[]; readonly excluded: readonly string[] };
  /** Why clients reject this certificate anywhere in the chain of a server. It completes the clause "it …". */
  readonly defect?: string;
  /** The algorithm that signed this certificate, if clients consider it too weak. */
  readonly weakSignature?: string;
}

/** The expiry of a certificate in use. Times are in milliseconds since the epoch. */
export interface CertificateExpiry {
  /** Names the certificate at the start of a message. */
  readonly description: string;
  readonly expiresAt: number;
  /** From this time on, the operator reports that the renewal is overdue. */
  readonly overdueAt: number;
  /** True if only an unready Pod has the certificate, so that its expiry causes no outage. */
  readonly isIdle?: boolean;
}

const maxWarningMs = 30 * 86_400_000;

/** A renewal is due with a third of the lifetime left, and overdue with a quarter, which is 22.5 of 90 days. */
export function getOverdueTime(notBefore: number, notAfter: number, renewBefore = Infinity): number {
  return notAfter - Math.round(Math.min(maxWarningMs, (notAfter - notBefore) / 4, (renewBefore * 3) / 4));
}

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

/** Returns the attributes of a subject in the order of the certificate, such as `['CN', 'api']`. */
export function listSubjectAttributes(subject: CertificateSubject): (readonly [type: string, value: string])[] {
  const attributes = {
    C: subject.countries,
    ST: subject.provinces,
    L: subject.localities,
    O: subject.organizations,
    OU: subject.organizationalUnits,
    CN: [subject.commonName],
  };
  return Object.entries(attributes).flatMap(([type, values = []]) => values.map((value) => [type, value] as const));
}

/** The content of a certificate to issue. Times are milliseconds since the epoch. */
export interface CertificateRequest {
  /**
   * The purpose of the certificate. `server` allows only server authentication. `peer` and `hypervisor` allow
   * both server and client authentication.
   */
  readonly usage: 'ca' | 'server' | 'peer' | 'hypervisor';
  readonly subject: CertificateSubject;
  readonly dnsNames?: readonly string[];
  readonly ipAddresses?: readonly string[];
  readonly notBefore: number;
  readonly notAfter: number;
}

/**
 * Returns a short, non-secret ID for a certificate: `ca:<key ID>` or `leaf:<key ID>:<issuer's key ID>:<notAfter>:<notBefore>`.
 * The times are seconds since the epoch.
 */
export function certificateID({ isCA, subjectKeyID, authorityKeyID, notBefore, notAfter }: ParsedCertificate): string {
  if (isCA) return `ca:${shortKeyID(subjectKeyID)}`;
  return `leaf:${shortKeyID(subjectKeyID)}:${shortKeyID(authorityKeyID)}:${(notAfter ?? Infinity) / 1000}:${notBefore / 1000}`;
}

/**
 * Converts the ID of a leaf certificate to `reload:<Secret name>:<issuer's key ID>`, which a renewal does not change.
 * Returns the ID of a CA unchanged.
 */
export function toReloadedCertificateID(id: string, secret: string): string {
  const [type, , issuerID] = id.split(':');
  return type === 'leaf' ? `reload:${secret}:${issuerID}` : id;
}

/** Truncates a hex key identifier to 12 characters. */
export function shortKeyID(keyID = ''): string {
  return keyID.slice(0, 12);
}

/** The result of parsing a list of certificate IDs, split into CAs and leaf certificates. */
export interface CertificateIDs {
  /** Short key IDs of CAs. */
  readonly caKeyIDs: readonly string[];
  /**
   * The issuer's short key ID and the expiry time of each leaf certificate. `notAfter` is in milliseconds since the
   * epoch. If the Pod reloads the certificate, `reloadedFrom` names its Secret, and `notAfter` is Infinity.
   */
  readonly leaves: readonly {
    readonly issuerID: string;
    readonly notBefore?: number;
    readonly notAfter: number;
    readonly reloadedFrom?: string;
  }[];
}

/** Parses a space-separated list of `certificateID` values. */
export function parseCertificateIDs(text: string): CertificateIDs {
  const ids = text.split(' ').map((id) => id.split(':'));
  return {
    caKeyIDs: ids.flatMap(([type, keyID = '']) => (type === 'ca' ? [keyID] : [])),
    leaves: ids.flatMap(([type, name = '', issuerID = '', seconds, start = '0']): CertificateIDs['leaves'] => {
      if (type === 'reload') return [{ issuerID, notAfter: Infinity, reloadedFrom: name }];
      return type === 'leaf' ? [{ issuerID, notBefore: Number(start) * 1000, notAfter: Number(seconds) * 1000 }] : [];
    }),
  };
}
