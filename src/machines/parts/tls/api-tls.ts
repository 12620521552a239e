import type { RenderContext } from '../../engine/scope.ts';
import { caFilePath, hasApiTls } from '../data/encryption.ts';
import type { TlsSpec } from '../spec.ts';
import { tlsPort } from '../../engine/reached.ts';

/** Where an API answers by TLS, and what those are told who call it. */

/** Under which ports the API answers. */
export function apiPortsForTlsMode(spec: TlsSpec, port: number): Readonly<Record<string, number>> {
  return {
    ...(isPlainHttpServed(spec) ? { api: port } : {}),
    ...(spec.tls === undefined ? {} : { 'api-tls': tlsPort(port) }),
  };
}

/** Whether others call it by TLS. */
export function shouldClientsUseTls({ tls: tlsSpec }: TlsSpec): boolean {
  return tlsSpec !== undefined && tlsSpec.mode !== 'Optional';
}

export function isPlainHttpServed({ tls: tlsSpec }: TlsSpec): boolean {
  return tlsSpec?.mode !== 'Required';
}

/** Where a server has its certificate. */
export const apiCertificateDirectory = '/etc/openstack/tls';

/** For every section by which a service calls an API: whom it trusts. */
export function apiCAFileOption<Spec>(scope: RenderContext<Spec>): { cafile?: string } {
  return hasApiTls(scope) ? { cafile: caFilePath('apis') } : {};
}

/** The same for a script that calls one. */
export function apiCABundleEnv<Spec>(scope: RenderContext<Spec>): { REQUESTS_CA_BUNDLE?: string } {
  return hasApiTls(scope) ? { REQUESTS_CA_BUNDLE: caFilePath('apis') } : {};
}
