import * as z from 'zod';
import { tlsPort } from '../../engine/ingress-rules.ts';
import type { PrinterColumn } from '../../engine/kind.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext, type ResolvedDependency } from '../../engine/render-context.ts';
import { serviceResource } from '../../resources/network/service.ts';
import { certificateStatus, certificateStatusField } from '../tls/api-certificate.ts';
import { apiPortsForTlsMode, isTlsAdvertised, shouldClientsUseTls } from '../tls/api-tls.ts';
import type { TlsSpec } from '../tls/tls-spec.ts';

/** The status fields that every service with an API has. */
export const apiStatusFields = {
  apiEndpoint: z.string().max(255).optional().describe('URL of the API inside the cluster.'),
  publicEndpoint: z.string().max(300).optional().describe('URL of the API for clients outside the cluster.'),
  certificate: certificateStatusField,
};

/** The spec fields that determine how clients reach an API. */
export interface ApiEndpointSpec extends TlsSpec {
  readonly publicEndpoint?: string | undefined;
}

/** Returns the status fields for an API's URLs and certificate. `internalUrl` is the URL that other services use. */
export function buildApiStatus(scope: RenderContext<ApiEndpointSpec>, internalUrl: string) {
  const externalUrl = resolvePublicUrl(scope.cr.spec, internalUrl);
  return {
    apiEndpoint: internalUrl,
    ...(externalUrl === internalUrl ? {} : { publicEndpoint: externalUrl }),
    ...certificateStatus(scope),
  };
}

/**
 * Returns the URL for external clients: `publicEndpoint` followed by the path of `internalUrl`. Returns `internalUrl`
 * if the API is not exposed.
 */
export function resolvePublicUrl({ publicEndpoint }: ApiEndpointSpec, internalUrl: string): string {
  return publicEndpoint === undefined
    ? internalUrl
    : `${publicEndpoint}${new URL(internalUrl).pathname.replace(/\/$/, '')}`;
}

/** The printer column that shows the internal API URL in `kubectl get -o wide`. */
export const apiEndpointColumn: PrinterColumn = { name: 'Endpoint', jsonPath: '.status.apiEndpoint', priority: 1 };

/** Identifies a custom resource that serves an API, together with its TLS settings. */
export interface ApiServiceRef extends TlsSpec {
  readonly name: string;
  readonly namespace: string;
}

/**
 * Returns the cluster-internal URL of a resource's Service: `http://<cr>-<suffix>.<ns>.svc:<port>`. If clients must use
 * TLS, the URL has the scheme https and the TLS port.
 */
export function internalApiUrl(api: ApiServiceRef, suffix: string, port: number): string {
  return serviceUrl(api, suffix, port, shouldClientsUseTls(api));
}

/** Returns the cluster-internal URL that the Keystone catalog lists for the resource being reconciled. */
export function advertisedUrl<Spec extends TlsSpec>(scope: RenderContext<Spec>, suffix: string, port: number): string {
  return serviceUrl(scope, suffix, port, isTlsAdvertised(scope.cr.spec));
}

function serviceUrl(api: Omit<ApiServiceRef, 'tls'>, suffix: string, port: number, usesTls: boolean): string {
  const host = `${managedResourceName(api, suffix)}.${api.namespace}.svc`;
  return usesTls ? `https://${host}:${tlsPort(port)}` : `http://${host}:${port}`;
}

/** Returns the cluster-internal URL of a Service that belongs to the resource being reconciled. */
export function ownServiceUrl<Spec extends TlsSpec>(scope: RenderContext<Spec>, suffix: string, port: number): string {
  return internalApiUrl({ ...scope.cr.spec, name: scope.name, namespace: scope.namespace }, suffix, port);
}

/** Returns the name, namespace and TLS settings of a dependency that serves an API. */
export function dependencyApiRef<Spec>(scope: RenderContext<Spec>, dependencyName: string): ApiServiceRef {
  const { name, object }: ResolvedDependency<TlsSpec> = scope.dependency(dependencyName);
  const tls = object?.spec?.tls;
  return { name, namespace: scope.namespace, ...(tls === undefined ? {} : { tls }) };
}

/**
 * Declares the Service of an API workload. It exposes the HTTP port, the HTTPS port or both, depending on the TLS mode.
 */
export function apiService<Spec extends TlsSpec>(workloadId: string, port: number): ManagedResource<Spec> {
  return serviceResource<Spec>({
    id: `${workloadId}-service`,
    suffix: workloadId,
    workloadId,
    ports: ({ cr }) => apiPortsForTlsMode(cr.spec, port),
  });
}
