import { execFileSync } from 'node:child_process';
import { randomBytes, X509Certificate } from 'node:crypto';
import { issueCertificate, generatePrivateKeyPem, type CertificateAuthority } from '../../src/effects/certificate.ts';

const random = { bytes: (count: number) => randomBytes(count), fraction: () => 0 };

const notBefore = Date.UTC(2020, 0, 1);
const farFuture = Date.UTC(2100, 0, 1);

/**
 * Creates a test CA with the subject `CN=authority`, which stands in for a CA that a user provides. `notAfter` is in
 * milliseconds since the epoch.
 */
export async function createTestCa(notAfter = farFuture): Promise<CertificateAuthority> {
  const key = generatePrivateKeyPem(random);
  const request = { usage: 'ca', subject: { commonName: 'authority' }, notBefore, notAfter } as const;
  return { key, certificate: await issueCertificate(key, request, random) };
}

/** Creates a CA that may sign only the names below `example.org`. */
export function createConstrainedTestCa(): CertificateAuthority {
  const request = 'req -x509 -newkey ed25519 -nodes -keyout - -days 30000 -subj /CN=constrained';
  const extensions = '-addext keyUsage=keyCertSign -addext nameConstraints=critical,permitted;DNS:.example.org';
  const pem = execFileSync('openssl', `${request} ${extensions}`.split(' '), { encoding: 'utf8', stdio: 'pipe' });
  const start = pem.indexOf('-----BEGIN CERTIFICATE');
  return { key: pem.slice(0, start), certificate: pem.slice(start) };
}

/** Issues a certificate with the subject `CN=member`. Returns it as Secret data in cert-manager's format. */
export async function issueTestTlsSecretData(
  ca: CertificateAuthority,
  dnsNames: readonly string[],
  notAfter = farFuture,
  ipAddresses: readonly string[] = [],
) {
  const key = generatePrivateKeyPem(random, 'ECDSA-P256');
  const request = {
    usage: 'server',
    subject: { commonName: 'member' },
    dnsNames,
    ipAddresses,
    notBefore,
    notAfter,
  } as const;
  const certificate = await issueCertificate(key, request, random, ca);
  return { 'tls.key': key, 'tls.crt': certificate, 'ca.crt': ca.certificate };
}

/** Returns true if a CA of the PEM `bundle` has signed the first certificate of `pem`. */
export function isSignedByBundle(pem: string, bundle: string): boolean {
  const authorities = bundle.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return authorities.some((ca) => new X509Certificate(pem).verify(new X509Certificate(ca).publicKey));
}
