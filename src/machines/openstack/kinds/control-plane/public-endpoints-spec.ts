import * as z from 'zod';
import type { CelValidationRule, KindDefinition } from '../../../engine/kind.ts';
import type { OpenStackServiceKind } from '../../service/service-descriptor.ts';
import { annotationsField, loadBalancerClassField } from '../../config/spec-fields.ts';
import {
  celValidations,
  dnsNameField,
  objectNameField,
  patternStringField,
  secretNameField,
} from '../../../resources/field-validation.ts';
import { addressField } from '../../tls/tls-spec.ts';
import { noVncProxyPort } from '../nova/consoles.ts';
import { nova } from '../nova/index.ts';

/** The schema of `spec.endpoints.public`, which configures how clients outside the cluster reach the APIs. */

const host = dnsNameField(
  190,
  /^[A-Za-z0-9]([-A-Za-z0-9]*[A-Za-z0-9])?(\.[A-Za-z0-9]([-A-Za-z0-9]*[A-Za-z0-9])?)*\.?$/,
  'each entry in endpoints.public.domains and endpoints.public.hosts must be a DNS name that contains only letters, digits, hyphens and dots, such as cloud.example.org',
);
const hosts = z.array(host).min(1).max(4);

const gateway = z.strictObject({
  name: objectNameField('a Gateway').describe('Name of the Gateway.'),
  namespace: patternStringField(
    63,
    /^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/,
    'namespace must contain only a-z, 0-9 and hyphens, and must start and end with a letter or digit',
  )
    .optional()
    .describe('Namespace of the Gateway. Defaults to the namespace of the control plane.'),
  sectionName: objectNameField('a listener')
    .optional()
    .describe('Name of the Gateway listener to attach the routes to. Defaults to all compatible listeners.'),
  backendTLS: z
    .boolean()
    .optional()
    .describe(
      'Whether the Gateway connects to the APIs over TLS. Has an effect only if API TLS is enabled. Set to false if the Gateway controller does not support BackendTLSPolicy. Defaults to true.',
    ),
});

/**
 * Each of these Ingress annotations makes cert-manager's ingress-shim controller create a Certificate for the Ingress
 * hosts.
 */
const issuerAnnotations = ['cert-manager.io/cluster-issuer', 'cert-manager.io/issuer', 'kubernetes.io/tls-acme'];

const ingress = z
  .strictObject({
    className: objectNameField('an IngressClass')
      .optional()
      .describe("Name of the IngressClass. Defaults to the cluster's default IngressClass."),
    annotations: annotationsField.describe(
      'Annotations for each Ingress, such as one that removes the upload size limit.',
    ),
    secretName: secretNameField()
      .optional()
      .describe(
        'Name of a TLS Secret whose certificate covers the hostnames of all APIs. If omitted, each Ingress refers to its own Secret, named CONTROL_PLANE-API-tls (such as cloud-keystone-tls), which you or cert-manager must create.',
      ),
    backendTLS: z
      .boolean()
      .optional()
      .describe(
        'Whether the ingress controller connects to the APIs over TLS and verifies their certificates. Has an effect only if API TLS is enabled. The controller must support the backend-protocol and proxy-ssl annotations of ingress-nginx. Defaults to true, unless scheme is http or the Ingresses already use HTTP.',
      ),
    waitForAddress: z
      .boolean()
      .optional()
      .describe(
        'Whether the operator waits for an Ingress to report an address in its status before it adds the URL of that Ingress to the Keystone catalog. Set to false if the ingress controller does not publish addresses. Defaults to true.',
      ),
    waitForCertificate: z
      .boolean()
      .optional()
      .describe(
        'Whether the operator waits for the TLS Secret of an Ingress to exist before it adds the URL of that Ingress to the Keystone catalog. Set to false if the ingress controller provides the certificate. Defaults to true.',
      ),
  })
  .meta(
    celValidations({
      rule: `!has(self.secretName) || !has(self.annotations) || !(${issuerAnnotations.map((name) => `'${name}' in self.annotations`).join(' || ')})`,
      message:
        'ingress.secretName must not be combined with a cert-manager annotation in ingress.annotations. All Ingresses would share one certificate that is valid for only one API hostname. Remove secretName, or remove the annotation and create a Certificate for all API hostnames',
    }),
  );

