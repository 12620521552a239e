import { Builtin } from '../../../kube/object.ts';
import { CertificateSecretID } from '../../engine/certificates.ts';
import type { ManagedResource, FileTemplates } from '../../engine/child.ts';
import { managedResourceName, type RenderContext, type CachedSecret } from '../../engine/scope.ts';
import type { SecretValueRef, SecretTemplate } from '../../engine/text.ts';
import type { TlsSpec } from '../spec.ts';
import { certificateWithDedicatedCA } from '../tls/internal-certificate.ts';
import { apiTrustBundleTemplate } from '../tls/served.ts';
import { secretDigest } from './secret.ts';

/** Connections to MariaDB and RabbitMQ always use TLS. Each server has a dedicated CA, which is the only one that its clients trust. */

const id = CertificateSecretID.server;

/** The Secrets with the server's CA and certificate. */
export function serverCertificateSecrets<Spec>(): readonly ManagedResource<Spec>[] {
  return certificateWithDedicatedCA<Spec>({
    id,
    usage: 'server',
    dnsNames: ({ name, namespace }) => [`${name}.${namespace}.svc`],
  });
}

/** The same files, as entries of the server's configuration Secret. */
export function serverCertificateFiles<Spec>(scope: RenderContext<Spec>): FileTemplates {
  const secret = managedResourceName(scope, id);
  return Object.fromEntries(['tls.crt', 'tls.key', 'ca.crt'].map((key) => [key, [{ secret, key, encoding: 'pem' }]]));
}

/** What a resource uses whose server may speak TLS. */
type ServerDependency = 'database' | 'messaging';
/** Whom it trusts: those, and the authority of all APIs, which has signed its own certificate, too. */
type TrustTarget = ServerDependency | 'apis';
const trustTargets: readonly TrustTarget[] = ['database', 'messaging', 'apis'];

export function hasApiTls<Spec>({ cr }: RenderContext<Spec>): boolean {
  return (cr.spec as TlsSpec).tls !== undefined;
}

function getTrustTargets<Spec>(scope: RenderContext<Spec>): readonly TrustTarget[] {
  return trustTargets.filter((target) => (target === 'apis' ? hasApiTls(scope) : hasServerCA(scope, target)));
}

/**
 * Whether the client configuration includes the CA of a server. The file is omitted only until the server has generated
 * its CA. The configuration requires TLS regardless, so a missing CA can never result in an unencrypted connection.
 */
function hasServerCA<Spec>(scope: RenderContext<Spec>, dependency: ServerDependency): boolean {
  if (!scope.hasDependency(dependency)) return false;
  const ref = { namespace: scope.namespace, name: managedResourceName(scope, 'config') };
  const { digests } = (scope.lookup.get(Builtin.Secret, ref) ?? {}) as Partial<CachedSecret>;
  return (
    digests?.[caFileName(dependency)] !== undefined || secretDigest(scope, serverCARef(scope, dependency)) !== undefined
  );
}

function serverCARef<Spec>(scope: RenderContext<Spec>, dependency: ServerDependency): SecretValueRef {
  const { kind, name } = scope.dependency(dependency);
  return { secret: managedResourceName({ name }, id), key: 'ca.crt', owner: `${kind}/${name}`, encoding: 'pem' };
}

/** The key of the Secret `-config` that has it. */
export const caFileName = (target: TrustTarget): string => `${target}.crt`;

/** Every program of a client reads it. */
export function isCAFileName(name: string): boolean {
  return trustTargets.some((target) => name === caFileName(target));
}

/** Where the authority of a server lies in the Pods of its clients. */
export function caFilePath(target: TrustTarget): string {
  return `/etc/openstack/${caFileName(target)}`;
}

/** Path → file of the Secret `-config`, of all that a client trusts, or of those. */
export function caFilesByMountPath<Spec>(
  scope: RenderContext<Spec>,
  ...targets: readonly TrustTarget[]
): Readonly<Record<string, string>> {
  const selected = getTrustTargets(scope).filter((target) => targets.length === 0 || targets.includes(target));
  return Object.fromEntries(selected.map((target) => [caFilePath(target), caFileName(target)]));
}

/** Files of the Secret `-config` of a client: whom it trusts. */
export function trustedCAFiles<Spec>(scope: RenderContext<Spec>): FileTemplates {
  return Object.fromEntries(
    getTrustTargets(scope).map((target): [string, SecretTemplate] => {
      if (target === 'apis') return [caFileName(target), apiTrustBundleTemplate(scope as RenderContext<TlsSpec>)];
      return [caFileName(target), [serverCARef(scope, target)]];
    }),
  );
}
