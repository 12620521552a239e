import type { ParsedCertificate, PrivateKeyType, CertificateSubject } from '../../engine/certificates.ts';
import type { ManagedResource, SecretVersionRef } from '../../engine/managed-resource.ts';
import { isTrustedSecret } from '../../engine/ownership.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { generatedSecret } from '../../resources/data/secret.ts';
import { caLifetime, certificateRenewalTime, certificateValidityPeriod } from './lifetime.ts';
import { defaultCertificateSubject, getCachedSecret } from './candidate-certificate.ts';

/**
 * Declares a Secret with a self-signed CA (`tls.crt`, `tls.key`). No Pod mounts this Secret. The operator replaces the
 * CA before expiry, after damage, or on request. During the replacement, the leaf certificates' trust bundles also
 * contain the previous CA.
 */
export function selfSignedCASecret<Spec>(
  id: string,
  keyType: PrivateKeyType,
  isUnused: (spec: Spec, scope: RenderContext<Spec>) => boolean,
): ManagedResource<Spec> {
  return generatedSecret<Spec>({
    id,
    isUnused,
    rotate: { target: id },
    keys: (_, scope) => ({
      'tls.key': { generate: 'privateKey', type: keyType },
      'tls.crt': {
        generate: 'certificate',
        privateKey: 'tls.key',
        request: { usage: 'ca', subject: caSubject(scope, id), ...certificateValidityPeriod(scope.now, caLifetime) },
      },
    }),
    renewal: (scope) => {
      const ca = readSigningCA(scope, id);
      if (ca === undefined) return { reason: 'replacing the CA because its certificate or key is damaged' };
      const requeueAt = ca.renewAt;
      return scope.now < requeueAt ? { requeueAt } : { reason: 'replacing the CA because it is due for renewal' };
    },
  });
}

/**
 * Returns the subject of a new CA. Some TLS libraries find an issuer by name. The name therefore includes the current
 * time, which distinguishes the new CA from the old one.
 */
function caSubject<Spec>(scope: RenderContext<Spec>, id: string): CertificateSubject {
  return defaultCertificateSubject(scope, `${managedResourceName(scope, id)}@${Math.floor(scope.now / 1000)}`);
}

/** A valid operator-managed CA, and a reference to the Secret that holds its key. */
export interface SigningCA {
  readonly certificate: ParsedCertificate;
  readonly source: SecretVersionRef;
  /** When the CA is due for replacement, in milliseconds since the epoch. */
  readonly renewAt: number;
}

/** Returns the CA in the Secret `<name>-<id>`, or undefined if that Secret is missing, unowned or damaged. */
export function readSigningCA<Spec>(scope: RenderContext<Spec>, id: string): SigningCA | undefined {
  const secret = getCachedSecret(scope, managedResourceName(scope, id));
  const certificate = secret?.certificates?.chain[0];
  if (secret?.certificates?.hasMatchingKey !== true || certificate?.isCA !== true) return undefined;
  const { name, resourceVersion } = secret.metadata;
  if (secret.invalidKeys !== undefined || !isTrustedSecret(scope, secret)) return undefined;
  return {
    certificate,
    source: { name, resourceVersion },
    renewAt: certificateRenewalTime(scope.now, certificate, caLifetime),
  };
}
