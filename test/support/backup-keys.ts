import { generateKeyPairSync } from 'node:crypto';

/** Returns a key pair for backups, as the data of the Secrets that hold it. */
export function generateBackupKeyPair(): { 'public.pem': string; 'private.pem': string } {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', {
    modulusLength: 2048,
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  });
  return { 'public.pem': publicKey, 'private.pem': privateKey };
}
