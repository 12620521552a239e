import type { Random } from '../kube/ports.ts';
import type { SecretGenerator, SecretGenerators, SecretVersionRef } from '../machines/engine/child.ts';
import { issueCertificate, generatePrivateKeyPem } from './certificate.ts';

const fernetKeyBytes = 32;

const passwordAlphabet = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';

/** Other Secrets that something is made by: name → `data`. */
export type SourceSecretData = Readonly<Record<string, Readonly<Record<string, string>>>>;

/** Which they are. */
export function listSourceSecrets(keys: SecretGenerators): readonly SecretVersionRef[] {
  const sources = Object.values(keys).map((generator) =>
    generator.make === 'copy' ? generator.privateKey : generator.make === 'certificate' ? generator.issuer : undefined,
  );
  return [...new Set(sources)].filter((source) => source !== undefined);
}

/** Fresh values for every key, base64 as a Secret's `data` has them. */
export async function generateSecretData(
  keys: SecretGenerators,
  random: Random,
  sourceData: SourceSecretData = {},
): Promise<Record<string, string>> {
  const data: Record<string, string> = {};
  for (const [name, generator] of Object.entries(keys)) {
    if (generator.make === 'fernet') {
      // As `keystone-manage fernet_setup` leaves it: 0 is staged, 1 is the primary.
      data['0'] = encodeBase64(generateKey(fernetKeyBytes, random));
      data['1'] = encodeBase64(generateKey(fernetKeyBytes, random));
    } else data[name] = encodeBase64(await generateValue(generator, data, random, sourceData));
  }
  return data;
}

/**
 * The data after one rotation. A password or a key is another one; of fernet keys the staged one becomes the primary, a new one
 * is staged, and the oldest go, as `keystone-manage fernet_rotate` does it. Null takes a key away.
 */
export async function buildSecretRotationPatch(
  keys: SecretGenerators,
  data: Readonly<Record<string, string>>,
  random: Random,
  sourceData: SourceSecretData = {},
): Promise<Record<string, string | null>> {
  const patch: Record<string, string | null> = {};
  for (const [name, generator] of Object.entries(keys)) {
    if (generator.make === 'fernet') {
      const numbers = Object.keys(data)
        .filter((key) => /^[0-9]+$/.test(key))
        .map(Number);
      const primary = Math.max(0, ...numbers) + 1;
      if (data['0'] !== undefined) patch[String(primary)] = data['0'];
      patch['0'] = encodeBase64(generateKey(fernetKeyBytes, random));
      const existingKeys = numbers.filter((number) => number > 0).sort((a, b) => a - b);
      for (const number of existingKeys.slice(0, Math.max(0, existingKeys.length + 2 - generator.keep)))
        patch[String(number)] = null;
    } else patch[name] = encodeBase64(await generateValue(generator, patch, random, sourceData));
  }
  return patch;
}

/** `made`: what was made before it, in the order of the keys. */
function generateValue(
  generator: Exclude<SecretGenerator, { make: 'fernet' }>,
  generated: Readonly<Record<string, string | null>>,
  random: Random,
  sourceData: SourceSecretData,
): string | Promise<string> {
  switch (generator.make) {
    case 'password':
      return generatePassword(generator.length, random);
    case 'key':
      return generateKey(generator.bytes, random);
    case 'signing key':
      return generatePrivateKeyPem(random, generator.type);
    case 'text':
      return generator.text;
    case 'copy':
      return decodeBase64(sourceData[generator.privateKey.name]?.[generator.key]);
    case 'certificate': {
      const { privateKey, request, issuer: by } = generator;
      const signer = by === undefined ? undefined : (sourceData[by.name] ?? {});
      const issuer = signer && { certificate: decodeBase64(signer['tls.crt']), key: decodeBase64(signer['tls.key']) };
      return issueCertificate(decodeBase64(generated[privateKey]), request, random, issuer);
    }
  }
}

/** Each character uniform over 62: bytes that would favour some are thrown away. */
function generatePassword(length: number, random: Random): string {
  let text = '';
  while (text.length < length) {
    for (const byte of random.bytes(length)) {
      if (byte < 248 && text.length < length) text += passwordAlphabet[byte % 62];
    }
  }
  return text;
}

/** Random bytes in URL-safe base64 with padding. */
function generateKey(bytes: number, random: Random): string {
  return Buffer.from(random.bytes(bytes)).toString('base64').replaceAll('+', '-').replaceAll('/', '_');
}

function decodeBase64(encoded: string | null | undefined): string {
  return Buffer.from(encoded ?? '', 'base64').toString();
}

function encodeBase64(text: string): string {
  return Buffer.from(text).toString('base64');
}
