/** Renews the client certificates in a configuration Secret whose other files cannot be updated (ADR 17). */

import { parseCertificateIDs, shortKeyID } from '../../engine/certificates.ts';
import type { CertificateState, FileTemplates } from '../../engine/managed-resource.ts';
import { getControllerRef } from '../../engine/ownership.ts';
import { hasPassed, type RenderContext } from '../../engine/render-context.ts';
import { getFallbackTime } from '../../engine/renewal.ts';
import { rotateAction, secretDigest } from '../../resources/data/secret.ts';
import { getCachedSecret } from '../tls/candidate-certificate.ts';
import type { SecretTemplate, SecretValueRef } from '../../engine/secret-template.ts';

/** The argument of `getFallbackTime`. It is smaller than for a workload, so that one restart loads all certificates. */
const share = 1 / 20;

/** Returns the source of a file that is a copy of `tls.crt` or `tls.key`. */
export function findCopiedLeaf([ref, ...rest]: SecretTemplate): SecretValueRef | undefined {
  return typeof ref === 'object' && rest.length === 0 && ['tls.crt', 'tls.key'].includes(ref.key) ? ref : undefined;
}

/** Replaces an outdated copy of `tls.crt` and `tls.key`. A new issuer needs the other files too, so it is not copied. */
export function renewCertificateCopies(
  scope: RenderContext<unknown>,
  name: string,
  getFiles: () => FileTemplates,
): CertificateState {
  const live = getCachedSecret(scope, name);
  if (live?.certificateIDs === undefined || getControllerRef(live)?.uid !== scope.cr.metadata.uid) return {};
  const copies = Object.entries(getFiles()).flatMap(([file, text]) => {
    const ref = findCopiedLeaf(text);
    return ref === undefined ? [] : { file, ref };
  });
  const outdated = copies.flatMap(({ file, ref }) => {
    const [old] = parseCertificateIDs(live.certificateIDs?.[file]?.join(' ') ?? '').leaves;
    const source = old && secretDigest(scope, ref) !== undefined ? getCachedSecret(scope, ref.secret) : undefined;
    if (old === undefined || source?.certificates?.hasMatchingKey !== true) return [];
    const { authorityKeyID, notBefore = 0, notAfter = 0 } = source.certificates.chain[0] ?? {};
    if (shortKeyID(authorityKeyID) !== old.issuerID || notAfter <= old.notAfter) return [];
    const version = { name: ref.secret, resourceVersion: source.metadata.resourceVersion };
    return { version, dueAt: getFallbackTime(notBefore, old.notAfter, share) };
  });
  if (outdated.length === 0) return {};
  const requeueAt = Math.min(...outdated.map(({ dueAt }) => dueAt));
  if (!hasPassed(scope, requeueAt)) return { requeueAt };
  const keys = outdated.flatMap(({ version }) =>
    copies
      .filter(({ ref }) => ref.secret === version.name)
      .map(({ file, ref }) => [file, { generate: 'copy', privateKey: version, key: ref.key }] as const),
  );
  const why = 'copying a renewed certificate, and keeping the other files';
  return { action: rotateAction(scope, live, Object.fromEntries(keys), why) };
}
