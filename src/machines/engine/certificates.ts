/** What the cache knows of certificates in a Secret: all of it is public. */
export interface Certificates {
  /** The first of `tls.crt`, and those above it as far as `tls.crt` and `ca.crt` have them; each signature holds. */
  readonly chain: readonly CertificateView[];
  /** All of `ca.crt`. */
  readonly authorities: readonly CertificateView[];
  /** Whether `tls.key` is the private key of the first. */
  readonly hasKey: boolean;
}

export interface CertificateView {
  readonly pem: string;
  /** `O=Example, CN=my cloud` */
  readonly subject: string;
  readonly issuer: string;
  /** Its own key and that of its issuer, in hex, where it says them (RFC 5280, 4.2.1.2 and 4.2.1.1). */
  readonly subjectKeyID: string | undefined;
  readonly authorityKeyID: string | undefined;
  /** Of the DNS. */
  readonly names: readonly string[];
  /** Milliseconds since the epoch. */
  readonly notBefore: number;
  /** Undefined: it has no end. */
  readonly notAfter?: number;
  /** As strictly as Python has it since 3.13: CA:TRUE, and a key usage that says so, too. */
  readonly isAuthority: boolean;
}

/** Ids of the Secrets of ours whose certificates are read; of those of others all are. */
export const Certified = { authority: 'authority', api: 'internal-tls' } as const;
