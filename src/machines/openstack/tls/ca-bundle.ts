/** Set operations on PEM certificate bundles. The output is sorted, so equal sets produce identical text. */

/** Returns the union of the bundles, without duplicates. */
export function mergePemBundles(...bundles: readonly (string | undefined)[]): string {
  return [...new Set(bundles.flatMap(splitPemBundle))].sort().join('');
}

/** Returns the certificates in `bundle` that are not in `others`. */
export function subtractPemBundle(bundle: string, others: string | undefined): string {
  return mergePemBundles(...splitPemBundle(bundle).filter((certificate) => others?.includes(certificate) !== true));
}

function splitPemBundle(bundle = ''): readonly string[] {
  return bundle.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----\n/g) ?? [];
}
