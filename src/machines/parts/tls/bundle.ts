/** Sets of certificates, each set one text in PEM. The same certificates are always the same text. */

/** All that are in any of these. */
export function bundleOf(...bundles: readonly (string | undefined)[]): string {
  return [...new Set(bundles.flatMap(certificatesIn))].sort().join('');
}

/** Those of the first that the second lacks. */
export function without(bundle: string, others: string | undefined): string {
  return bundleOf(...certificatesIn(bundle).filter((one) => others?.includes(one) !== true));
}

function certificatesIn(bundle = ''): readonly string[] {
  return bundle.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----\n/g) ?? [];
}
