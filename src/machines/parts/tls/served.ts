import { Certified, type CertificateView } from '../../engine/certificates.ts';
import { isBelieved } from '../../engine/ownership.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import type { Text } from '../../engine/text.ts';
import { bundleOf } from './bundle.ts';
import { endOf, lifetimeOf, secretOf, type End } from './signer.ts';
import type { Secured } from '../spec.ts';

/** The Secret with the certificate of an API for who calls it inside. That for users outside is called `-tls`. */
export function apiCertificateOf(scope: { readonly name: string }): string {
  return childName(scope, Certified.api);
}

interface Served {
  readonly certificate: CertificateView;
  /** In PEM. */
  readonly authority: string;
  readonly end: End | undefined;
}

/** What the Pods of an API are given to answer with; undefined while there is nothing that they could. */
export function servedBy(scope: Scope<Secured>): Served | undefined {
  const secret = scope.cr.spec.tls && secretOf(scope, apiCertificateOf(scope));
  if (secret?.certificates?.hasKey !== true || !isBelieved(scope, secret)) return undefined;
  const { chain, authorities } = secret.certificates;
  const [certificate] = chain;
  if (certificate === undefined || secret.unfit !== undefined) return undefined;
  return {
    certificate,
    authority: bundleOf(...authorities.map(({ pem }) => pem)),
    end: endOf(chain, lifetimeOf(scope)),
  };
}

/** Whom a service trusts when it calls an API: who has signed its own certificate, and whom it is told to. */
export function trustedText(scope: Scope<Secured>): Text {
  const { caBundle, nextCABundle } = scope.cr.spec.tls ?? {};
  const own = servedBy(scope)?.authority;
  // The file waits for that Secret.
  if (own === undefined) return [{ secret: apiCertificateOf(scope), key: 'ca.crt', as: 'pem' }];
  return [bundleOf(own, caBundle, nextCABundle)];
}
