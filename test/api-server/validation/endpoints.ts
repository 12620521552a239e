import { mergePatch } from '../../../src/tools/sandbox/json.ts';
import {
  nestAtPath,
  enumFieldCases,
  integerFieldCases,
  type ExpectedValidationError,
  type FieldValidationCases,
  stringFormatRule,
  type InvalidSpecCase,
  celRuleMatching,
  stringFieldCases,
  unknownFieldCase,
  invalidValueCase,
  type InvalidUpdateCase,
} from './field-cases.ts';
import { allServices } from '../../support/services.ts';

const domain = 'cloud.example.org';
const gateway = { name: 'public', namespace: 'gateways', sectionName: 'web', backendTLS: false };
const viaGateway = { domains: [domain], gateway };
const viaIngress = { domains: [domain], ingress: {} };
const viaNodePort = { domains: [domain], service: { type: 'NodePort' } };
const viaLoadBalancer = { service: { type: 'LoadBalancer' } };

const publicSpec = (publicEndpoints: unknown): object => ({ endpoints: { public: publicEndpoints } });
const publicPath = (path: string): string => `endpoints.public.${path}`;

/**
 * Locates a field under `endpoints.public`. Returns the field's path and `toSpec`, which puts a given value into an
 * otherwise valid spec.
 */
const nestedField = (path: string, base: object = viaGateway) => ({
  path: publicPath(path),
  toSpec: (value: unknown) => publicSpec(mergePatch(base, nestAtPath(path, value))),
});

const listItem = (path: string, list = path.replace('[0]', '')) => ({
  path: publicPath(path),
  toSpec: (value: unknown) => publicSpec(mergePatch(viaGateway, nestAtPath(list, [value]))),
});

const invalidHosts = ['', 'cloud..example.org', 'https://cloud.example.org', '*.example.org', 'cloud.example.org..'];
const hosts = (length: number): readonly string[] => Array.from({ length }, (_, i) => `${i}.example.org`);
const serviceCount = allServices.length;
/** The APIs that every control plane has. */
const apis = ['keystone', 'glance', 'placement', 'neutron', 'nova'];

/** Returns the invalid cases for a field that holds an object name. */
const invalidNames = (path: string, maxLength: number, base?: object): readonly InvalidSpecCase[] =>
  stringFieldCases(nestedField(path, base), maxLength, ['', 'Mine', 'a/b'], {}).invalid;

const invalidAnnotations = (path: string, base: object): readonly InvalidSpecCase[] => [
  invalidValueCase(nestedField(path, base), { 'a b': 'x' }, celRuleMatching('self.all(key,')),
  invalidValueCase(nestedField(path, base), { ['a'.repeat(64)]: 'x' }, celRuleMatching('self.all(key,')),
  invalidValueCase(
    nestedField(path, base),
    Object.fromEntries(Array.from({ length: 33 }, (_, i) => [`a${i}`, 'x'])),
    'at most 32 items',
  ),
  invalidValueCase(nestedField(path, base), [], 'must be of type object: "array"'),
  invalidValueCase(nestedField(`${path}.size`, base), 'x'.repeat(8193), 'may not be more than 8192'),
  invalidValueCase(nestedField(`${path}.size`, base), 0, 'must be of type string: "integer"'),
];

const uniqueHostsRule = celRuleMatching('!(h in self.hosts[b])');
const requiredHostsRule = celRuleMatching('name in self.hosts) &&');

const invalidUpdate = (
  description: string,
  before: object,
  after: object,
  expectedError: ExpectedValidationError,
): InvalidUpdateCase => ({
  description,
  spec: publicSpec({ ...viaGateway, ...before }),
  patch: publicSpec(after),
  field: 'spec.endpoints.public',
  expectedError,
});

