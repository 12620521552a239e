/** Reads the X.509 extensions that Node does not expose (RFC 5280, section 4.2). */

import type { X509Certificate } from 'node:crypto';
import { type Element, readElements, toNumber, childrenOf, findChild, formatOid } from '../../kube/der.ts';
import { canonicalIPAddress } from '../../kube/ip-address.ts';
import type { ParsedCertificate } from '../../machines/engine/certificates.ts';

const Oid = {
  subjectKeyID: '2.5.29.14',
  keyUsage: '2.5.29.15',
  basicConstraints: '2.5.29.19',
  nameConstraints: '2.5.29.30',
  authorityKeyID: '2.5.29.35',
  extendedKeyUsage: '2.5.29.37',
} as const;

/** The extensions that may be critical. See `X509_supported_extension` in OpenSSL's crypto/x509/v3_purp.c. */
const supportedCriticalExtensions = new Set([
  ...[15, 17, 19, 30, 31, 32, 33, 36, 37, 54].map((arc) => `2.5.29.${arc}`),
  ...['1.7', '1.8', '48.1.5'].map((arcs) => `1.3.6.1.5.5.7.${arcs}`),
  '2.16.840.1.113730.1.1',
]);

const serverAuth = '1.3.6.1.5.5.7.3.1';

/** The bits digitalSignature, keyEncipherment and keyAgreement. */
const serverKeyUsages = 0b1010_1000;

type ExtensionFields = Pick<
  ParsedCertificate,
  'subjectKeyID' | 'authorityKeyID' | 'isCA' | 'maxPathLength' | 'nameConstraints' | 'defect'
>;

/** Returns the fields of a certificate that come from its extensions. */
export function readExtensions(certificate: X509Certificate): ExtensionFields {
  const [body] = childrenOf(readElements(certificate.raw)[0]);
  const extensions = childrenOf(childrenOf(findChild(body, 0xa3))[0]).map((extension) => {
    const fields = childrenOf(extension);
    const isCritical = findChild(extension, 0x01)?.content.some(Boolean) === true;
    return { oid: formatOid(fields[0]), isCritical, value: childrenOf(fields.at(-1))[0] };
  });
  const get = (oid: string) => extensions.find((each) => each.oid === oid)?.value;
  const toKeyID = (element: Element | undefined) => element?.content.subarray(0, 32).toString('hex');
  const [keyUsage, purposes, constraints] = [Oid.keyUsage, Oid.extendedKeyUsage, Oid.nameConstraints].map(get);
  const isCA = certificate.ca && keyUsage !== undefined;
  const pathLength = findChild(get(Oid.basicConstraints), 0x02);

  const findDefect = (): string | undefined => {
    const unknown = extensions.find(({ oid, isCritical }) => isCritical && !supportedCriticalExtensions.has(oid));
    if (unknown !== undefined) return `has the unsupported critical extension ${unknown.oid.slice(0, 64)}`;
    if (purposes !== undefined && !childrenOf(purposes).some((purpose) => formatOid(purpose) === serverAuth))
      return 'has an extended key usage without serverAuth';
    const allowsServer = isCA || keyUsage === undefined || ((keyUsage.content[1] ?? 0) & serverKeyUsages) !== 0;
    return allowsServer ? undefined : 'has a key usage without digitalSignature';
  };
  const defect = findDefect();
  return {
    subjectKeyID: toKeyID(get(Oid.subjectKeyID)),
    authorityKeyID: toKeyID(findChild(get(Oid.authorityKeyID), 0x80)),
    isCA,
    ...(pathLength && { maxPathLength: toNumber(pathLength.content) }),
    ...(constraints && {
      nameConstraints: {
        permitted: readSubtrees(findChild(constraints, 0xa0)),
        excluded: readSubtrees(findChild(constraints, 0xa1)),
      },
    }),
    ...(defect !== undefined && { defect }),
  };
}

/** Omits the types of names that a server certificate does not have, such as email addresses. */
function readSubtrees(subtrees: Element | undefined): string[] {
  return childrenOf(subtrees).flatMap((subtree) => {
    const [base] = childrenOf(subtree);
    if (base?.tag === 0x82) return `DNS:${base.content.toString('latin1').replaceAll(/[^ -~]/g, '?')}`;
    if (base?.tag === 0x87) return `IP:${formatRange(base.content)}`;
    return base?.tag === 0xa4 ? `DirName:${formatName(childrenOf(base)[0])}` : [];
  });
}

/** Formats an address that is followed by its mask as a CIDR range. */
function formatRange(bytes: Buffer): string {
  const [address, mask] = [bytes.subarray(0, bytes.length / 2), bytes.subarray(bytes.length / 2)];
  const text = address.length === 4 ? address.join('.') : address.toString('hex').replaceAll(/.{4}(?!$)/g, '$&:');
  const bits = [...mask].map((byte) => byte.toString(2)).join('');
  return `${canonicalIPAddress(text) ?? text}/${bits.replaceAll('0', '').length}`;
}

const attributeNames: Readonly<Record<string, string>> = {
  '2.5.4.3': 'CN',
  '2.5.4.5': 'serialNumber',
  '2.5.4.6': 'C',
  '2.5.4.7': 'L',
  '2.5.4.8': 'ST',
  '2.5.4.9': 'street',
  '2.5.4.10': 'O',
  '2.5.4.11': 'OU',
  '2.5.4.17': 'postalCode',
  '0.9.2342.19200300.100.1.25': 'DC',
};

/** Formats a distinguished name like `ParsedCertificate.subject`, but without escape characters. */
function formatName(name: Element | undefined): string {
  const formatAttribute = (attribute: Element): string => {
    const [type, value] = childrenOf(attribute);
    const text = new TextDecoder(value?.tag === 0x1e ? 'utf-16be' : 'utf8').decode(value?.content);
    return `${attributeNames[formatOid(type)] ?? formatOid(type)}=${text}`;
  };
  return childrenOf(name)
    .map((part) => childrenOf(part).map(formatAttribute).join(' + '))
    .join(', ');
}
