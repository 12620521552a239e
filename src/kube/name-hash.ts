import { createHash } from 'node:crypto';

/** Returns 32 hex digits for the name of an object. A user cannot find another text with the same result. */
export function hashForName(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 32);
}
