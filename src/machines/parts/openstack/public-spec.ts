import { z } from 'zod';
import type { Kind } from '../../engine/kind.ts';
import { annotations, objectName, refusedUnless, text } from '../spec.ts';
import { vncPort } from './consoles.ts';

/** `endpoints.public`: how users reach the APIs from outside of the cluster. */

const host = text(
  190,
  /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/,
  'write a name of the DNS: a-z, 0-9, - and ., such as cloud.example.org',
);
const hosts = z.array(host).min(1).max(4);

const gateway = z.strictObject({
  name: objectName('a Gateway').describe('Its name.'),
  namespace: objectName('a namespace').optional().describe('Its namespace. Default: that of the cloud.'),
  sectionName: objectName('a listener', 253).optional().describe('One of its listeners. Default: all that fit.'),
  backendTLS: z
    .boolean()
    .optional()
    .describe('With tls.enabled: false for one that knows no BackendTLSPolicy. Default: true.'),
});

/** Annotations for which the ingress-shim of cert-manager creates a Certificate from the hosts of one Ingress. */
const issuerAnnotations = ['cert-manager.io/cluster-issuer', 'cert-manager.io/issuer', 'kubernetes.io/tls-acme'];

const ingress = z
  .strictObject({
    className: objectName('an IngressClass', 253).optional().describe('Its class. Default: that of the cluster.'),
    annotations: annotations.describe('Annotations for each Ingress, such as one that removes the upload size limit.'),
    secretName: objectName('a Secret', 253)
      .optional()
      .describe('Secret with the certificate of all hosts. Default: one for each API, such as cloud-keystone-tls.'),
    waitForAddress: z
      .boolean()
      .optional()
      .describe(
        'Whether an Ingress needs an address in its status to be ready. Set to false if the controller does not publish addresses. Defaults to true.',
      ),
    waitForCertificate: z
      .boolean()
      .optional()
      .describe(
        'Whether an Ingress needs its TLS Secret to be ready. Set to false if the controller provides the certificate. Defaults to true.',
      ),
  })
  .meta(
    refusedUnless({
      rule: `!has(self.secretName) || !has(self.annotations) || !(${issuerAnnotations.map((name) => `'${name}' in self.annotations`).join(' || ')})`,
      message:
        'secretName must not be combined with a cert-manager annotation, because the certificate would cover only one API: remove secretName, or remove the annotation and create a Certificate for all hosts',
    }),
  );

const service = z.strictObject({
  type: z.enum(['LoadBalancer', 'NodePort']).describe('Type of the Services.'),
  annotations: annotations.describe('What the one who gives addresses is told.'),
  apiAnnotations: z
    .record(z.string().max(16), annotations.unwrap().meta(annotations.meta() ?? {}))
    .optional()
    .meta({ maxProperties: 16 })
    .describe(
      'Annotations for the Service of a single API, such as its address or DNS name, by API name. They override annotations.',
    ),
  loadBalancerClass: objectName('a class', 253).optional().describe('Who gives addresses, where there are several.'),
});

/** The fields that each enable an exposure method. */
export const exposureFields = ['gateway', 'ingress', 'service'] as const;

const routesByHost = '(has(self.gateway) || has(self.ingress))';
const hasLoadBalancer = "(has(self.service) && self.service.type == 'LoadBalancer')";

