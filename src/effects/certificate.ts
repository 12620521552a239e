import {
  createECDH,
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  sign,
  X509Certificate,
  type KeyObject,
} from 'node:crypto';
import { TerminalError } from '../kube/errors.ts';
import type { Random } from '../kube/clock.ts';
import {
  listSubjectAttributes,
  type CertificateRequest,
  type PrivateKeyType,
  type CertificateSubject,
} from '../machines/engine/certificates.ts';

type X509 = typeof import('./x509.ts');
type CreateParameters = Parameters<X509['X509CertificateGenerator']['create']>;

let library: Promise<X509> | undefined;

/**
 * Loads the X.509 library on first use, because it costs about 40 ms and 11 MB and most processes never sign a
 * certificate. A simulation must await this before it starts: virtual time does not wait for a module to load.
 */
export function loadX509(): Promise<X509> {
  return (library ??= import('./x509.ts'));
}

/** Generates a private key in PEM (PKCS #8). RSA keys use the system's random source, all others use `random`. */
export function generatePrivateKeyPem(random: Random, type: PrivateKeyType = 'Ed25519'): string {
  return generatePrivateKey(random, type).export({ type: 'pkcs8', format: 'pem' });
}

function generatePrivateKey(random: Random, type: PrivateKeyType): KeyObject {
  if (type === 'Ed25519') {
    // Node imports a bare Ed25519 seed only in this PKCS #8 envelope (RFC 8410, section 10.3).
    const key = Buffer.concat([Buffer.from('302e020100300506032b657004220420', 'hex'), random.bytes(32)]);
    return createPrivateKey({ key, format: 'der', type: 'pkcs8' });
  }
  const bits = Number(/\d{3,4}$/.exec(type)?.[0]);
  if (type.startsWith('RSA')) return generateKeyPairSync('rsa', { modulusLength: bits }).privateKey;
  const size = bits / 8;
  const pair = createECDH(bits === 256 ? 'prime256v1' : 'secp384r1');
  const secret = Buffer.from(random.bytes(size));
  pair.setPrivateKey(secret);
  const coordinate = (start: number): string => pair.getPublicKey().toString('base64url', start, start + size);
  const key = {
    kty: 'EC',
    crv: `P-${bits}`,
    d: secret.toString('base64url'),
    x: coordinate(1),
    y: coordinate(1 + size),
  };
  return createPrivateKey({ key, format: 'jwk' });
}

/** A CA certificate and its private key, in PEM. */
export interface CertificateAuthority {
  readonly certificate: string;
  readonly key: string;
}

/**
 * Returns a certificate in PEM for the private key `key`. It is signed by `issuer`, or self-signed if there is none.
 * Throws TerminalError if the issuer cannot sign certificates.
 */
export async function issueCertificate(
  key: string,
  request: CertificateRequest,
  random: Random,
  issuer?: CertificateAuthority,
): Promise<string> {
  const x509 = await loadX509();
  const signerKey = issuer === undefined ? createPrivateKey(key) : validateIssuerKey(issuer);
  const ca = issuer && new x509.X509Certificate(issuer.certificate);
  const publicKey = createPublicKey(key);
  const spki = publicKey.export({ type: 'spki', format: 'der' });
  const keyID = createHash('sha256').update(spki).digest('hex').slice(0, 40);
  const issuerKeyID = ca === undefined ? keyID : ca.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId;
  const subject = distinguishedName(x509, request.subject);
  const serial = Buffer.from(random.bytes(16));
  // Keeps the serial number positive and 16 bytes long.
  serial[0] = (serial[0]! & 0x3f) | 0x40;
  const names = [
    ...(request.dnsNames ?? []).map((value) => ({ type: 'dns' as const, value })),
    ...(request.ipAddresses ?? []).map((value) => ({ type: 'ip' as const, value })),
  ];
  const { algorithm, provider } = synchronousSigner(signerKey);
  const parameters = {
    serialNumber: serial.toString('hex'),
    subject,
    issuer: ca?.subjectName ?? subject,
    notBefore: new Date(request.notBefore),
    notAfter: new Date(request.notAfter),
    publicKey: spki,
    signingKey: { algorithm },
    extensions: [
      ...usageExtensions(x509, request, publicKey),
      new x509.SubjectKeyIdentifierExtension(keyID),
      ...(issuerKeyID === undefined ? [] : [new x509.AuthorityKeyIdentifierExtension(issuerKeyID)]),
      ...(names.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension(names)]),
    ],
  };
  const certificate = await x509.X509CertificateGenerator.create(
    parameters as unknown as CreateParameters[0],
    provider,
  );
  return `${certificate.toString('pem')}\n`;
}

