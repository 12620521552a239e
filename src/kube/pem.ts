/** Reads PEM text (RFC 7468). A message names the position and the label of a block, and never its content. */

import { X509Certificate } from 'node:crypto';
import { childrenOf, findChild, formatOid, readElements } from './der.ts';

interface PemBlock {
  readonly label: string;
  /** The block with Unix line endings, without indentation, and with a final newline. */
  readonly text: string;
}

interface Pem {
  /** Empty if the text has a defect, so that a truncated file is not mistaken for a shorter one. */
  readonly blocks: readonly PemBlock[];
  /** The problem and its fix. Completes a sentence whose subject is the text. */
  readonly defect?: string;
}

const blockPattern = /-----BEGIN ([A-Z0-9 ]{1,40})-----([A-Za-z0-9+/=\s]+)-----END \1-----/g;

/** The remains of a block: a BEGIN or END line, whose hyphens an editor may have replaced, or its first line of data. */
const remainsPattern =
  /[-\u2013\u2014] ?(?:BEGIN|END) ([A-Z0-9 ]{1,40})[-\u2013\u2014]|(?<=----)-BEGIN |MII[A-Za-z0-9+/]{61}/;

/** Returns the blocks of a text. It may have comments and any whitespace around them. */
export function readPem(text: string): Pem {
  const blocks: PemBlock[] = [];
  const remains = remainsPattern.exec(
    text.replaceAll(blockPattern, (block, label: string, body: string) => {
      blocks.push(toPlainCertificate(label, body) ?? formatBlock(label, body.trim().split(/\s+/)));
      return block.replaceAll(/[^\n]+/g, ' ');
    }),
  );
  if (remains !== null) {
    const line = remains.input.slice(0, remains.index).split('\n').length;
    const name = `${remains[1] ?? 'PEM'} block at line ${line}`;
    const defect = text.includes('Proc-Type: 4,ENCRYPTED')
      ? `has an encrypted ${name}. To remove the passphrase, run: openssl pkey -in FILE`
      : `has a truncated or damaged ${name}. Store the complete block with its BEGIN and END lines`;
    return { blocks: [], defect };
  }
  if (blocks.length > 0) return { blocks };
  const defect =
    'is not in PEM format. Store UTF-8 text with BEGIN and END lines. To convert a binary certificate, run: openssl x509 -inform DER -in FILE';
  return { blocks, defect };
}

function formatBlock(label: string, lines: readonly string[]): PemBlock {
  return { label, text: [`-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----\n`].join('\n') };
}

/** `serverAuth` and `anyExtendedKeyUsage`. */
const serverPurposes = new Set(['1.3.6.1.5.5.7.3.1', '2.5.29.37.0']);

/**
 * Converts OpenSSL's own labels, which other TLS libraries skip. In a `TRUSTED CERTIFICATE`, lists of trusted and
 * rejected purposes follow the certificate. It stays as it is if they exclude TLS servers. See `obj_trust` in OpenSSL's
 * crypto/x509/x509_trust.c.
 */
function toPlainCertificate(label: string, body: string): PemBlock | undefined {
  if (label !== 'TRUSTED CERTIFICATE' && label !== 'X509 CERTIFICATE') return undefined;
  const der = Buffer.from(body, 'base64');
  const [certificate, settings] = readElements(der);
  const hasServerPurpose = (tag: number): boolean | undefined => {
    const list = findChild(settings, tag);
    return list && childrenOf(list).some((oid) => serverPurposes.has(formatOid(oid)));
  };
  const isComplete = (settings ?? certificate)?.end === der.length;
  if (!isComplete || hasServerPurpose(0xa0) === true || hasServerPurpose(0x30) === false) return undefined;
  return formatBlock('CERTIFICATE', der.toString('base64', 0, certificate?.end).match(/.{1,64}/g) ?? []);
}

const isCertificate = ({ label }: PemBlock): boolean => label === 'CERTIFICATE';

/** Returns the text of each certificate, or none if the text has a defect. */
export const listCertificates = (text = ''): string[] =>
  readPem(text).blocks.flatMap((block) => (isCertificate(block) ? block.text : []));

/** Returns the certificates of a text as a bundle, or an empty string. */
export const extractCertificates = (text: string): string => listCertificates(text).join('');

/** Returns only the blocks of a text, or an empty string. */
export const normalizePem = (text: string): string =>
  readPem(text)
    .blocks.map((block) => block.text)
    .join('');

/** What a bundle of CA certificates contains apart from them. The texts complete a sentence about the bundle. */
export interface BundleFindings {
  /** The reason why the bundle cannot be used, and the fix. */
  readonly defect?: string;
  /** Names the blocks that `extractCertificates` omits. */
  readonly omission?: string;
  readonly hasPrivateKey?: true;
}

/** Checks a bundle of CA certificates. One damaged certificate would make OpenSSL reject all of them. */
export function checkCABundle(text: string): BundleFindings {
  const { blocks, defect } = readPem(text);
  if (defect !== undefined) return { defect };
  const damaged = blocks.findIndex((block) => isCertificate(block) && !canParse(block));
  if (damaged >= 0)
    return { defect: `contains a damaged certificate in block ${damaged + 1}. Check it with 'openssl x509 -noout'` };
  const others = blocks.filter((block) => !isCertificate(block));
  if (others[0] === undefined) return {};
  const key = others.find(({ label }) => label.includes('PRIVATE KEY'));
  const first = key ?? others[0];
  const more = others.length > 1 ? `, and ${others.length - 1} more blocks that are not usable certificates` : '';
  const omission = `contains ${key ? 'a private key' : describeBlock(first)} in block ${blocks.indexOf(first) + 1}${more}`;
  const advice = blocks.some(({ label }) => label === 'PKCS7')
    ? 'To convert it, run: openssl pkcs7 -print_certs -in FILE'
    : 'Store only CA certificates';
  return {
    [others.length === blocks.length ? 'defect' : 'omission']: `${omission}. ${advice}`,
    ...(key && { hasPrivateKey: true }),
  };
}

const describeBlock = ({ label }: PemBlock): string =>
  label === 'TRUSTED CERTIFICATE'
    ? 'a TRUSTED CERTIFICATE that is damaged or not trusted for TLS servers'
    : `data of the type ${label}`;

function canParse({ text }: PemBlock): boolean {
  try {
    return new X509Certificate(text).raw.length > 0;
  } catch {
    return false;
  }
}
