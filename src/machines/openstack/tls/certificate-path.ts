/**
 * Validates a certification path as a TLS client does (RFC 5280, section 6.1, at OpenSSL's security level 2). The test
 * compares each rule with a real handshake. The operator cannot use a handshake, because the cache has no private keys,
 * and a certificate must be judged before it is issued or its CA is distributed.
 *
 * The cache has already verified the signatures. The caller checks the validity period, with the operator's clock.
 */

import { matchAddressRanges } from '../../../kube/ip-address.ts';
import type { ParsedCertificate } from '../../engine/certificates.ts';

/** The server certificate of a path. It need not exist yet. */
type Leaf = Pick<ParsedCertificate, 'subject' | 'dnsNames' | 'ipAddresses' | 'defect' | 'weakSignature'>;

/** Returns why a client would reject the certificate, or undefined. `authorities` starts with its issuer. */
export function validateCertificatePath(leaf: Leaf, authorities: readonly ParsedCertificate[]): string | undefined {
  const [nonCA, root] = [authorities.find(({ isCA }) => !isCA), authorities.at(-1)];
  if (nonCA !== undefined)
    return `'${nonCA.subject}' is not a CA certificate. A CA certificate requires CA:TRUE and the key usage keyCertSign`;
  if (root?.issuer !== root?.subject)
    return `the certificate chain is incomplete: '${root?.subject}' is signed by '${root?.issuer}'. Add the certificate of that CA to the key 'ca.crt'`;
  for (const certificate of [leaf, ...authorities]) {
    // Clients do not verify the signature of a root.
    const signature = certificate === root ? undefined : certificate.weakSignature;
    const defect = certificate.defect ?? (signature && `is signed with the weak algorithm ${signature}`);
    if (defect !== undefined)
      return `clients reject the certificate '${certificate.subject || leaf.dnsNames[0]}', because it ${defect}`;
  }
  for (const [index, ca] of authorities.entries()) {
    // A CA certificate that only replaces the key of its issuer is exempt from constraints.
    const intermediates = authorities.slice(0, index).filter(({ subject, issuer }) => subject !== issuer);
    if (intermediates.length > (ca.maxPathLength ?? Infinity))
      return `the path length constraint ${ca.maxPathLength} of the CA '${ca.subject}' does not allow the intermediate CA '${intermediates[0]?.subject}'`;
    const name = ca.nameConstraints && [leaf, ...intermediates].flatMap(listNames).find((each) => !mayName(ca, each));
    if (name !== undefined)
      return `the name constraints of the CA '${ca.subject}' do not allow the name ${name.type}:${name.value}. Use a CA that may sign this name`;
  }
  return undefined;
}

interface Name {
  readonly type: keyof typeof isInSubtree;
  readonly value: string;
}

function listNames({ subject, dnsNames, ipAddresses = [] }: Leaf): Name[] {
  return [
    ...dnsNames.map((value) => ({ type: 'DNS', value }) as const),
    ...ipAddresses.map((value) => ({ type: 'IP', value }) as const),
    ...(subject === '' ? [] : [{ type: 'DirName', value: subject } as const]),
  ];
}

/** A constraint applies only to the names of its type. */
function mayName({ nameConstraints }: ParsedCertificate, { type, value }: Name): boolean {
  const select = (subtrees: readonly string[] = []) =>
    subtrees.filter((subtree) => subtree.startsWith(`${type}:`)).map((subtree) => subtree.slice(type.length + 1));
  const [permitted, excluded] = [select(nameConstraints?.permitted), select(nameConstraints?.excluded)];
  const contains = (base: string) => isInSubtree[type](value, base);
  return (permitted.length === 0 || permitted.some(contains)) && !excluded.some(contains);
}

const normalize = (name: string): string => name.toLowerCase().replaceAll('\\', '').replaceAll(/\s+/g, ' ');

const isInSubtree = {
  DNS: (name: string, base: string) =>
    base === '' || base.startsWith('.')
      ? normalize(name).endsWith(normalize(base))
      : `.${normalize(name)}`.endsWith(`.${normalize(base)}`),
  // Node would also match an IPv4 address with a range of IPv6.
  IP: (address: string, range: string) =>
    address.includes(':') === range.includes(':') && matchAddressRanges([range])(address),
  DirName: (name: string, base: string) => base === '' || `${normalize(name)}, `.startsWith(`${normalize(base)}, `),
};
