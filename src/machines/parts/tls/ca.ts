import type { CertificateView, KeyType, Subject } from '../../engine/certificates.ts';
import type { Child, Source } from '../../engine/child.ts';
import { isBelieved } from '../../engine/ownership.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import { generated } from '../data/secret.ts';
import { caLifetime, renewalTime, validityOf } from './lifetime.ts';
import { builtInSubject, secretOf } from './signer.ts';

/**
 * A Secret with a self-signed CA (`tls.crt`, `tls.key`). No Pod mounts it. The CA is replaced before it expires, when it
 * is damaged, and on request. The Secrets of its leaf certificates keep the previous CA certificate during the rollover.
 */
export function certificateAuthority<Spec>(id: string, keyType: KeyType, unless: (spec: Spec) => boolean): Child<Spec> {
  return generated<Spec>({
    id,
    unless,
    rotate: { as: id },
    keys: (_, scope) => ({
      'tls.key': { make: 'signing key', type: keyType },
      'tls.crt': {
        make: 'certificate',
        of: 'tls.key',
        request: { usage: 'ca', subject: caSubject(scope, id), ...validityOf(scope.now, caLifetime) },
      },
    }),
    renewal: (scope) => {
      const ca = readCA(scope, id);
      if (ca === undefined) return { why: 'replacing the CA because its certificate or key is damaged' };
      const wakeAt = ca.renewAt;
      return scope.now < wakeAt ? { wakeAt } : { why: 'replacing the CA because it is due for renewal' };
    },
  });
}

/** The time in the name distinguishes the two CAs of a rollover for TLS libraries that look up an issuer by name. */
function caSubject<Spec>(scope: Scope<Spec>, id: string): Subject {
  return builtInSubject(scope, `${childName(scope, id)}@${Math.floor(scope.now / 1000)}`);
}

export interface CA {
  readonly certificate: CertificateView;
  readonly source: Source;
  /** Milliseconds since the epoch. */
  readonly renewAt: number;
}

/** Returns the CA in the Secret `<name>-<id>`, or undefined if that Secret is missing, unowned or damaged. */
export function readCA<Spec>(scope: Scope<Spec>, id: string): CA | undefined {
  const secret = secretOf(scope, childName(scope, id));
  const certificate = secret?.certificates?.chain[0];
  if (secret?.certificates?.hasKey !== true || certificate?.isAuthority !== true) return undefined;
  const { name, resourceVersion } = secret.metadata;
  if (secret.unfit !== undefined || !isBelieved(scope, secret)) return undefined;
  return { certificate, source: { name, resourceVersion }, renewAt: renewalTime(scope.now, certificate, caLifetime) };
}
