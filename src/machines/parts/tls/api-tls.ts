import { Builtin } from '../../../kube/object.ts';
import type { Child, Finding } from '../../engine/child.ts';
import { childName, type Scope, type SecretView } from '../../engine/scope.ts';
import { apiCertificateId, authorityPath, trustsApis } from '../data/encryption.ts';
import { generated, given } from '../data/secret.ts';
import { optional } from '../optional.ts';
import type { Secured } from '../spec.ts';
import { tlsPort } from '../../engine/reached.ts';

/** TLS of the APIs, by certificates of one authority, which all services of a cloud trust. */

/** Under which ports the API answers. */
export function portsOf(secured: Secured, port: number): Readonly<Record<string, number>> {
  return {
    ...(answersPlain(secured) ? { api: port } : {}),
    ...(secured.tls === undefined ? {} : { 'api-tls': tlsPort(port) }),
  };
}

/** Whether others call it by TLS. */
export function isCalledByTLS({ tls: asked }: Secured): boolean {
  return asked !== undefined && asked.mode !== 'Optional';
}

export function answersPlain({ tls: asked }: Secured): boolean {
  return asked?.mode !== 'Required';
}

/** Where a server has its certificate. */
export const tlsDirectory = '/etc/openstack/tls';

/** The authority that the spec names, and the certificate by it; `names`: of the Services that lead to the API. */
export function apiCertificate<Spec extends Secured>(...suffixes: readonly string[]): readonly Child<Spec>[] {
  const certificate = generated<Spec>({
    id: apiCertificateId,
    keys: ({ tls: asked }, { name, namespace }) => {
      const by = asked?.caSecretName ?? '';
      const names = suffixes.map((suffix) => `${childName({ name }, suffix)}.${namespace}.svc`);
      return {
        'tls.key': { make: 'signing key' },
        'tls.crt': { make: 'certificate', of: 'tls.key', as: 'member', names, by },
        'ca.crt': { make: 'copy', of: by, key: 'tls.crt' },
      };
    },
    isStale: (scope, live) => {
      const authority = authorityOf(scope)?.digests['tls.crt'];
      return authority !== undefined && live.digests['ca.crt'] !== authority;
    },
  });
  return [
    given<Spec>({
      id: 'authority',
      name: ({ tls: asked }) => asked?.caSecretName,
      key: 'tls.key',
      field: 'tls.caSecretName',
    }),
    optional(
      { ...certificate, look: (scope) => withoutAuthority(scope, certificate) ?? certificate.look(scope) },
      ({ cr }) => (cr.spec.tls === undefined ? { reason: 'NotNeeded', message: 'tls is not asked for' } : undefined),
    ),
  ];
}

/** What was signed goes on without. */
function withoutAuthority<Spec extends Secured>(
  scope: Scope<Spec>,
  { type, nameIn }: Child<Spec>,
): Finding | undefined {
  const name = nameIn(scope);
  const isThere = scope.lookup.get(type, { namespace: scope.namespace, name }) !== undefined;
  if (isThere || authorityOf(scope)?.digests['tls.crt'] !== undefined) return undefined;
  const by = { kind: type.kind, name: scope.cr.spec.tls?.caSecretName ?? '' };
  const message = `Secret/${name} waits for the authority that signs it: Secret/${by.name} has no key 'tls.crt'`;
  return { is: 'blocked', settled: false, reason: 'SecretNotReady', message, by };
}

function authorityOf<Spec extends Secured>(scope: Scope<Spec>): SecretView | undefined {
  const name = scope.cr.spec.tls?.caSecretName ?? '';
  return scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name }) as SecretView | undefined;
}

/** For every section by which a service calls an API: whom it trusts. */
export function trustOption<Spec>(scope: Scope<Spec>): { cafile?: string } {
  return trustsApis(scope) ? { cafile: authorityPath('apis') } : {};
}

/** The same for a script that calls one. */
export function trustVariable<Spec>(scope: Scope<Spec>): { REQUESTS_CA_BUNDLE?: string } {
  return trustsApis(scope) ? { REQUESTS_CA_BUNDLE: authorityPath('apis') } : {};
}
