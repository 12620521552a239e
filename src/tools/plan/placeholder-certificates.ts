import { X509Certificate } from 'node:crypto';
import { rootCertificates } from 'node:tls';
import { unkeyedHash } from '../../machines/engine/digest.ts';
import { listSubjectAttributes, type ParsedCertificate } from '../../machines/engine/certificates.ts';
import type { SecretGenerator, SecretGenerators } from '../../machines/engine/managed-resource.ts';
import type { CachedSecret } from '../../machines/engine/render-context.ts';
import { listCertificates } from '../../kube/pem.ts';

type SecretData = Readonly<Record<string, string>>;

const toPem = (label: string, content: string): string =>
  `-----BEGIN ${label}-----\n${btoa(content)}\n-----END ${label}-----\n`;

/** Returns a well-formed certificate, which a CA bundle requires. The end of its signature makes it unique. */
function createCertificate(index: number): string {
  const der = Buffer.from(new X509Certificate(rootCertificates[0]!).raw);
  der.writeUInt32BE(index, der.length - 4);
  return toPem('CERTIFICATE', der.toString('latin1'));
}

/** Certificates that no Pod reads. Signing and parsing real ones would take longer than rendering their workloads. */
export class PlaceholderCertificates {
  /** Each certificate and its issuer, by the PEM text without the final newline. */
  readonly #chains = new Map<string, readonly ParsedCertificate[]>();
  readonly #readSecret: (name: string) => SecretData;

  constructor(readSecret: (name: string) => SecretData) {
    this.#readSecret = readSecret;
  }

  /** Replaces the generators of certificates and private keys with fixed texts. */
  replace(keys: SecretGenerators): SecretGenerators {
    if (!Object.values(keys).some(({ generate }) => generate === 'certificate')) return keys;
    return Object.fromEntries(Object.entries(keys).map(([key, generator]) => [key, this.#replace(generator)]));
  }

  /** Adds to a cached Secret what the cache would read from real certificates. */
  describe(secret: CachedSecret): CachedSecret {
    const data = this.#readSecret(secret.metadata.name);
    const [chain] = this.#find(data['tls.crt']);
    if (chain === undefined) return secret;
    const caCertificates = this.#find(data['ca.crt']).flatMap((each) => each.slice(0, 1));
    return { ...secret, certificates: { chain, caCertificates, hasMatchingKey: true } };
  }

  #replace(generator: SecretGenerator): SecretGenerator {
    if (generator.generate === 'privateKey') return { generate: 'text', text: toPem('PRIVATE KEY', generator.type) };
    if (generator.generate !== 'certificate') return generator;
    const { usage, subject: name, dnsNames = [], ...fields } = generator.request;
    const [issuers = []] = generator.issuer ? this.#find(this.#readSecret(generator.issuer.name)['tls.crt']) : [];
    const subjectKeyID = unkeyedHash(String(this.#chains.size));
    const subject = listSubjectAttributes(name)
      .map((attribute) => attribute.join('='))
      .join(', ');
    const pem = createCertificate(this.#chains.size);
    const [issuer = { subject, subjectKeyID }] = issuers;
    const certificate = { ...fields, pem, subject, subjectKeyID, dnsNames, isCA: usage === 'ca' };
    this.#chains.set(pem.trim(), [
      { ...certificate, issuer: issuer.subject, authorityKeyID: issuer.subjectKeyID },
      ...issuers,
    ]);
    return { generate: 'text', text: pem };
  }

  #find(base64 = ''): (readonly ParsedCertificate[])[] {
    return listCertificates(atob(base64))
      .map((block) => this.#chains.get(block.trim()))
      .filter((chain) => chain !== undefined);
  }
}
