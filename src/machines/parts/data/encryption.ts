import { Builtin } from '../../../kube/object.ts';
import { Certified } from '../../engine/certificates.ts';
import type { Child, Files } from '../../engine/child.ts';
import { childName, type Scope, type SecretView } from '../../engine/scope.ts';
import type { SecretRef, Text } from '../../engine/text.ts';
import type { Secured } from '../spec.ts';
import { internalCertificate } from '../tls/internal-certificate.ts';
import { trustedText } from '../tls/served.ts';
import { secretDigest } from './secret.ts';

/** Connections to MariaDB and RabbitMQ always use TLS. Each server has a dedicated CA, which is the only one that its clients trust. */

const id = Certified.server;

/** The Secrets with the server's CA and certificate. */
export function serverCertificate<Spec>(): readonly Child<Spec>[] {
  return internalCertificate<Spec>({
    id,
    usage: 'server',
    dnsNames: ({ name, namespace }) => [`${name}.${namespace}.svc`],
  });
}

/** The same files, as entries of the server's configuration Secret. */
export function certificateFiles<Spec>(scope: Scope<Spec>): Files {
  const secret = childName(scope, id);
  return Object.fromEntries(['tls.crt', 'tls.key', 'ca.crt'].map((key) => [key, [{ secret, key, as: 'pem' }]]));
}

/** What a resource uses whose server may speak TLS. */
type Use = 'database' | 'messaging';
/** Whom it trusts: those, and the authority of all APIs, which has signed its own certificate, too. */
type Trusted = Use | 'apis';
const all: readonly Trusted[] = ['database', 'messaging', 'apis'];

export function trustsApis<Spec>({ cr }: Scope<Spec>): boolean {
  return (cr.spec as Secured).tls !== undefined;
}

function trustedBy<Spec>(scope: Scope<Spec>): readonly Trusted[] {
  return all.filter((one) => (one === 'apis' ? trustsApis(scope) : hasServerCA(scope, one)));
}

/**
 * Whether the client configuration includes the CA of a server. The file is omitted only until the server has generated
 * its CA. The configuration requires TLS regardless, so a missing CA can never result in an unencrypted connection.
 */
function hasServerCA<Spec>(scope: Scope<Spec>, use: Use): boolean {
  if (!scope.uses(use)) return false;
  const ref = { namespace: scope.namespace, name: childName(scope, 'config') };
  const { digests } = (scope.lookup.get(Builtin.Secret, ref) ?? {}) as Partial<SecretView>;
  return digests?.[authorityFile(use)] !== undefined || secretDigest(scope, serverCA(scope, use)) !== undefined;
}

function serverCA<Spec>(scope: Scope<Spec>, use: Use): SecretRef {
  const { kind, name } = scope.peer(use);
  return { secret: childName({ name }, id), key: 'ca.crt', of: `${kind}/${name}`, as: 'pem' };
}

/** The key of the Secret `-config` that has it. */
export const authorityFile = (of: Trusted): string => `${of}.crt`;

/** Every program of a client reads it. */
export function isAuthorityFile(name: string): boolean {
  return all.some((one) => name === authorityFile(one));
}

/** Where the authority of a server lies in the Pods of its clients. */
export function authorityPath(of: Trusted): string {
  return `/etc/openstack/${authorityFile(of)}`;
}

/** Path → file of the Secret `-config`, of all that a client trusts, or of those. */
export function authorityPaths<Spec>(scope: Scope<Spec>, ...of: readonly Trusted[]): Readonly<Record<string, string>> {
  const some = trustedBy(scope).filter((one) => of.length === 0 || of.includes(one));
  return Object.fromEntries(some.map((one) => [authorityPath(one), authorityFile(one)]));
}

/** Files of the Secret `-config` of a client: whom it trusts. */
export function authorityFiles<Spec>(scope: Scope<Spec>): Files {
  return Object.fromEntries(
    trustedBy(scope).map((one): [string, Text] => {
      if (one === 'apis') return [authorityFile(one), trustedText(scope as Scope<Secured>)];
      return [authorityFile(one), [serverCA(scope, one)]];
    }),
  );
}
