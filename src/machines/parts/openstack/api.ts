import { z } from 'zod';
import type { ManagedResource, FileTemplates } from '../../engine/child.ts';
import type { PrinterColumn } from '../../engine/kind.ts';
import { managedResourceName, type RenderContext } from '../../engine/scope.ts';
import { configSourceDigest } from '../data/config.ts';
import { tlsPort } from '../../engine/reached.ts';
import type { TlsSpec } from '../spec.ts';
import { certificateStatusField, certificateStatus } from '../tls/api-certificate.ts';
import { shouldClientsUseTls, apiPortsForTlsMode } from '../tls/api-tls.ts';
import { podDisruptionBudget } from '../pods/budget.ts';
import { restrictedPodSpec, type ContainerMount, type PodScheduling } from '../pods/pod-spec.ts';
import { serviceResource } from '../pods/service.ts';
import { uwsgiContainerOptions, type HealthCheckPaths } from '../pods/uwsgi.ts';
import { deploymentResource } from '../pods/workload.ts';

/** What a service with an API says of it in its status. */
export const apiStatusFields = {
  apiEndpoint: z.string().max(255).optional().describe('URL of the API inside the cluster.'),
  publicEndpoint: z.string().max(300).optional().describe('URL of the API for clients outside the cluster.'),
  certificate: certificateStatusField,
};

/** What a service with an API says of who reaches it. */
export interface ApiEndpointSpec extends TlsSpec {
  readonly publicEndpoint?: string | undefined;
}

/** Its URLs and its certificate, for its status: `inside` is the URL for other services. */
export function buildApiStatus(scope: RenderContext<ApiEndpointSpec>, internalUrl: string) {
  const externalUrl = resolvePublicUrl(scope.cr.spec, internalUrl);
  return {
    apiEndpoint: internalUrl,
    ...(externalUrl === internalUrl ? {} : { publicEndpoint: externalUrl }),
    ...certificateStatus(scope),
  };
}

/** The URL for users, with the path of the one inside; that one where nothing leads in. */
export function resolvePublicUrl({ publicEndpoint }: ApiEndpointSpec, internalUrl: string): string {
  return publicEndpoint === undefined
    ? internalUrl
    : `${publicEndpoint}${new URL(internalUrl).pathname.replace(/\/$/, '')}`;
}

/** And shows of it under `-o wide`. */
export const apiEndpointColumn: PrinterColumn = { name: 'Endpoint', jsonPath: '.status.apiEndpoint', priority: 1 };

/** Of a resource with an API, this one or another. */
export interface ApiServiceRef extends TlsSpec {
  readonly name: string;
  readonly namespace: string;
}

/** `http://<cr>-<suffix>.<ns>.svc:<port>`: a Service of the resource, from inside the cluster; https where it is called by TLS. */
export function internalApiUrl(api: ApiServiceRef, suffix: string, port: number): string {
  const host = `${managedResourceName(api, suffix)}.${api.namespace}.svc`;
  return shouldClientsUseTls(api) ? `https://${host}:${tlsPort(port)}` : `http://${host}:${port}`;
}

/** The same of this resource. */
export function ownServiceUrl<Spec extends TlsSpec>(scope: RenderContext<Spec>, suffix: string, port: number): string {
  return internalApiUrl({ ...scope.cr.spec, name: scope.name, namespace: scope.namespace }, suffix, port);
}

/** The resource that this one uses so, as its API is called. */
export function dependencyApiRef<Spec>(scope: RenderContext<Spec>, dependencyName: string): ApiServiceRef {
  const { name, object } = scope.dependency(dependencyName);
  const { tls } = (object?.['spec'] ?? {}) as TlsSpec;
  return { name, namespace: scope.namespace, ...(tls === undefined ? {} : { tls }) };
}

export const neutronApiPort = 9696;

/** Where the Neutron of this name answers. */
export function neutronApiUrl(api: ApiServiceRef): string {
  return internalApiUrl(api, 'server', neutronApiPort);
}

interface WsgiApiOptions<Spec> {
  /** Of the container, and of the directory below /etc: `placement`. */
  readonly name: string;
  readonly image: (scope: RenderContext<Spec>) => string;
  /** Kolla's uid of the service. */
  readonly user: number;
  readonly port: number;
  /** All of the resource's configuration; `<name>.conf` and `uwsgi.ini` are what the API reads. */
  readonly files: (scope: RenderContext<Spec>) => FileTemplates;
  readonly mounts: (scope: RenderContext<Spec>) => readonly ContainerMount[];
  /** What it mounts besides its configuration. */
  readonly extraMounts?: (scope: RenderContext<Spec>) => readonly ContainerMount[];
  readonly healthPaths: HealthCheckPaths;
}

/** Service, budget and Deployment `-api` of a service whose whole API is one WSGI module under uwsgi. */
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
