import { z } from 'zod';
import type { ManagedResource, FileTemplates } from '../engine/managed-resource.ts';
import type { PrinterColumn } from '../engine/kind.ts';
import { managedResourceName, type RenderContext, type ResolvedDependency } from '../engine/render-context.ts';
import { configSourceDigest } from './config-secret.ts';
import { tlsPort } from '../engine/ingress-rules.ts';
import type { TlsSpec } from './spec-fields.ts';
import { certificateStatusField, certificateStatus } from '../tls/api-certificate.ts';
import { shouldClientsUseTls, apiPortsForTlsMode } from '../tls/api-tls.ts';
import { podDisruptionBudget } from '../resources/pdb.ts';
import { restrictedPodSpec, type ContainerMount, type PodScheduling } from '../resources/pod-spec.ts';
import { serviceResource } from '../resources/service.ts';
import { uwsgiContainerOptions, type HealthCheckPaths } from './uwsgi.ts';
import { deploymentResource } from '../resources/workload.ts';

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
  const host = `${managedResourceName(api, suffix)}.${api.namespace}.svc`;
  return shouldClientsUseTls(api) ? `https://${host}:${tlsPort(port)}` : `http://${host}:${port}`;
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

export const neutronApiPort = 9696;

/** Returns the cluster-internal URL of the given Neutron's API. */
export function neutronApiUrl(api: ApiServiceRef): string {
  return internalApiUrl(api, 'server', neutronApiPort);
}

interface WsgiApiOptions<Spec> {
  /** The name of the container and of the configuration directory under `/etc`, such as `placement`. */
  readonly name: string;
  readonly image: (scope: RenderContext<Spec>) => string;
  /** The UID of the service user in the Kolla image. */
  readonly user: number;
  readonly port: number;
  /** Returns all configuration files of the resource. The API reads only `<name>.conf` and `uwsgi.ini`. */
  readonly files: (scope: RenderContext<Spec>) => FileTemplates;
  readonly mounts: (scope: RenderContext<Spec>) => readonly ContainerMount[];
  /** Returns the mounts that the API needs in addition to its configuration. */
  readonly extraMounts?: (scope: RenderContext<Spec>) => readonly ContainerMount[];
  readonly healthPaths: HealthCheckPaths;
}

/**
 * Returns the Service, PodDisruptionBudget and Deployment (`-api`) for an API that is one WSGI module served by uWSGI.
 */
export function wsgiApiResources<Spec extends PodScheduling & TlsSpec & { readonly replicas: number }>(
  options: WsgiApiOptions<Spec>,
): ManagedResource<Spec>[] {
  const { name, image, user, port, files, mounts, extraMounts, healthPaths } = options;
  return [
    serviceResource<Spec>({
      id: 'api-service',
      suffix: 'api',
      workloadId: 'api',
      ports: ({ cr }) => apiPortsForTlsMode(cr.spec, port),
    }),
    podDisruptionBudget<Spec>({ workloadId: 'api', replicas: (cr) => cr.replicas }),
    deploymentResource<Spec>({
      id: 'api',
      drainsConnections: true,
      replicas: (cr) => cr.replicas,
      image,
      config: (scope) => configSourceDigest(scope, files, `${name}.conf`, 'uwsgi.ini'),
      pod: (scope) => {
        const server = uwsgiContainerOptions(scope, { directory: `/etc/${name}`, port, healthPaths });
        return restrictedPodSpec(scope, {
          name,
          image: image(scope),
          user,
          ...server,
          mounts: [...mounts(scope), ...server.mounts, ...(extraMounts?.(scope) ?? [])],
          scheduling: scope.cr.spec,
        });
      },
    }),
  ];
}
