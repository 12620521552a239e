/** Set operations on PEM certificate bundles. The output is sorted, so equal sets produce identical text. */

import { listCertificates } from '../../../kube/pem.ts';

/** Returns the union of the bundles, without duplicates. */
export function mergePemBundles(...bundles: readonly (string | undefined)[]): string {
  return [...new Set(bundles.flatMap((bundle) => listCertificates(bundle)))].sort().join('');
}

/** Returns the certificates in `bundle` that are not in `others`. The length of their lines is irrelevant. */
export function subtractPemBundle(bundle: string, others: string | undefined): string {
  const joinLines = (certificate: string): string => certificate.replaceAll('\n', '');
  const excluded = new Set(listCertificates(others).map(joinLines));
  return mergePemBundles(...listCertificates(bundle).filter((certificate) => !excluded.has(joinLines(certificate))));
}