function validateIssuerKey({ certificate, key }: CertificateAuthority): KeyObject {
  const [ca, caKey] = [new X509Certificate(certificate), createPrivateKey(key)];
  if (!ca.ca)
    throw new TerminalError(
      'The operator cannot issue TLS certificates, because the certificate in its CA Secret is not a CA certificate. Store a certificate with the basic constraint CA:TRUE in that Secret',
    );
  if (!ca.checkPrivateKey(caKey))
    throw new TerminalError(
      'The operator cannot issue TLS certificates, because the private key in its CA Secret does not match the CA certificate. Store a matching certificate and key in that Secret',
    );
  return caKey;
}

function distinguishedName(x509: X509, subject: CertificateSubject) {
  // Pass each name attribute as an object. In a string, the X.509 library would interpret quotes, backslashes and a
  // leading '#'.
  return new x509.Name(
    listSubjectAttributes(subject).map(([type, value]) => ({
      [type]: [type === 'C' ? { printableString: value } : { utf8String: value }],
    })),
  );
}

function usageExtensions(x509: X509, { usage }: CertificateRequest, publicKey: KeyObject) {
  const { keyCertSign, cRLSign, digitalSignature, keyEncipherment } = x509.KeyUsageFlags;
  if (usage === 'ca')
    return [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(keyCertSign | cRLSign, true),
    ];
  const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
  let flags = digitalSignature;
  if (publicKey.asymmetricKeyType === 'rsa') flags |= keyEncipherment;
  return [
    new x509.BasicConstraintsExtension(false, undefined, true),
    // Mark the key usage as critical, except for hypervisors. Their older versions reject a critical key usage that
    // lacks keyEncipherment (QEMU's crypto/tlscredsx509.c), and only RSA keys have that usage.
    new x509.KeyUsagesExtension(flags, usage !== 'hypervisor'),
    new x509.ExtendedKeyUsageExtension(usage === 'server' ? [serverAuth] : [serverAuth, clientAuth]),
  ];
}

const curves: Readonly<Record<string, { namedCurve: string; hash: string }>> = {
  prime256v1: { namedCurve: 'P-256', hash: 'SHA-256' },
  secp384r1: { namedCurve: 'P-384', hash: 'SHA-384' },
  secp521r1: { namedCurve: 'P-521', hash: 'SHA-512' },
};

/**
 * Returns the WebCrypto algorithm for a key, and a provider that signs synchronously. Node's own WebCrypto uses the
 * thread pool, which would make simulations nondeterministic.
 */
function synchronousSigner(key: KeyObject) {
  const algorithm = algorithmOf(key);
  const signData = (_algorithm: unknown, _key: unknown, data: ArrayBuffer): Promise<Buffer> =>
    Promise.resolve(sign(algorithm.hash ?? null, Buffer.from(data), { key, dsaEncoding: 'ieee-p1363' }));
  return { algorithm, provider: { subtle: { sign: signData } } as unknown as CreateParameters[1] };
}

function algorithmOf({ asymmetricKeyType: type, asymmetricKeyDetails }: KeyObject): { name: string; hash?: string } {
  if (type === 'ed25519') return { name: 'Ed25519' };
  if (type === 'rsa') return { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' };
  const { namedCurve } = asymmetricKeyDetails ?? {};
  const curve = curves[namedCurve ?? ''];
  if (curve !== undefined) return { name: 'ECDSA', ...curve };
  throw new TerminalError(
    `The CA key type ${namedCurve ?? type} is not supported. Use RSA, Ed25519, or ECDSA with P-256, P-384 or P-521`,
  );
}
