import type { Random } from '../kube/ports.ts';
import type { Generator, Generators, Source } from '../machines/engine/child.ts';
import { issueCertificate, signingKey } from './certificate.ts';

const fernetBytes = 32;

const alphabet = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';

/** Other Secrets that something is made by: name → `data`. */
export type Others = Readonly<Record<string, Readonly<Record<string, string>>>>;

/** Which they are. */
export function othersFor(keys: Generators): readonly Source[] {
  const sources = Object.values(keys).map((generator) =>
    generator.make === 'copy' ? generator.of : generator.make === 'certificate' ? generator.by : undefined,
  );
  return [...new Set(sources)].filter((source) => source !== undefined);
}

/** Fresh values for every key, base64 as a Secret's `data` has them. */
export async function fresh(keys: Generators, random: Random, others: Others = {}): Promise<Record<string, string>> {
  const data: Record<string, string> = {};
  for (const [name, generator] of Object.entries(keys)) {
    if (generator.make === 'fernet') {
      // As `keystone-manage fernet_setup` leaves it: 0 is staged, 1 is the primary.
      data['0'] = base64(key(fernetBytes, random));
      data['1'] = base64(key(fernetBytes, random));
    } else data[name] = base64(await one(generator, data, random, others));
  }
  return data;
}

/**
 * The data after one rotation. A password or a key is another one; of fernet keys the staged one becomes the primary, a new one
 * is staged, and the oldest go, as `keystone-manage fernet_rotate` does it. Null takes a key away.
 */
export async function rotated(
  keys: Generators,
  data: Readonly<Record<string, string>>,
  random: Random,
  others: Others = {},
): Promise<Record<string, string | null>> {
  const next: Record<string, string | null> = {};
  for (const [name, generator] of Object.entries(keys)) {
    if (generator.make === 'fernet') {
      const numbers = Object.keys(data)
        .filter((key) => /^[0-9]+$/.test(key))
        .map(Number);
      const primary = Math.max(0, ...numbers) + 1;
      if (data['0'] !== undefined) next[String(primary)] = data['0'];
      next['0'] = base64(key(fernetBytes, random));
      const old = numbers.filter((number) => number > 0).sort((a, b) => a - b);
      for (const number of old.slice(0, Math.max(0, old.length + 2 - generator.keep))) next[String(number)] = null;
    } else next[name] = base64(await one(generator, next, random, others));
  }
  return next;
}

/** `made`: what was made before it, in the order of the keys. */
function one(
  generator: Exclude<Generator, { make: 'fernet' }>,
  made: Readonly<Record<string, string | null>>,
  random: Random,
  others: Others,
): string | Promise<string> {
  switch (generator.make) {
    case 'password':
      return password(generator.length, random);
    case 'key':
      return key(generator.bytes, random);
    case 'signing key':
      return signingKey(random, generator.type);
    case 'text':
      return generator.text;
    case 'copy':
      return textOf(others[generator.of.name]?.[generator.key]);
    case 'certificate': {
      const { of, request, by } = generator;
      const signer = by === undefined ? undefined : (others[by.name] ?? {});
      const authority = signer && { certificate: textOf(signer['tls.crt']), key: textOf(signer['tls.key']) };
      return issueCertificate(textOf(made[of]), request, random, authority);
    }
  }
}

/** Each character uniform over 62: bytes that would favour some are thrown away. */
function password(length: number, random: Random): string {
  let text = '';
  while (text.length < length) {
    for (const byte of random.bytes(length)) {
      if (byte < 248 && text.length < length) text += alphabet[byte % 62];
    }
  }
  return text;
}

/** Random bytes in URL-safe base64 with padding. */
function key(bytes: number, random: Random): string {
  return Buffer.from(random.bytes(bytes)).toString('base64').replaceAll('+', '-').replaceAll('/', '_');
}

function textOf(base64: string | null | undefined): string {
  return Buffer.from(base64 ?? '', 'base64').toString();
}

function base64(text: string): string {
  return Buffer.from(text).toString('base64');
}
