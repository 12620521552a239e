/** Sets of certificates, each set one text in PEM. The same certificates are always the same text. */

/** All that are in any of these. */
export function mergePemBundles(...bundles: readonly (string | undefined)[]): string {
  return [...new Set(bundles.flatMap(splitPemBundle))].sort().join('');
}

/** Those of the first that the second lacks. */
export function subtractPemBundle(bundle: string, others: string | undefined): string {
  return mergePemBundles(...splitPemBundle(bundle).filter((certificate) => others?.includes(certificate) !== true));
}

function splitPemBundle(bundle = ''): readonly string[] {
  return bundle.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----\n/g) ?? [];
}
