import { createDecipheriv, createPrivateKey, privateDecrypt } from 'node:crypto';
import * as z from 'zod';
import { TerminalError } from '../kube/errors.ts';

const tagBytes = 16;
/**
 * The AES-GCM nonce of the key file. Backup files are encrypted in chunks, and the key file has only one. The nonce is
 * the 11-byte chunk index (0), followed by a byte that marks the last chunk (1).
 */
const nonce = Buffer.from([...Array<number>(11).fill(0), 1]);
const keyFileSchema = z.record(z.string(), z.record(z.string(), z.string()));

/**
 * Decrypts the key file of a backup, and returns the entries of one Secret from it. ADR 49 describes the file format.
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
function decryptKeyFile(file: Buffer, privateKeyPem: string): z.output<typeof keyFileSchema> | undefined {
  try {
    const key = createPrivateKey(privateKeyPem);
    const headerBytes = Math.ceil((key.asymmetricKeyDetails?.modulusLength ?? 0) / 8);
    const fileKey = privateDecrypt({ key, oaepHash: 'sha256' }, file.subarray(0, headerBytes));
    const decipher = createDecipheriv('aes-256-gcm', fileKey, nonce, { authTagLength: tagBytes });
    decipher.setAuthTag(file.subarray(-tagBytes));
    const text = Buffer.concat([decipher.update(file.subarray(headerBytes, -tagBytes)), decipher.final()]).toString();
    return keyFileSchema.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}
