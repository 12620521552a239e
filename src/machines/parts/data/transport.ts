import { CertificateSecretID } from '../../engine/certificates.ts';
import type { ManagedResource } from '../../engine/child.ts';
import { managedResourceName } from '../../engine/scope.ts';
import { certificateWithDedicatedCA } from '../tls/internal-certificate.ts';

/** The CA and the shared certificate with which the members of a cluster authenticate each other (mutual TLS). */
export function clusterMutualTlsSecrets<Spec>(isClustered: (spec: Spec) => boolean): readonly ManagedResource<Spec>[] {
  return certificateWithDedicatedCA<Spec>({
    id: CertificateSecretID.transport,
    usage: 'peer',
    isUnused: (spec) => !isClustered(spec),
  });
}

/** The name of the Secret with that certificate. */
export function transportSecretName(scope: { readonly name: string }): string {
  return managedResourceName(scope, CertificateSecretID.transport);
}
