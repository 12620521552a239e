import { Certified } from '../../engine/certificates.ts';
import type { Child } from '../../engine/child.ts';
import { childName } from '../../engine/scope.ts';
import { internalCertificate } from '../tls/internal-certificate.ts';

/** The CA and the shared certificate with which the members of a cluster authenticate each other (mutual TLS). */
export function transportSecrets<Spec>(isCluster: (spec: Spec) => boolean): readonly Child<Spec>[] {
  return internalCertificate<Spec>({ id: Certified.transport, usage: 'peer', unless: (spec) => !isCluster(spec) });
}

/** The name of the Secret with that certificate. */
export function transportOf(scope: { readonly name: string }): string {
  return childName(scope, Certified.transport);
}
