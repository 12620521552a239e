import type { CertificateExpiry, ParsedCertificate } from '../../engine/certificates.ts';
import { isTrustedSecret } from '../../engine/ownership.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import type { SecretTemplate } from '../../engine/secret-template.ts';
import { mergePemBundles } from './ca-bundle.ts';
import { chainExpiry, apiCertificateLifetime, getCachedSecret } from './candidate-certificate.ts';
import type { TlsSpec } from './tls-spec.ts';
import { CertificateSecretID } from './certificate-secrets.ts';

/**
 * Returns the name of the Secret with an API's in-cluster certificate. The Secret for its public endpoint has the
 * suffix `-tls`.
 */
export function apiCertificateSecretName(scope: { readonly name: string }): string {
  return managedResourceName(scope, CertificateSecretID.api);
}

interface ServedCertificate {
  readonly certificate: ParsedCertificate;
  /** The PEM-encoded CA certificates that clients must trust. */
  readonly caBundle: string;
  readonly expiry: CertificateExpiry | undefined;
}

/**
 * Returns the certificate that an API's Pods mount. Returns undefined if TLS is disabled, or if the Secret is missing,
 * unowned or damaged.
 */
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

/**
 * Returns the CA bundle that a service uses to call the APIs: the CA of its own certificate, and the CAs in `spec.tls`.
 */
export function apiTrustBundleTemplate(scope: RenderContext<TlsSpec>): SecretTemplate {
  const { caBundle, nextCABundle } = scope.cr.spec.tls ?? {};
  const ownCABundle = getServedCertificate(scope)?.caBundle;
  // If the API has no certificate yet, return a reference to the certificate's Secret. Configuration rendering then
  // waits until that Secret is valid.
  if (ownCABundle === undefined) return [{ secret: apiCertificateSecretName(scope), key: 'ca.crt', encoding: 'pem' }];
  return [mergePemBundles(ownCABundle, caBundle, nextCABundle)];
}
