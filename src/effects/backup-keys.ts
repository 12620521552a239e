import {
  createDecipheriv,
  createPrivateKey,
  createPublicKey,
  hkdfSync,
  privateDecrypt,
  sign,
  type KeyObject,
} from 'node:crypto';
import { gunzipSync } from 'node:zlib';
import * as z from 'zod';
import { TerminalError } from '../kube/errors.ts';

const tagBytes = 16;
/**
 * The nonce of the key file. Backup files are encrypted in chunks, and the key file has only one. The nonce is the
 * 11-byte chunk index (0), followed by a byte that marks the last chunk (1).
 */
const nonce = Buffer.from([...Array<number>(11).fill(0), 1]);
const secretsSchema = z.record(z.string(), z.record(z.string(), z.string()));
const ageHeader = /^age-encryption\.org\/v1\n-> ssh-rsa \S+\n([^-]+)--- \S+\n/;

/**
 * Decrypts the key file of a backup, and returns the entries of one Secret from it. The `check` Job has authenticated
 * the file. docs/reference/backup-format.md describes its format.
 *
 * @param encrypted The key file, in base64.
 * @param secret The name of the Secret in the key file.
 * @throws TerminalError if the private key does not decrypt the file, or if the file lacks the Secret.
 */
export function decryptBackupKeys(encrypted: string, privateKeyPem: string, secret: string): Record<string, string> {
  const entries = decryptKeyFile(Buffer.from(encrypted, 'base64'), privateKeyPem)?.[secret] ?? {};
  if (Object.keys(entries).length > 0) return entries;
  throw new TerminalError(
    `The backup has no keys for ${secret} that private.pem can decrypt. Check the private key, or restore another backup`,
  );
}

/**
 * Decrypts and parses the key file. Returns undefined on any error. The error is discarded, because the message of a
 * parsing error can contain the decrypted keys.
 */
function decryptKeyFile(file: Buffer, privateKeyPem: string): z.output<typeof secretsSchema> | undefined {
  try {
    const key = createPrivateKey(privateKeyPem);
    const header = ageHeader.exec(file.toString('latin1'));
    if (header === null) return undefined;
    const { decipher, start } = openAgeFile(file, key, header);
    decipher.setAuthTag(file.subarray(-tagBytes));
    const payload = Buffer.concat([decipher.update(file.subarray(start, -tagBytes)), decipher.final()]);
    // The Job compresses the keys. Version 0.3.0 did not.
    const text = (payload.toString('hex', 0, 2) === '1f8b' ? gunzipSync(payload) : payload).toString();
    const content = JSON.parse(text) as { secrets?: unknown };
    return secretsSchema.parse(content.secrets);
  } catch {
    return undefined;
  }
}

/** Returns the cipher of the payload, and the offset at which the payload starts. */
function openAgeFile(file: Buffer, key: KeyObject, [header, wrappedKey = '']: RegExpExecArray) {
  const oaepLabel = Buffer.from('age-encryption.org/v1/ssh-rsa');
  const fileKey = privateDecrypt({ key, oaepHash: 'sha256', oaepLabel }, Buffer.from(wrappedKey, 'base64'));
  const start = header.length + 16;
  const payloadKey = Buffer.from(hkdfSync('sha256', fileKey, file.subarray(header.length, start), 'payload', 32));
  return { decipher: createDecipheriv('chacha20-poly1305', payloadKey, nonce, { authTagLength: tagBytes }), start };
}

/**
 * Returns the public key of a private key. Both are in PEM format.
 * @throws TerminalError if the private key is invalid or has a passphrase.
 */
export function derivePublicKey(privateKeyPem: string): string {
  return createPublicKey(parsePrivateKey(privateKeyPem)).export({ type: 'spki', format: 'pem' });
}

/**
 * Returns the key that authenticates backups, in base64. It is the signature of a fixed text (ADR 13).
 * @throws TerminalError if the private key is invalid or has a passphrase.
 */
export function deriveAuthenticationKey(privateKeyPem: string): string {
  const text = Buffer.from('backup manifest authentication v1');
  return sign('sha256', text, parsePrivateKey(privateKeyPem)).toString('base64');
}

function parsePrivateKey(pem: string): KeyObject {
  try {
    return createPrivateKey(pem);
  } catch {
    throw new TerminalError('private.pem must be a private key without a passphrase');
  }
}