const service = z.strictObject({
  type: z
    .enum(['LoadBalancer', 'NodePort'])
    .describe('Type of the Services that expose the APIs: LoadBalancer or NodePort.'),
  address: addressField
    .optional()
    .describe(
      'IP address or DNS name at which clients reach all APIs, each on its own port. For the Services, it takes precedence over domains and hosts.',
    ),
  nodePorts: z
    .record(z.string().max(16), z.int().min(1).max(65_535))
    .optional()
    .meta({ maxProperties: 16 })
    .describe('Fixed node ports by API name, such as keystone. Kubernetes allocates the ports of the other APIs.'),
  backendTLS: z
    .boolean()
    .optional()
    .describe(
      'Whether the Services lead to the TLS ports of the APIs. Has an effect only if API TLS is enabled. Set to false if a load balancer terminates TLS. Defaults to true, unless scheme is http or the Services already use HTTP.',
    ),
  annotations: annotationsField.describe(
    'Annotations for each Service, such as settings for the load balancer controller.',
  ),
  apiAnnotations: z
    .record(z.string().max(16), annotationsField.unwrap().meta(annotationsField.meta() ?? {}))
    .optional()
    .meta({ maxProperties: 16 })
    .describe(
      'Annotations for the Service of a single API, for example to set its load balancer IP address. Each map key is an API name, such as keystone. These annotations override those in spec.endpoints.public.service.annotations.',
    ),
  loadBalancerClass: loadBalancerClassField.describe(
    'Load balancer class of the Services. Set it if the cluster has more than one load balancer implementation.',
  ),
});

/** The fields of `spec.endpoints.public` that each enable one exposure method. */
export const exposureMethodFieldNames = ['gateway', 'ingress', 'service'] as const;

const routesByHost = '(has(self.gateway) || has(self.ingress))';
const hasLoadBalancer = "(has(self.service) && self.service.type == 'LoadBalancer')";
const hasServiceAddress = "(has(self.service) && (self.service.type == 'LoadBalancer' || has(self.service.address)))";

const sharedHostMessage =
  'endpoints.public.hosts must give each API a different hostname when endpoints.public sets gateway, ingress or port, because all APIs then share one port';