/** Validation test cases for `endpoints.public` of a control plane. */
export const publicEndpointCases: FieldValidationCases = {
  invalid: [
    unknownFieldCase('endpoints'),
    invalidValueCase('endpoints', [], 'must be of type object: "array"'),
    unknownFieldCase({
      path: 'endpoints.public',
      toSpec: (value) => publicSpec({ ...viaGateway, ...(value as object) }),
    }),
    invalidValueCase('endpoints.public', [], 'must be of type object: "array"'),
    invalidValueCase(
      'endpoints.public',
      { domains: [domain] },
      celRuleMatching('has(self.ingress) || has(self.service)'),
    ),
    ...[viaGateway, viaIngress, { ...viaLoadBalancer, port: 80 }].map((method) =>
      invalidValueCase(
        'endpoints.public',
        { ...method, hosts: { nova: [domain], glance: ['other.example.org', domain] } },
        uniqueHostsRule,
      ),
    ),
    invalidValueCase('endpoints.public', { ...viaIngress, hosts: { nova: [`glance.${domain}`] } }, uniqueHostsRule),
    invalidValueCase('endpoints.public', { ...viaNodePort, port: 80 }, celRuleMatching('!has(self.port) || (')),
    invalidValueCase('endpoints.public', { ...viaLoadBalancer, gateway }, requiredHostsRule),
    invalidValueCase(
      'endpoints.public',
      { service: { type: 'LoadBalancer', apiAnnotations: { unknown: {} } } },
      celRuleMatching('self.service.apiAnnotations.all('),
    ),
    ...[{ gateway }, { service: { type: 'NodePort' } }, { gateway, hosts: { keystone: [domain] } }].map(
      (publicEndpoints) => invalidValueCase('endpoints.public', publicEndpoints, requiredHostsRule),
    ),
    invalidValueCase(
      'endpoints.public',
      { ...viaGateway, hosts: { unknown: [domain] } },
      celRuleMatching('self.hosts.all(name, name in ['),
    ),
    ...stringFieldCases(listItem('domains[0]'), 190, invalidHosts, {}).invalid,
    invalidValueCase(nestedField('domains'), hosts(5), 'at most 4 items'),
    invalidValueCase(nestedField('domains'), [], 'should have at least 1 items'),
    invalidValueCase(nestedField('domains'), domain, 'must be of type array: "string"'),
    ...stringFieldCases(listItem('hosts.nova[0]'), 190, [], {}).invalid,
    ...invalidHosts.map((name) =>
      invalidValueCase(listItem('hosts.nova[0]'), name, stringFormatRule, {
        field: `spec.${publicPath('hosts[nova][0]')}`,
      }),
    ),
    invalidValueCase(nestedField('hosts.nova'), hosts(5), 'at most 4 items'),
    invalidValueCase(nestedField('hosts.nova'), domain, 'must be of type array: "string"'),
    invalidValueCase(nestedField('hosts'), [], 'must be of type object: "array"'),
    invalidValueCase(
      nestedField('hosts'),
      Object.fromEntries(hosts(serviceCount + 2).map((name, i) => [`api${i}`, [name]])),
      `at most ${serviceCount + 1} items`,
    ),
    invalidValueCase(nestedField('consoles'), 'yes', 'must be of type boolean: "string"'),
    invalidValueCase(
      'endpoints.public',
      { gateway, consoles: true, hosts: Object.fromEntries(apis.map((name) => [name, [`${name}.example.org`]])) },
      requiredHostsRule,
    ),
    ...enumFieldCases(nestedField('scheme'), ['https', 'http']).invalid,
    ...integerFieldCases(nestedField('port'), 65_535, 1).invalid,

    unknownFieldCase({
      path: publicPath('gateway'),
      toSpec: (value) => publicSpec(mergePatch(viaGateway, { gateway: value })),
    }),
    invalidValueCase(nestedField('gateway'), [], 'must be of type object: "array"'),
    invalidValueCase(nestedField('gateway.name'), null, 'Required value'),
    ...invalidNames('gateway.name', 253),
    ...invalidNames('gateway.namespace', 63),
    ...invalidNames('gateway.sectionName', 253),
    invalidValueCase(nestedField('gateway.backendTLS'), 'no', 'must be of type boolean: "string"'),

    unknownFieldCase({
      path: publicPath('ingress'),
      toSpec: (value) => publicSpec(mergePatch(viaIngress, { ingress: value })),
    }),
    invalidValueCase(nestedField('ingress', viaIngress), [], 'must be of type object: "array"'),
    ...invalidNames('ingress.className', 253, viaIngress),
    ...invalidNames('ingress.secretName', 253, viaIngress),
    ...invalidAnnotations('ingress.annotations', viaIngress),
    invalidValueCase(nestedField('ingress.backendTLS', viaIngress), 'no', 'must be of type boolean: "string"'),
    invalidValueCase(nestedField('ingress.waitForAddress', viaIngress), 'no', 'must be of type boolean: "string"'),
    invalidValueCase(nestedField('ingress.waitForCertificate', viaIngress), 'no', 'must be of type boolean: "string"'),
    invalidValueCase(
      nestedField('ingress', viaIngress),
      { secretName: 'shared', annotations: { 'cert-manager.io/cluster-issuer': 'acme' } },
      celRuleMatching("'cert-manager.io/issuer' in self.annotations"),
    ),

    unknownFieldCase({
      path: publicPath('service'),
      toSpec: (value) => publicSpec(mergePatch(viaNodePort, { service: value })),
    }),
    invalidValueCase(nestedField('service', viaNodePort), [], 'must be of type object: "array"'),
    invalidValueCase(nestedField('service.type', viaNodePort), null, 'Required value'),
    ...enumFieldCases(nestedField('service.type', viaNodePort), ['LoadBalancer', 'NodePort']).invalid,
    ...stringFieldCases(nestedField('service.loadBalancerClass', viaNodePort), 253, ['', 'a/b/c'], {}).invalid,
    invalidValueCase(nestedField('domains'), ['192.0.2.1'], celRuleMatching('!isIP(domain)')),
    invalidValueCase(nestedField('service.backendTLS', viaNodePort), 'no', 'must be of type boolean: "string"'),
    ...stringFieldCases(nestedField('service.address', viaNodePort), 253, [], {}).invalid,
    ...[...invalidHosts, '192.0.2.1:5000', '192.0.2.256'].map((address) =>
      invalidValueCase(nestedField('service.address', viaNodePort), address, celRuleMatching('isIP(self) ||')),
    ),
    invalidValueCase(
      'endpoints.public',
      { service: { type: 'LoadBalancer', address: domain }, port: 443 },
      celRuleMatching('!has(self.service.address)'),
    ),
    invalidValueCase(nestedField('service.nodePorts', viaNodePort), [], 'must be of type object: "array"'),
    invalidValueCase(
      nestedField('service.nodePorts', viaNodePort),
      Object.fromEntries(hosts(17).map((name) => [name, 1])),
      'at most 16 items',
    ),
    ...integerFieldCases(nestedField('service.nodePorts.nova', viaNodePort), 65_535, 1).invalid,
    ...[
      { type: 'LoadBalancer', nodePorts: { nova: 30_774 } },
      { type: 'NodePort', nodePorts: { unknown: 30_774 } },
      { type: 'NodePort', nodePorts: { nova: 30_774, glance: 30_774 } },
    ].map((service) =>
      invalidValueCase(
        'endpoints.public',
        { domains: [domain], service },
        celRuleMatching('self.service.nodePorts.all('),
      ),
    ),
    ...invalidAnnotations('service.annotations', viaNodePort),
    invalidValueCase(nestedField('service.apiAnnotations', viaNodePort), [], 'must be of type object: "array"'),
    invalidValueCase(
      nestedField('service.apiAnnotations.nova', viaNodePort),
      { 'a b': 'x' },
      celRuleMatching('self.all(key,'),
      {
        field: `spec.${publicPath('service.apiAnnotations[nova]')}`,
      },
    ),
    invalidValueCase(
      nestedField('service.apiAnnotations', viaNodePort),
      Object.fromEntries(hosts(17).map((name) => [name, {}])),
      'at most 16 items',
    ),
    invalidValueCase(nestedField('service.apiAnnotations.nova', viaNodePort), [], 'must be of type object: "array"'),
    invalidValueCase(
      nestedField('service.apiAnnotations.nova', viaNodePort),
      Object.fromEntries(hosts(33).map((name) => [name, 'x'])),
      'at most 32 items',
    ),
    invalidValueCase(
      nestedField('service.apiAnnotations.nova.size', viaNodePort),
      0,
      'must be of type string: "integer"',
    ),
    invalidValueCase(
      nestedField('service.apiAnnotations.nova.size', viaNodePort),
      'x'.repeat(8193),
      'may not be more than 8192',
    ),
  ],
  invalidUpdates: [
    invalidUpdate('another domain', {}, { domains: ['other.example.org'] }, celRuleMatching('oldSelf.domains[0]')),
    invalidUpdate(
      'another host of an API',
      { hosts: { nova: ['nova.example.org'] } },
      { hosts: { nova: ['compute.example.org'] } },
      celRuleMatching('oldSelf.hosts[name][0]'),
    ),
  ],
  typical: {
    public: { ...viaGateway, hosts: { nova: ['compute.example.org'] }, scheme: 'http', port: 8080, consoles: true },
  },
  boundary: {
    public: {
      hosts: Object.fromEntries([...apis, 'novnc'].map((name) => [name, hosts(4).map((host) => `${name}-${host}`)])),
      port: 65_535,
      service: {
        type: 'LoadBalancer',
        annotations: { 'example.com/address': '10.0.0.1' },
        apiAnnotations: { nova: { 'example.com/address': '10.0.0.2' } },
        loadBalancerClass: 'example.com-metal',
      },
    },
  },
  valid: [
    {
      description: 'an Ingress',
      spec: publicSpec({
        domains: [domain],
        ingress: {
          backendTLS: true,
          waitForAddress: false,
          waitForCertificate: false,
          className: 'traefik',
          secretName: 'my-certificate',
          annotations: { 'example.com/size': '0' },
        },
      }),
    },
    { description: 'a LoadBalancer without any name', spec: publicSpec({ service: { type: 'LoadBalancer' } }) },
    ...['192.0.2.1', '2001:db8::1', domain].map((address) => ({
      description: `fixed node ports at ${address}`,
      spec: {
        barbican: {},
        ...publicSpec({
          service: { type: 'NodePort', address, nodePorts: { keystone: 30_500, nova: 30_774 }, backendTLS: true },
        }),
      },
    })),
    { description: 'two exposure methods', spec: publicSpec({ ...viaGateway, ...viaIngress }) },
    {
      description: 'one host for APIs on separate ports',
      spec: publicSpec({ ...viaLoadBalancer, hosts: { nova: [domain], glance: [domain] } }),
    },
    { description: 'no public endpoints', spec: { endpoints: {} } },
  ],
  validUpdates: [
    {
      description: 'a new domain before the current one',
      spec: publicSpec(viaGateway),
      patch: publicSpec({ domains: ['new.example.org', domain] }),
    },
    { description: 'the removal of public endpoints', spec: publicSpec(viaGateway), patch: { endpoints: {} } },
  ],
};
