import { z } from 'zod';
import type { Child, Files } from '../../engine/child.ts';
import type { Column } from '../../engine/kind.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import { sourceOf } from '../data/config.ts';
import { tlsPort } from '../../engine/reached.ts';
import type { Secured } from '../spec.ts';
import { certificateField, certificateStatus } from '../tls/api-certificate.ts';
import { isCalledByTLS, portsOf } from '../tls/api-tls.ts';
import { budget } from '../pods/budget.ts';
import { directPod, type Mount, type Placement } from '../pods/pod-spec.ts';
import { service } from '../pods/service.ts';
import { uwsgiProgram, type Answers } from '../pods/uwsgi.ts';
import { deployment } from '../pods/workload.ts';

/** What a service with an API says of it in its status. */
export const apiStatus = {
  apiEndpoint: z.string().max(255).optional().describe('URL of the API inside the cluster.'),
  publicEndpoint: z.string().max(300).optional().describe('URL of the API for clients outside the cluster.'),
  certificate: certificateField,
};

/** What a service with an API says of who reaches it. */
export interface PublicSpec extends Secured {
  readonly publicEndpoint?: string | undefined;
}

/** Its URLs and its certificate, for its status: `inside` is the URL for other services. */
export function apiStatusOf(scope: Scope<PublicSpec>, inside: string) {
  const outside = publicUrl(scope.cr.spec, inside);
  return {
    apiEndpoint: inside,
    ...(outside === inside ? {} : { publicEndpoint: outside }),
    ...certificateStatus(scope),
  };
}

/** The URL for users, with the path of the one inside; that one where nothing leads in. */
export function publicUrl({ publicEndpoint }: PublicSpec, inside: string): string {
  return publicEndpoint === undefined ? inside : `${publicEndpoint}${new URL(inside).pathname.replace(/\/$/, '')}`;
}

/** And shows of it under `-o wide`. */
export const apiColumn: Column = { name: 'Endpoint', jsonPath: '.status.apiEndpoint', priority: 1 };

/** Of a resource with an API, this one or another. */
export interface ApiOf extends Secured {
  readonly name: string;
  readonly namespace: string;
}

/** `http://<cr>-<suffix>.<ns>.svc:<port>`: a Service of the resource, from inside the cluster; https where it is called by TLS. */
export function urlOf(of: ApiOf, suffix: string, port: number): string {
  const host = `${childName(of, suffix)}.${of.namespace}.svc`;
  return isCalledByTLS(of) ? `https://${host}:${tlsPort(port)}` : `http://${host}:${port}`;
}

/** The same of this resource. */
export function serviceUrl<Spec extends Secured>(scope: Scope<Spec>, suffix: string, port: number): string {
  return urlOf({ ...scope.cr.spec, name: scope.name, namespace: scope.namespace }, suffix, port);
}

/** The resource that this one uses so, as its API is called. */
export function apiOf<Spec>(scope: Scope<Spec>, use: string): ApiOf {
  const { name, object } = scope.peer(use);
  const { tls } = (object?.['spec'] ?? {}) as Secured;
  return { name, namespace: scope.namespace, ...(tls === undefined ? {} : { tls }) };
}

export const networkPort = 9696;

/** Where the Neutron of this name answers. */
export function networkUrl(of: ApiOf): string {
  return urlOf(of, 'server', networkPort);
}

interface WsgiApi<Spec> {
  /** Of the container, and of the directory below /etc: `placement`. */
  readonly name: string;
  readonly image: (scope: Scope<Spec>) => string;
  /** Kolla's uid of the service. */
  readonly user: number;
  readonly port: number;
  /** All of the resource's configuration; `<name>.conf` and `uwsgi.ini` are what the API reads. */
  readonly files: (scope: Scope<Spec>) => Files;
  readonly mounts: (scope: Scope<Spec>) => readonly Mount[];
  /** What it mounts besides its configuration. */
  readonly more?: (scope: Scope<Spec>) => readonly Mount[];
  readonly answers: Answers;
}

/** Service, budget and Deployment `-api` of a service whose whole API is one WSGI module under uwsgi. */
export function wsgiApi<Spec extends Placement & Secured & { readonly replicas: number }>(
  part: WsgiApi<Spec>,
): Child<Spec>[] {
  const { name, image, user, port, files, mounts, more, answers } = part;
  return [
    service<Spec>({ id: 'api-service', suffix: 'api', to: 'api', ports: ({ cr }) => portsOf(cr.spec, port) }),
    budget<Spec>({ of: 'api', replicas: (cr) => cr.replicas }),
    deployment<Spec>({
      id: 'api',
      drainsConnections: true,
      replicas: (cr) => cr.replicas,
      image,
      config: (scope) => sourceOf(scope, files, `${name}.conf`, 'uwsgi.ini'),
      pod: (scope) => {
        const server = uwsgiProgram(scope, { directory: `/etc/${name}`, port, answers });
        return directPod(scope, {
          name,
          image: image(scope),
          user,
          ...server,
          mounts: [...mounts(scope), ...server.mounts, ...(more?.(scope) ?? [])],
          placement: scope.cr.spec,
        });
      },
    }),
  ];
}
