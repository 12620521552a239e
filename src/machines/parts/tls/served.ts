import { CertificateSecretID, type ParsedCertificate } from '../../engine/certificates.ts';
import { isTrustedSecret } from '../../engine/ownership.ts';
import { managedResourceName, type RenderContext } from '../../engine/scope.ts';
import type { SecretTemplate } from '../../engine/text.ts';
import { mergePemBundles } from './bundle.ts';
import { chainExpiry, apiCertificateLifetime, getCachedSecret, type CertificateExpiry } from './signer.ts';
import type { TlsSpec } from '../spec.ts';

/** The Secret with the certificate of an API for who calls it inside. That for users outside is called `-tls`. */
export function apiCertificateSecretName(scope: { readonly name: string }): string {
  return managedResourceName(scope, CertificateSecretID.api);
}

interface ServedCertificate {
  readonly certificate: ParsedCertificate;
  /** In PEM. */
  readonly caBundle: string;
  readonly expiry: CertificateExpiry | undefined;
}

/** What the Pods of an API are given to answer with; undefined while there is nothing that they could. */
export function getServedCertificate(scope: RenderContext<TlsSpec>): ServedCertificate | undefined {
  const secret = scope.cr.spec.tls && getCachedSecret(scope, apiCertificateSecretName(scope));
  if (secret?.certificates?.hasMatchingKey !== true || !isTrustedSecret(scope, secret)) return undefined;
  const { chain, caCertificates } = secret.certificates;
  const [certificate] = chain;
  if (certificate === undefined || secret.invalidKeys !== undefined) return undefined;
  return {
    certificate,
    caBundle: mergePemBundles(...caCertificates.map(({ pem }) => pem)),
    expiry: chainExpiry(chain, apiCertificateLifetime(scope)),
  };
}

/** Whom a service trusts when it calls an API: who has signed its own certificate, and whom it is told to. */
export function apiTrustBundleTemplate(scope: RenderContext<TlsSpec>): SecretTemplate {
  const { caBundle, nextCABundle } = scope.cr.spec.tls ?? {};
  const ownCABundle = getServedCertificate(scope)?.caBundle;
  // The file waits for that Secret.
  if (ownCABundle === undefined) return [{ secret: apiCertificateSecretName(scope), key: 'ca.crt', encoding: 'pem' }];
  return [mergePemBundles(ownCABundle, caBundle, nextCABundle)];
}
