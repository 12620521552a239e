import type { Scope } from '../../engine/scope.ts';
import { authorityPath, trustsApis } from '../data/encryption.ts';
import type { Secured } from '../spec.ts';
import { tlsPort } from '../../engine/reached.ts';

/** Where an API answers by TLS, and what those are told who call it. */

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

/** For every section by which a service calls an API: whom it trusts. */
export function trustOption<Spec>(scope: Scope<Spec>): { cafile?: string } {
  return trustsApis(scope) ? { cafile: authorityPath('apis') } : {};
}

/** The same for a script that calls one. */
export function trustVariable<Spec>(scope: Scope<Spec>): { REQUESTS_CA_BUNDLE?: string } {
  return trustsApis(scope) ? { REQUESTS_CA_BUNDLE: authorityPath('apis') } : {};
}