/** Returns the schema of `spec.endpoints.public`. The name of each service is also the subdomain of its API. */
export function publicEndpointsSchema(services: readonly OpenStackServiceKind[]) {
  const apiNames = services.map(({ service }) => service.name);
  const requiredNames = services.flatMap(({ service }) =>
    service.controlPlane.isRequired ? [`'${service.name}'`] : [],
  );
  const apiNameList = `[${apiNames.map((name) => `'${name}'`).join(', ')}]`;
  const apiAndConsoleNameList = `[${[...apiNames, consoleId].map((name) => `'${name}'`).join(', ')}]`;
  const validApiNames = [...apiNames, consoleId].join(', ');
  const isUnique = `self.hosts.all(a, self.hosts[a].all(h, self.hosts.all(b, a == b || !(h in self.hosts[b])) && (!has(self.domains) || self.domains.all(d, ${apiAndConsoleNameList}.all(b, a == b || h != b + '.' + d)))))`;
  return z
    .strictObject({
      domains: hosts
        .meta(
          celValidations({
            rule: "self.all(domain, !isIP(domain) && !domain.matches('^[0-9.]+$'))",
            message: 'domains must not contain an IP address. To reach all APIs at one address, set service.address',
          }),
        )
        .optional()
        .describe(
          'Base DNS domains of the APIs. For the domain cloud.example.org, the hostname of Keystone is keystone.cloud.example.org. The Keystone catalog lists only URLs in the first domain. The APIs respond on all listed domains, so that you can move clients to a new domain gradually.',
        ),
      hosts: z
        .record(z.string().max(16), hosts)
        .optional()
        .meta({ maxProperties: apiNames.length + 1 })
        .describe(
          'Custom hostnames for individual APIs. Each map key is an API name, such as keystone, and each value is a list of hostnames. For that API, the list replaces the hostnames derived from spec.endpoints.public.domains.',
        ),
      scheme: z
        .enum(['https', 'http'])
        .optional()
        .describe(
          'Scheme of the public API URLs. Defaults to https, except for a Service that leads to the HTTP port of its API.',
        ),
      port: z
        .int()
        .min(1)
        .max(65_535)
        .optional()
        .describe(
          'Port in the public API URLs. With a Gateway or Ingresses, defaults to 443 for https and 80 for http. With LoadBalancer Services, defaults to the standard port of each API, such as 5000 for Keystone. For NodePort Services, set service.nodePorts instead.',
        ),
      consoles: z
        .boolean()
        .optional()
        .describe(
          'Whether to expose the noVNC proxy, which provides instance consoles in the browser. Its hostname is novnc.DOMAIN for each DOMAIN in spec.endpoints.public.domains, unless you set spec.endpoints.public.hosts.novnc. Defaults to false.',
        ),
      gateway: gateway
        .optional()
        .describe('Exposes the APIs through an existing Gateway (Gateway API), with one HTTPRoute for each API.'),
      ingress: ingress.optional().describe('Exposes each API through an Ingress.'),
      service: service.optional().describe('Exposes each API through a LoadBalancer or NodePort Service.'),
    })
    .refine((spec): boolean => {
      // The CEL rule compares the names only as they are written.
      const names = [...apiNames, consoleId].flatMap((id) => listApiHostnames(id, spec));
      return (spec.gateway ?? spec.ingress ?? spec.port) === undefined || new Set(names).size === names.length;
    }, sharedHostMessage)
    .meta(
      celValidations(
        {
          rule: exposureMethodFieldNames.map((field) => `has(self.${field})`).join(' || '),
          message:
            'endpoints.public must set at least one of gateway, ingress and service, to select how the APIs are exposed',
        },
        {
          rule: `!has(self.hosts) || !(${routesByHost} || has(self.port)) || ${isUnique}`,
          message: sharedHostMessage,
        },
        {
          rule: `!has(self.port) || ${routesByHost} || ${hasLoadBalancer}`,
          message:
            'endpoints.public.port must not be set when endpoints.public.service.type is NodePort. Set service.nodePorts instead',
        },
        {
          rule: `!has(self.port) || !${hasLoadBalancer} || !has(self.service.address)`,
          message:
            'endpoints.public.port must not be combined with the service.address of a load balancer, because each API needs its own port on that address',
        },
        {
          rule: `!has(self.service) || !has(self.service.nodePorts) || (self.service.type == 'NodePort' && self.service.nodePorts.all(a, a in ${apiAndConsoleNameList} && self.service.nodePorts.all(b, a == b || self.service.nodePorts[a] != self.service.nodePorts[b])))`,
          message: `endpoints.public.service.nodePorts must map API names to different ports, and requires the type NodePort. The valid API names are ${validApiNames}`,
        },
        {
          rule: `!has(self.service) || !has(self.service.apiAnnotations) || self.service.apiAnnotations.all(api, api in ${apiAndConsoleNameList})`,
          message: `endpoints.public.service.apiAnnotations must map API names to annotations. The valid API names are ${validApiNames}`,
        },
        {
          rule: `!has(self.hosts) || self.hosts.all(name, name in ${apiNameList} || name == '${consoleId}')`,
          message: `endpoints.public.hosts must map API names to hostnames. The valid API names are ${validApiNames}`,
        },
        {
          rule: `has(self.domains) || (${hasServiceAddress} && !${routesByHost}) || (has(self.hosts) && [${requiredNames.join(', ')}].all(name, name in self.hosts) && (!has(self.consoles) || !self.consoles || '${consoleId}' in self.hosts))`,
          message:
            'each API must have a hostname. Set endpoints.public.domains, or list every API in endpoints.public.hosts. If you use only Services, you can set endpoints.public.service.address instead',
        },
      ),
    )
    .describe(
      'External access to the OpenStack APIs through a Gateway, Ingresses or Services. If omitted, the APIs are reachable only inside the cluster.',
    );
}