/** `names`: those of the APIs, each the name of its block and of its host below a domain. */
export function publicEndpoints(names: readonly string[]) {
  const all = `[${names.map((name) => `'${name}'`).join(', ')}]`;
  const withConsole = `[${[...names, consoleId].map((name) => `'${name}'`).join(', ')}]`;
  const isUnique = `self.hosts.all(a, self.hosts[a].all(h, self.hosts.all(b, a == b || !(h in self.hosts[b])) && (!has(self.domains) || self.domains.all(d, ${withConsole}.all(b, a == b || h != b + '.' + d)))))`;
  return z
    .strictObject({
      domains: hosts
        .optional()
        .describe(
          'Each API is a host below it, such as keystone.cloud.example.org. The first domain is told to users; the others answer, too, until their clients have moved.',
        ),
      hosts: z
        .record(z.string().max(16), hosts)
        .optional()
        .meta({ maxProperties: names.length + 1 })
        .describe('Hosts of single APIs, by the name of the block, before those below domains.'),
      scheme: z
        .enum(['https', 'http'])
        .optional()
        .describe('Scheme of the URLs. Default: https; http with service, where nobody ends TLS unless you see to it.'),
      port: z.int().min(1).max(65_535).optional().describe('Port of the URLs. Default: that of the scheme or Service.'),
      consoles: z.boolean().optional().describe('Servers have a console in the browser, at the host called novnc.'),
      gateway: gateway.optional().describe('By HTTPRoutes of this Gateway.'),
      ingress: ingress.optional().describe('By an Ingress for each API.'),
      service: service.optional().describe('By a Service for each API.'),
    })
    .meta(
      refusedUnless(
        {
          rule: exposureFields.map((field) => `has(self.${field})`).join(' || '),
          message: 'at least one of gateway, ingress and service must be set',
        },
        {
          rule: `!has(self.hosts) || !(${routesByHost} || has(self.port)) || ${isUnique}`,
          message:
            'hosts must be different for each API when gateway, ingress or port is set, because the APIs share one port',
        },
        {
          rule: `!has(self.port) || ${routesByHost} || ${hasLoadBalancer}`,
          message: 'port must not be set with service.type NodePort, because Kubernetes allocates the node ports',
        },
        {
          rule: `!has(self.service) || !has(self.service.apiAnnotations) || self.service.apiAnnotations.all(api, api in ${withConsole})`,
          message: `the keys of service.apiAnnotations must be among ${[...names, consoleId].join(', ')}`,
        },
        {
          rule: `!has(self.hosts) || self.hosts.all(name, name in ${all} || name == '${consoleId}')`,
          message: `hosts are those of ${[...names, consoleId].join(', ')}: write one of these names`,
        },
        {
          rule: `has(self.domains) || (${hasLoadBalancer} && !${routesByHost}) || (has(self.hosts) && ${all}.all(name, name in self.hosts) && (!has(self.consoles) || !self.consoles || '${consoleId}' in self.hosts))`,
          message: 'the APIs need names: write domains, or hosts for each of them',
        },
        {
          rule: '!has(oldSelf.domains) || !has(self.domains) || oldSelf.domains[0] in self.domains',
          message:
            'clients know the present domain: write the new one before it, and take the old one out when they have moved',
        },
        {
          rule: '!has(oldSelf.hosts) || !has(self.hosts) || oldSelf.hosts.all(name, !(name in self.hosts) || oldSelf.hosts[name][0] in self.hosts[name])',
          message:
            'clients know the present host: write the new one before it, and take the old one out when they have moved',
        },
      ),
    )
    .describe('How users reach the APIs from outside of the cluster. Default: not at all.');
}

export type PublicEndpoints = z.output<ReturnType<typeof publicEndpoints>>;

/** What users are led to. */
export interface PublicApi {
  /** Its host below a domain, and what leads there is called so behind the name of the cloud. */
  readonly id: string;
  readonly kind: Kind;
  /** What its resource is called behind the name of the cloud. */
  readonly of: string;
  /** The workload that answers, behind a Service with the same suffix. */
  readonly workload: string;
  readonly port: number;
  /** Requests take as long as they take. */
  readonly transfers: boolean;
  /** Where the resource is told its URL. */
  readonly field: 'publicEndpoint' | 'consoleEndpoint';
}

const consoleId = 'novnc';

/** The API of each of these services, by their blocks, and Nova's consoles. */
export function publicApis(services: Readonly<Record<string, Kind>> & { readonly nova: Kind }): readonly PublicApi[] {
  const apis = Object.entries(services).map(([id, kind]): PublicApi => {
    const { scales: workload = '', api } = kind.plan;
    return {
      id,
      kind,
      of: id,
      workload,
      port: api?.port ?? 0,
      transfers: api?.transfers === true,
      field: 'publicEndpoint',
    };
  });
  const proxy = { kind: services.nova, of: 'nova', workload: 'novncproxy', port: vncPort };
  return [...apis, { id: consoleId, ...proxy, transfers: true, field: 'consoleEndpoint' }];
}

/** Those of them that are asked for. */
export function askedOf(apis: readonly PublicApi[], wanted: PublicEndpoints | undefined): readonly PublicApi[] {
  return wanted === undefined ? [] : apis.filter(({ id }) => id !== consoleId || wanted.consoles === true);
}
