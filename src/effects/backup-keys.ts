import { createDecipheriv, createPrivateKey, privateDecrypt } from 'node:crypto';
import * as z from 'zod';
import { TerminalError } from '../kube/errors.ts';

const tagBytes = 16;
/** The nonce of a chunk that is both the first and the last one. */
const nonce = Buffer.from([...Array<number>(11).fill(0), 1]);
const keyFileSchema = z.record(z.string(), z.record(z.string(), z.string()));

/**
 * Returns the entries of one Secret from the key file of a backup. ADR 49 describes the format of that file.
 *
 * @param encrypted The key file, in base64.
 * @param secret The name of the Secret without the name of the control plane, such as `barbican-kek`.
 * @throws TerminalError if the private key does not decrypt the file, or if the file lacks the Secret.
 */
export function decryptBackupKeys(encrypted: string, privateKeyPem: string, secret: string): Record<string, string> {
  const entries = decryptKeyFile(Buffer.from(encrypted, 'base64'), privateKeyPem)?.[secret] ?? {};
  if (Object.keys(entries).length > 0) return entries;
  throw new TerminalError(
    `The backup has no keys for ${secret} that private.pem can decrypt. Check the private key, or restore another backup`,
  );
}

/** Returns undefined instead of throwing, because the message of a parsing error can quote the keys. */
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
