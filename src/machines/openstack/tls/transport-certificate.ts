import { managedResourceName } from '../../engine/render-context.ts';
import { certificateWithDedicatedCA, type InternalCertificate } from './internal-certificate.ts';
import { CertificateSecretID } from './certificate-secrets.ts';

/**
 * Declares a CA and one shared certificate for a cluster. The cluster's Pods use them to authenticate each other
 * (mutual TLS).
 */
export function clusterCertificate<Spec>(isClustered: (spec: Spec) => boolean): InternalCertificate<Spec> {
  return certificateWithDedicatedCA<Spec>({
    id: CertificateSecretID.transport,
    usage: 'peer',
    qualifier: 'Cluster',
    isUnused: (spec) => !isClustered(spec),
  });
}

/** Returns the name of the Secret with the certificate that the cluster members share. */
export function transportSecretName(scope: { readonly name: string }): string {
  return managedResourceName(scope, CertificateSecretID.transport);
}