/** The names that clients have stored. */
export const publicNameFields = [
  {
    path: 'endpoints.public.domains',
    rule: '!has(oldSelf.domains) || !has(self.domains) || oldSelf.domains[0] in self.domains',
    message:
      'endpoints.public.domains must keep the domain that is currently listed first, because clients use it. To change the domain, put the new one first and keep the old one. Remove the old one in a later update, after the clients have migrated',
  },
  {
    path: 'endpoints.public.hosts',
    rule: '!has(oldSelf.hosts) || !has(self.hosts) || oldSelf.hosts.all(name, !(name in self.hosts) || oldSelf.hosts[name][0] in self.hosts[name])',
    message:
      'endpoints.public.hosts must keep the hostname that is currently listed first for each API, because clients use it. To change a hostname, put the new one first and keep the old one. Remove the old one in a later update, after the clients have migrated',
  },
].map((field) => ({ ...field, within: 'endpoints.public' }));

/** Returns a CEL rule for the control plane spec: if the optional service is enabled, it must have a hostname. */
export function optionalApiHostnameRule(name: string): CelValidationRule {
  const hasHostname = `has(self.domains) || (${hasServiceAddress} && !${routesByHost}) || (has(self.hosts) && '${name}' in self.hosts)`;
  return {
    rule: `!has(self.${name}) || !has(self.endpoints) || !has(self.endpoints.public) || ${hasHostname.replaceAll('self.', 'self.endpoints.public.')}`,
    message: `the ${name} API must have a hostname when endpoints.public is set. Set endpoints.public.domains, or add ${name} to endpoints.public.hosts`,
  };
}

export type PublicEndpointsSpec = z.output<ReturnType<typeof publicEndpointsSchema>>;

/** Returns all hostnames of an API. The first one is published in the catalog. */
export function listApiHostnames(id: string, { hosts: custom, domains = [] }: PublicEndpointsSpec): readonly string[] {
  return [...new Set([...(custom?.[id] ?? []), ...domains.map((domain) => `${id}.${domain}`)])];
}

/** An API or console proxy that the control plane can expose outside the cluster. */
export interface PublicApi {
  /** The API's subdomain. It is also the name suffix of the objects that expose the API. */
  readonly id: string;
  readonly kind: KindDefinition;
  /** The name suffix of the custom resource that serves the API, such as `nova` in `cloud-nova`. */
  readonly componentId: string;
  /** The workload that serves the API. Its Service has the same name suffix. */
  readonly workload: string;
  readonly port: number;
  /** True if requests must not time out, as for image uploads and console sessions. */
  readonly hasLongRequests: boolean;
  /** The field in the service's spec to which the control plane writes the public URL. */
  readonly field: 'publicEndpoint' | 'consoleEndpoint';
}

const consoleId = 'novnc';

/** Returns the API of each service, followed by Nova's console proxy. */
export function listPublicApis(services: readonly OpenStackServiceKind[]): readonly PublicApi[] {
  const apis = services.map((kind): PublicApi => {
    const id = kind.service.name;
    const { scaleTarget: workload = '', api } = kind.plan;
    return {
      id,
      kind,
      componentId: id,
      workload,
      port: api?.port ?? 0,
      hasLongRequests: api?.hasLongTransfers === true,
      field: 'publicEndpoint',
    };
  });
  const proxy = { kind: nova, componentId: 'nova', workload: 'novncproxy', port: noVncProxyPort };
  return [...apis, { id: consoleId, ...proxy, hasLongRequests: true, field: 'consoleEndpoint' }];
}

/** Returns the exposed APIs of the enabled services. The console proxy is included only if `consoles` is true. */
export function filterExposedApis(
  apis: readonly PublicApi[],
  spec: { readonly endpoints?: { readonly public?: PublicEndpointsSpec | undefined } | undefined },
): readonly PublicApi[] {
  const desired = spec.endpoints?.public;
  if (desired === undefined) return [];
  return apis.filter(({ id, componentId }) => componentId in spec && (id !== consoleId || desired.consoles === true));
}
