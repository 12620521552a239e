import { extractCertificates, normalizePem } from '../kube/pem.ts';
import type { Random } from '../kube/clock.ts';
import type { SecretGenerator, SecretGenerators, SecretVersionRef } from '../machines/engine/managed-resource.ts';
import { decryptBackupKeys, deriveAuthenticationKey, derivePublicKey } from './backup-keys.ts';
import { issueCertificate, generatePrivateKeyPem } from './certificate.ts';

const fernetKeyBytes = 32;

const passwordAlphabet = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';

/**
 * The base64 `data` of existing Secrets, by Secret name. Secret generators copy values from these Secrets or sign
 * certificates with them.
 */
export type SourceSecretData = Readonly<Record<string, Readonly<Record<string, string>>>>;

/**
 * Returns references to the Secrets that the generators in `keys` read. These Secrets hold values to copy or CAs for
 * signing.
 */
export function listSourceSecrets(keys: SecretGenerators): readonly SecretVersionRef[] {
  const sources = Object.values(keys).flatMap((generator) => {
    if (generator.generate === 'certificate') return generator.issuer ?? [];
    return 'privateKey' in generator ? generator.privateKey : [];
  });
  return [...new Set(sources)];
}

/** Generates a value for every key. The values are base64-encoded, as in the `data` of a Secret. */
export async function generateSecretData(
  keys: SecretGenerators,
  random: Random,
  sourceData: SourceSecretData = {},
): Promise<Record<string, string>> {
  const data: Record<string, string> = {};
  for (const [name, generator] of Object.entries(keys)) {
    if (generator.generate === 'fernet') {
      // In a new Fernet key repository, key 0 is staged and key 1 is primary.
      data['0'] = encodeBase64(generateKey(fernetKeyBytes, random));
      data['1'] = encodeBase64(generateKey(fernetKeyBytes, random));
    } else if (generator.generate !== 'none' && generator.generate !== 'backup')
      data[name] = encodeBase64(await generateValue(generator, data, random, sourceData));
  }
  return data;
}

/**
 * Returns the merge patch for a Secret's `data` that performs one rotation. A null value deletes a key.
 *
 * In a Fernet key repository, the staged key becomes primary, a new key is staged, and the oldest keys are deleted.
 * All other values are regenerated.
 */
export async function buildSecretRotationPatch(
  keys: SecretGenerators,
  data: Readonly<Record<string, string>>,
  random: Random,
  sourceData: SourceSecretData = {},
): Promise<Record<string, string | null>> {
  const patch: Record<string, string | null> = {};
  for (const [name, generator] of Object.entries(keys)) {
    if (generator.generate === 'fernet') {
      const numbers = Object.keys(data)
        .filter((key) => /^[0-9]+$/.test(key))
        .map(Number);
      const primary = Math.max(0, ...numbers) + 1;
      if (data['0'] !== undefined) patch[String(primary)] = data['0'];
      patch['0'] = encodeBase64(generateKey(fernetKeyBytes, random));
      const existingKeys = numbers.filter((number) => number > 0).sort((a, b) => a - b);
      for (const number of existingKeys.slice(0, Math.max(0, existingKeys.length + 2 - generator.keep)))
        patch[String(number)] = null;
    } else if (generator.generate === 'backup') {
      const privateKey = decodePem(sourceData[generator.privateKey.name]?.['private.pem']);
      for (const key of Object.keys(data)) patch[key] = null;
      for (const [key, value] of Object.entries(decryptBackupKeys(generator.encrypted, privateKey, name)))
        patch[key] = encodeBase64(value);
    } else if (generator.generate === 'none') patch[name] = null;
    else patch[name] = encodeBase64(await generateValue(generator, patch, random, sourceData));
  }
  return patch;
}

/**
 * Generates the value of one Secret entry. `generated` holds the earlier entries in base64, so that a certificate can
 * use its private key.
 */
function generateValue(
  generator: Exclude<SecretGenerator, { generate: 'fernet' | 'backup' | 'none' }>,
  generated: Readonly<Record<string, string | null>>,
  random: Random,
  sourceData: SourceSecretData,
): string | Promise<string> {
  switch (generator.generate) {
    case 'password':
      return generatePassword(generator.length, random);
    case 'key':
      return generateKey(generator.bytes, random);
    case 'privateKey':
      return generatePrivateKeyPem(random, generator.type);
    case 'text':
      return generator.text;
    case 'copy':
      return decodeBase64(sourceData[generator.privateKey.name]?.[generator.key]);
    case 'publicKey':
      return derivePublicKey(decodePem(sourceData[generator.privateKey.name]?.['private.pem']));
    case 'authenticationKey':
      return deriveAuthenticationKey(decodePem(sourceData[generator.privateKey.name]?.['private.pem']));
    case 'certificate': {
      const { privateKey, request, issuer: by } = generator;
      const signer = by === undefined ? undefined : (sourceData[by.name] ?? {});
      const issuer = signer && {
        certificate: extractCertificates(decodeBase64(signer['tls.crt'])),
        key: decodePem(signer['tls.key']),
      };
      return issueCertificate(decodeBase64(generated[privateKey]), request, random, issuer);
    }
  }
}

/** OpenSSL reads neither an indented block nor one whose lines a YAML scalar has joined. */
const decodePem = (base64: string | undefined): string => normalizePem(decodeBase64(base64));

/** Generates an alphanumeric password. Bytes of 248 (4 × 62) and above are discarded to avoid modulo bias. */
function generatePassword(length: number, random: Random): string {
  let text = '';
  while (text.length < length) {
    for (const byte of random.bytes(length)) {
      if (byte < 248 && text.length < length) text += passwordAlphabet[byte % 62];
    }
  }
  return text;
}

/** Returns random bytes in URL-safe base64 with padding. */
function generateKey(bytes: number, random: Random): string {
  return Buffer.from(random.bytes(bytes)).toString('base64').replaceAll('+', '-').replaceAll('/', '_');
}

function decodeBase64(encoded: string | null | undefined): string {
  return Buffer.from(encoded ?? '', 'base64').toString();
}

function encodeBase64(text: string): string {
  return Buffer.from(text).toString('base64');
}
