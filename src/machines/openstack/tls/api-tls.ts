import type { RenderContext } from '../../engine/render-context.ts';
import { caFilePath, hasApiTls } from './server-tls.ts';
import { tlsPort } from '../../engine/ingress-rules.ts';
import type { TlsSpec } from './tls-spec.ts';

/** The ports of an API in each TLS mode, and the CA settings of its clients. */

/** Returns the named ports on which the API listens: `api` for HTTP and `api-tls` for HTTPS. */
export function apiPortsForTlsMode(spec: TlsSpec, port: number): Readonly<Record<string, number>> {
  return {
    ...(isPlainHttpServed(spec) ? { api: port } : {}),
    ...(spec.tls === undefined ? {} : { 'api-tls': tlsPort(port) }),
  };
}

/**
 * Returns true if other services connect to the API over TLS, which is the case in the `Preferred` and `Required`
 * modes.
 */
export function shouldClientsUseTls({ tls: tlsSpec }: TlsSpec): boolean {
  return tlsSpec?.mode === 'Preferred' || tlsSpec?.mode === 'Required';
}

/** Returns true if the Keystone catalog lists the HTTPS endpoint of the API. */
export function isTlsAdvertised({ tls: tlsSpec }: TlsSpec): boolean {
  return tlsSpec !== undefined && tlsSpec.mode !== 'Optional';
}

/**
 * Returns the URL scheme that the service uses to call other APIs, or an empty string if TLS is disabled. When the
 * value changes, cached copies of the Keystone catalog must be discarded, because their URLs are about to stop working.
 * Processes, cached tokens and Horizon sessions hold such copies.
 */
export function catalogCacheKey(spec: TlsSpec): '' | 'http' | 'https' {
  if (spec.tls === undefined) return '';
  return shouldClientsUseTls(spec) ? 'https' : 'http';
}

/** Returns true if the API listens on its plain HTTP port. */
export function isPlainHttpServed({ tls: tlsSpec }: TlsSpec): boolean {
  return tlsSpec?.mode !== 'Required';
}

/** The directory in which API Pods mount their certificate and key. */
export const apiCertificateDirectory = '/etc/openstack/tls';

/**
 * Returns the `cafile` option, which a service needs in every API client section of its configuration. The result is
 * empty if TLS is disabled.
 */
export function apiCAFileOption<Spec>(scope: RenderContext<Spec>): { cafile?: string } {
  return hasApiTls(scope) ? { cafile: caFilePath('apis') } : {};
}

/**
 * Returns the environment variable that makes a Python script trust the CA of the APIs. It is empty if TLS is disabled.
 */
export function apiCABundleEnv<Spec>(scope: RenderContext<Spec>): { REQUESTS_CA_BUNDLE?: string } {
  return hasApiTls(scope) ? { REQUESTS_CA_BUNDLE: caFilePath('apis') } : {};
}
