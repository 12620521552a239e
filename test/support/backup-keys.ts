import { createCipheriv, generateKeyPairSync, publicEncrypt, randomBytes } from 'node:crypto';

/** Returns a key pair for backups, as the data of the Secrets that hold it. */
export function generateBackupKeyPair(): { 'public.pem': string; 'private.pem': string } {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', {
    modulusLength: 2048,
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  });
  return { 'public.pem': publicKey, 'private.pem': privateKey };
}

/** Encrypts up to 1 MiB as version 0.1.0 does. */
export function encryptLegacyFile(content: string | Buffer, publicKey: string): Buffer {
  const key = randomBytes(32);
  const cipher = createCipheriv('aes-256-gcm', key, Buffer.concat([Buffer.alloc(11), Buffer.of(1)]));
  const body = [cipher.update(Buffer.from(content)), cipher.final(), cipher.getAuthTag()];
  return Buffer.concat([publicEncrypt({ key: publicKey, oaepHash: 'sha256' }, key), ...body]);
}
