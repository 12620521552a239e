import { Builtin } from '../../../kube/object.ts';
import type { FileTemplates } from '../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import type { SecretValueRef, SecretTemplate } from '../../engine/secret-template.ts';
import { certificateWithDedicatedCA, type InternalCertificate } from './internal-certificate.ts';
import { apiTrustBundleTemplate } from './served-certificate.ts';
import { secretDigest } from '../../resources/data/secret.ts';
import type { ContainerMount } from '../../resources/pods/pod-spec.ts';
import type { TlsSpec } from './tls-spec.ts';
import { CertificateSecretID } from './certificate-secrets.ts';

/**
 * The name suffix of the certificate Secret of a MariaDB or RabbitMQ server. Connections to these servers always use
 * TLS, and clients trust only the server's dedicated CA.
 */

const id = CertificateSecretID.server;

/** Declares the CA and the certificate of a MariaDB or RabbitMQ server. */
export function defineServerCertificate<Spec>(
  isUnused: (spec: Spec) => boolean = () => false,
): InternalCertificate<Spec> {
  return certificateWithDedicatedCA<Spec>({
    id,
    isUnused,
    usage: 'server',
    dnsNames: ({ name, namespace }) => [`${name}.${namespace}.svc`],
  });
}

/** Mounts the server's certificate, key and CA bundle as a directory, in which a renewal appears without a restart. */
export function serverCertificateMount<Spec>(scope: RenderContext<Spec>, path: string): ContainerMount {
  return { path, secret: managedResourceName(scope, id) };
}

/** Returns the server's CA bundle as a file for its configuration Secret. */
export function serverCAFile<Spec>(scope: RenderContext<Spec>): FileTemplates {
  return { 'ca.crt': [{ secret: managedResourceName(scope, id), key: 'ca.crt', encoding: 'pem' }] };
}

/** A dependency that clients connect to over TLS. */
type ServerDependency = 'database' | 'messaging' | 'notifications';
/** A server whose CA a service trusts. `apis` stands for all OpenStack APIs, which share one CA. */
type TrustTarget = ServerDependency | 'apis';
const trustTargets: readonly TrustTarget[] = ['database', 'messaging', 'notifications', 'apis'];

/** Returns true for a service with `spec.tls`, which trusts the CA of the OpenStack APIs. */
export function hasApiTls<Spec>({ cr }: RenderContext<Spec>): boolean {
  return (cr.spec as TlsSpec).tls?.mode !== undefined;
}

function getTrustTargets<Spec>(scope: RenderContext<Spec>): readonly TrustTarget[] {
  return trustTargets.filter((target) => (target === 'apis' ? hasApiTls(scope) : hasServerCA(scope, target)));
}

/**
 * Returns true if the CA certificate of a MariaDB or RabbitMQ dependency is available. The CA is missing only until the
 * operator first generates it. Clients require TLS even then, so they never connect unencrypted.
 */
function hasServerCA<Spec>(scope: RenderContext<Spec>, dependency: ServerDependency): boolean {
  // A control plane also has `spec.notifications`, but only passes it on to the services.
  if (!scope.hasDependency(dependency))
    return externalCARef(scope, dependency) !== undefined && scope.hasDependency('database');
  const ref = { namespace: scope.namespace, name: managedResourceName(scope, 'config') };
  const digests = scope.lookup.get(Builtin.Secret, ref)?.digests;
  return (
    digests?.[caFileName(dependency)] !== undefined || secretDigest(scope, serverCARef(scope, dependency)) !== undefined
  );
}

/** Returns the CA of an external server that the spec names, such as in `spec.notifications.external`. */
export function externalCARef<Spec>(
  { cr }: RenderContext<Spec>,
  dependency: ServerDependency,
): SecretValueRef | undefined {
  const spec = cr.spec as Partial<Record<ServerDependency, { external?: { secretName: string; tls: boolean } }>>;
  const { external } = spec[dependency] ?? {};
  if (external?.tls !== true) return undefined;
  return { secret: external.secretName, key: 'ca.crt', providedBy: 'user', encoding: 'certificates' };
}

function serverCARef<Spec>(scope: RenderContext<Spec>, dependency: ServerDependency): SecretValueRef {
  const { kind, name } = scope.dependency(dependency);
  return { secret: managedResourceName({ name }, id), key: 'ca.crt', owner: `${kind}/${name}`, encoding: 'pem' };
}

/**
 * Returns the file name of a CA bundle in the `-config` Secret. `target` selects the database, the message queue or the
 * APIs.
 */
export const caFileName = (target: TrustTarget): string => `${target}.crt`;

/** Returns true if a configuration file is a CA bundle. Every workload of a service reads these files. */
export function isCAFileName(name: string): boolean {
  return trustTargets.some((target) => name === caFileName(target));
}

/** Returns the path at which client Pods mount the CA bundle for the database, the message queue or the APIs. */
export function caFilePath(target: TrustTarget): string {
  return `/etc/openstack/${caFileName(target)}`;
}

/**
 * Maps the mount path of each trusted CA bundle to its key in the `-config` Secret. If `targets` is given, only those
 * are included.
 */
export function caFilesByMountPath<Spec>(
  scope: RenderContext<Spec>,
  ...targets: readonly TrustTarget[]
): Readonly<Record<string, string>> {
  const selected = getTrustTargets(scope).filter((target) => targets.length === 0 || targets.includes(target));
  return Object.fromEntries(selected.map((target) => [caFilePath(target), caFileName(target)]));
}

/** Returns the CA bundles that a service trusts, as files for its `-config` Secret. */
export function trustedCAFiles<Spec>(scope: RenderContext<Spec>): FileTemplates {
  return Object.fromEntries(
    getTrustTargets(scope).map((target): [string, SecretTemplate] => {
      if (target === 'apis') return [caFileName(target), apiTrustBundleTemplate(scope as RenderContext<TlsSpec>)];
      return [caFileName(target), [externalCARef(scope, target) ?? serverCARef(scope, target)]];
    }),
  );
}
