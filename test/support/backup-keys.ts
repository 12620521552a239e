import { generateKeyPairSync } from 'node:crypto';
import { deriveAuthenticationKey } from '../../src/effects/backup-keys.ts';

/** Returns a key pair for backups, as the data of the Secrets that hold it. */
export function generateBackupKeyPair(
  modulusLength = 2048,
): Record<'public.pem' | 'private.pem' | 'authenticationKey', string> {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', {
    modulusLength,
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  });
  return { 'public.pem': publicKey, 'private.pem': privateKey, authenticationKey: deriveAuthenticationKey(privateKey) };
}
