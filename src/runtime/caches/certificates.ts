import { createPrivateKey, X509Certificate } from 'node:crypto';
import { certificateID, type Certificates, type CertificateView } from '../../machines/engine/certificates.ts';

/** Of PEM under one key: four certificates of RSA 4096. */
const mostBytes = 8192;

/** What the `data` of a Secret says by `tls.crt`, `tls.key` and `ca.crt`. What cannot be read is as if it were not there. */
export function certificatesIn(data: Readonly<Record<string, string>>): Certificates {
  const [own, authorities] = [parsed(data['tls.crt']), parsed(data['ca.crt'])];
  // An authority that was renewed with its key is there twice.
  const signers = [...own, ...authorities].sort((a, b) => Date.parse(b.validTo) - Date.parse(a.validTo));
  const chain = own.slice(0, 1);
  for (const last of chain) {
    const above = signers.find((one) => !chain.includes(one) && isSignedBy(last, one));
    if (above !== undefined && !isSignedBy(last, last)) chain.push(above);
  }
  const hasKey = unlessUnreadable(() => own[0]?.checkPrivateKey(createPrivateKey(textOf(data['tls.key'])))) === true;
  return { chain: chain.map(viewOf), authorities: authorities.map(viewOf), hasKey };
}

/** The base64 encoding of `-----BEGIN CERTIFICATE--`. */
const certificatePrefix = 'LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0t';

/** Bounds the cache entry. The largest configuration Secret has six certificate files. */
const maxCertificateFiles = 12;

/** Returns the certificate IDs for each of `keys` that holds certificates, or undefined if none does. */
export function certificateIDsIn(
  data: Readonly<Record<string, string>>,
  keys: readonly string[],
): Record<string, readonly string[]> | undefined {
  const files = keys.filter((key) => data[key]?.startsWith(certificatePrefix)).slice(0, maxCertificateFiles);
  if (files.length === 0) return undefined;
  return Object.fromEntries(files.map((key) => [key, parsed(data[key]).map(viewOf).map(certificateID)]));
}

function isSignedBy(one: X509Certificate, signer: X509Certificate): boolean {
  return unlessUnreadable(() => one.issuer === signer.subject && one.verify(signer.publicKey)) === true;
}

function parsed(base64: string | undefined): X509Certificate[] {
  const blocks = textOf(base64).match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return unlessUnreadable(() => blocks.map((block) => new X509Certificate(block))) ?? [];
}

function textOf(base64 = ''): string {
  return base64.length > (mostBytes / 3) * 4 ? '' : Buffer.from(base64, 'base64').toString();
}

/** OpenSSL throws for whatever a person may have written instead. */
function unlessUnreadable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

/** Extensions of which Node does not tell, as they begin in the hex of DER. */
const extensions = {
  keyUsage: /0603551d0f/,
  subjectKeyID: /0603551d0e04160414(.{40})/,
  authorityKeyID: /0603551d2304(?:81)?..30(?:81)?..8014(.{40})/,
};

function viewOf(one: X509Certificate): CertificateView {
  const names = (one.subjectAltName ?? '').split(', ').flatMap((name) => /^DNS:([-\w.*]+)$/.exec(name)?.[1] ?? []);
  const hex = one.raw.toString('hex');
  return {
    pem: one.toString(),
    subject: inOneLine(one.subject),
    issuer: inOneLine(one.issuer),
    subjectKeyID: extensions.subjectKeyID.exec(hex)?.[1],
    authorityKeyID: extensions.authorityKeyID.exec(hex)?.[1],
    names: names.slice(0, 16),
    notBefore: Date.parse(one.validFrom),
    // RFC 5280, 4.1.2.5.
    ...(one.validTo.includes(' 9999 ') ? {} : { notAfter: Date.parse(one.validTo) }),
    isAuthority: one.ca && extensions.keyUsage.test(hex),
  };
}

/** A certificate of cert-manager has no subject unless one is asked for. */
function inOneLine(name = ''): string {
  return name.replaceAll('\n', ', ').slice(0, 200);
}
