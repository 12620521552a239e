import {
  createECDH,
  createHash,
  createPrivateKey,
  createPublicKey,
  sign,
  X509Certificate,
  type KeyObject,
} from 'node:crypto';
import { TerminalError } from '../kube/errors.ts';
import type { Random } from '../kube/ports.ts';

/** A private key in PEM (PKCS #8): Ed25519 (RFC 8410) unless another curve is named. */
export function signingKey(random: Random, curve?: 'P-256'): string {
  if (curve !== undefined) {
    const [pair, secret] = [createECDH('prime256v1'), Buffer.from(random.bytes(32))];
    pair.setPrivateKey(secret);
    const [x, y] = [1, 33].map((at) => pair.getPublicKey().toString('base64url', at, at + 32)) as [string, string];
    const key = { kty: 'EC', crv: curve, d: secret.toString('base64url'), x, y };
    return createPrivateKey({ key, format: 'jwk' }).export({ type: 'pkcs8', format: 'pem' }).toString();
  }
  const beginning = Buffer.from('302e020100300506032b657004220420', 'hex');
  return pem('PRIVATE KEY', Buffer.concat([beginning, random.bytes(32)]));
}

/** An authority that signs for others: its certificate and its private key, in PEM. */
export interface Authority {
  readonly certificate: string;
  readonly key: string;
}

/**
 * A certificate in PEM for this key, which has no end (RFC 5280, 4.1.2.5): that of an authority, or of all its members.
 * One key is behind both, so programs that share it know each other by it, whatever they are called. `key` is a
 * private key in PEM; `names` are those of the DNS by which a client may ask for it. With `by` another authority has signed
 * it. Throws TerminalError where that one cannot sign.
 */
export function certificateFor(
  key: string,
  as: 'authority' | 'member',
  random: Random,
  names: readonly string[] = [],
  by?: Authority,
): string {
  const own = createPrivateKey(key);
  const owner = createPublicKey(own).export({ type: 'spki', format: 'der' });
  const id = createHash('sha256').update(owner).digest().subarray(0, 20);
  const signer = by === undefined ? { name: called('authority'), id, algorithm: algorithmOf(own), key } : signerOf(by);
  const serial = Buffer.from(random.bytes(16));
  // Positive, and as long as it is.
  serial[0] = (serial[0]! & 0x3f) | 0x40;
  const isAuthority = as === 'authority';
  const extensions = sequence(
    extension('551d13', sequence(...(isAuthority ? [yes] : []))),
    // An authority signs certificates, a member what it says.
    extension('551d0f', der(0x03, Buffer.from(isAuthority ? [2, 0x04] : [7, 0x80]))),
    sequence(oid('551d0e'), der(0x04, der(0x04, id))),
    ...(signer.id === undefined ? [] : [sequence(oid('551d23'), der(0x04, sequence(der(0x80, signer.id))))]),
    ...(names.length === 0
      ? []
      : [sequence(oid('551d11'), der(0x04, sequence(...names.map((name) => der(0x82, Buffer.from(name))))))]),
  );
  const content = sequence(
    der(0xa0, der(0x02, Buffer.from([2]))),
    der(0x02, serial),
    signer.algorithm,
    signer.name,
    sequence(der(0x17, Buffer.from('260101000000Z')), der(0x18, Buffer.from('99991231235959Z'))),
    called(as),
    owner,
    der(0xa3, extensions),
  );
  const signature = sign(signer.algorithm === ed25519 ? null : 'sha256', content, signer.key);
  return pem('CERTIFICATE', sequence(content, signer.algorithm, der(0x03, Buffer.from([0]), signature)));
}

/** What of an authority stands in the certificates that it signs. */
function signerOf({ certificate, key }: Authority) {
  const [owner, secret] = [new X509Certificate(certificate), createPrivateKey(key)];
  const algorithm = algorithmOf(secret);
  if (!owner.ca) throw new TerminalError('its certificate is not that of an authority (CA:TRUE)');
  if (!owner.checkPrivateKey(secret)) throw new TerminalError('its key is not that of its certificate');
  const [content = Buffer.of()] = inside(owner.raw);
  // Version, number, algorithm, issuer, and times are before it.
  const name = inside(content)[5] ?? Buffer.of();
  const at = owner.raw.indexOf(oid('551d0e'));
  const [, found] = at < 0 ? [] : inside(sequence(owner.raw.subarray(at, at + 64)));
  return { name, id: found === undefined ? undefined : inside(found)[0]?.subarray(2), algorithm, key: secret };
}

function algorithmOf({ asymmetricKeyType: type }: KeyObject): Buffer {
  const algorithm = algorithms[type ?? ''];
  if (algorithm === undefined) throw new TerminalError(`its key is of type ${type}: make one of RSA`);
  return algorithm;
}

/** A name with nothing but this in it. */
function called(name: string): Buffer {
  return sequence(der(0x31, sequence(oid('550403'), der(0x0c, Buffer.from(name)))));
}

/** One value of ASN.1: its tag, its length, its content. */
function der(tag: number, ...content: readonly Uint8Array[]): Buffer {
  const body = Buffer.concat(content);
  const length = body.length < 0x80 ? [body.length] : [0x82, body.length >> 8, body.length & 0xff];
  if (body.length >= 0x80 && body.length < 0x100) length.splice(0, 2, 0x81);
  return Buffer.concat([Buffer.from([tag, ...length]), body]);
}

function sequence(...content: readonly Uint8Array[]): Buffer {
  return der(0x30, ...content);
}

function oid(hex: string): Buffer {
  return der(0x06, Buffer.from(hex, 'hex'));
}

/** The values in one of ASN.1, each whole. */
function inside(value: Buffer): Buffer[] {
  const found: Buffer[] = [];
  for (let at = headOf(value, 0).end; at + 1 < value.length;) {
    const { end, length } = headOf(value, at);
    found.push(value.subarray(at, end + length));
    at = end + length;
  }
  return found;
}

/** Where its content begins, and how long that is. */
function headOf(value: Buffer, at: number): { readonly end: number; readonly length: number } {
  const short = value[at + 1] ?? 0;
  if (short < 0x80) return { end: at + 2, length: short };
  return { end: at + 2 + (short & 0x7f), length: value.readUIntBE(at + 2, short & 0x7f) };
}

const yes = der(0x01, Buffer.from([0xff]));
const ed25519 = sequence(oid('2b6570'));

/** How a key of this type signs. */
const algorithms: Readonly<Record<string, Buffer>> = {
  ed25519,
  rsa: sequence(oid('2a864886f70d01010b'), der(0x05)),
  ec: sequence(oid('2a8648ce3d040302')),
};

/** One that has to be understood. */
function extension(id: string, value: Uint8Array): Buffer {
  return sequence(oid(id), yes, der(0x04, value));
}

function pem(what: string, content: Uint8Array): string {
  const lines =
    Buffer.from(content)
      .toString('base64')
      .match(/.{1,64}/g) ?? [];
  return `-----BEGIN ${what}-----\n${lines.join('\n')}\n-----END ${what}-----\n`;
}
