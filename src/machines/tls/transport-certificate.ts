import { CertificateSecretID } from '../engine/certificates.ts';
import type { ManagedResource } from '../engine/managed-resource.ts';
import { managedResourceName } from '../engine/render-context.ts';
import { certificateWithDedicatedCA } from './internal-certificate.ts';

/**
 * Declares a CA and one shared certificate for a cluster. The cluster's Pods use them to authenticate each other
 * (mutual TLS).
 */
export function clusterMutualTlsSecrets<Spec>(isClustered: (spec: Spec) => boolean): readonly ManagedResource<Spec>[] {
  return certificateWithDedicatedCA<Spec>({
    id: CertificateSecretID.transport,
    usage: 'peer',
    isUnused: (spec) => !isClustered(spec),
  });
}

/** Returns the name of the Secret with the certificate that the cluster members share. */
export function transportSecretName(scope: { readonly name: string }): string {
  return managedResourceName(scope, CertificateSecretID.transport);
}
