/** The limits of input. They bound the time and the memory that reading takes. */

export const maxFileBytes: number = 16 * 1024 * 1024;

/** The YAML library holds the syntax tree of a whole document, with a few hundred bytes for each token. */
export const maxDocumentTokens = 1_000_000;

/** What aliases may add to a text, as a multiple of its length. kubectl has a similar limit. */
export const maxAliasGrowth = 100;

/** Far more than a manifest needs, and far less than the depth at which a recursive function exhausts the stack. */
export const maxDepth = 100;

export function isDeeperThan(levels: number, value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return levels <= 0 || Object.values(value).some((child) => isDeeperThan(levels - 1, child));
}
