import { mergePatch } from '../../../src/sandbox/json.ts';
import {
  at,
  choice,
  count,
  type Expected,
  type Field,
  formatRule,
  type Mistake,
  rule,
  text,
  unknownIn,
  wrong,
  type WrongChange,
} from './field.ts';

/** `endpoints.public` of a cloud. */

const domain = 'cloud.example.org';
const gateway = { name: 'public', namespace: 'gateways', sectionName: 'web', backendTLS: false };
const byGateway = { domains: [domain], gateway };
const byIngress = { domains: [domain], ingress: {} };
const byService = { domains: [domain], service: { type: 'NodePort' } };
const byLoadBalancer = { service: { type: 'LoadBalancer' } };

const given = (wanted: unknown): object => ({ endpoints: { public: wanted } });
const place = (path: string): string => `endpoints.public.${path}`;

/** One value within a way in that is good otherwise. */
const within = (path: string, base: object = byGateway) => ({
  path: place(path),
  give: (value: unknown) => given(mergePatch(base, at(path, value))),
});

const inList = (path: string, list = path.replace('[0]', '')) => ({
  path: place(path),
  give: (value: unknown) => given(mergePatch(byGateway, at(list, [value]))),
});

const notHosts = ['', 'Cloud.example.org', 'https://cloud.example.org', '*.example.org', 'cloud.example.org.'];
const hosts = (of: number): readonly string[] => Array.from({ length: of }, (_, i) => `${i}.example.org`);
const apis = ['keystone', 'glance', 'placement', 'neutron', 'nova'];

/** The name of an object. */
const named = (path: string, most: number, base?: object): readonly Mistake[] =>
  text(within(path, base), most, ['', 'Mine', 'a/b'], {}).mistakes;

const annotations = (path: string, base: object): readonly Mistake[] => [
  wrong(within(path, base), { 'a b': 'x' }, rule('self.all(key,')),
  wrong(within(path, base), { ['a'.repeat(64)]: 'x' }, rule('self.all(key,')),
  wrong(
    within(path, base),
    Object.fromEntries(Array.from({ length: 33 }, (_, i) => [`a${i}`, 'x'])),
    'at most 32 items',
  ),
  wrong(within(path, base), [], 'must be of type object: "array"'),
  wrong(within(`${path}.size`, base), 'x'.repeat(1025), 'may not be more than 1024'),
  wrong(within(`${path}.size`, base), 0, 'must be of type string: "integer"'),
];

const uniqueHosts = rule('!(h in self.hosts[b])');
const names = rule('name in self.hosts) &&');

const change = (what: string, was: object, is: object, says: Expected): WrongChange => ({
  what,
  spec: given({ ...byGateway, ...was }),
  patch: given(is),
  field: 'spec.endpoints.public',
  says,
});

export const endpoints: Field = {
  mistakes: [
    unknownIn('endpoints'),
    wrong('endpoints', [], 'must be of type object: "array"'),
    unknownIn({ path: 'endpoints.public', give: (value) => given({ ...byGateway, ...(value as object) }) }),
    wrong('endpoints.public', [], 'must be of type object: "array"'),
    wrong('endpoints.public', { domains: [domain] }, rule('has(self.ingress) || has(self.service)')),
    ...[byGateway, byIngress, { ...byLoadBalancer, port: 80 }].map((method) =>
      wrong(
        'endpoints.public',
        { ...method, hosts: { nova: [domain], glance: ['other.example.org', domain] } },
        uniqueHosts,
      ),
    ),
    wrong('endpoints.public', { ...byIngress, hosts: { nova: [`glance.${domain}`] } }, uniqueHosts),
    wrong('endpoints.public', { ...byService, port: 80 }, rule('!has(self.port) ||')),
    wrong('endpoints.public', { ...byLoadBalancer, gateway }, names),
    wrong(
      'endpoints.public',
      { service: { type: 'LoadBalancer', apiAnnotations: { horizon: {} } } },
      rule('self.service.apiAnnotations.all('),
    ),
    ...[{ gateway }, { service: { type: 'NodePort' } }, { gateway, hosts: { keystone: [domain] } }].map((wanted) =>
      wrong('endpoints.public', wanted, names),
    ),
    wrong('endpoints.public', { ...byGateway, hosts: { horizon: [domain] } }, rule('self.hosts.all(name, name in [')),
    ...text(inList('domains[0]'), 190, notHosts, {}).mistakes,
    wrong(within('domains'), hosts(5), 'at most 4 items'),
    wrong(within('domains'), [], 'should have at least 1 items'),
    wrong(within('domains'), domain, 'must be of type array: "string"'),
    ...text(inList('hosts.nova[0]'), 190, [], {}).mistakes,
    ...notHosts.map((name) =>
      wrong(inList('hosts.nova[0]'), name, formatRule, { field: `spec.${place('hosts[nova][0]')}` }),
    ),
    wrong(within('hosts.nova'), hosts(5), 'at most 4 items'),
    wrong(within('hosts.nova'), domain, 'must be of type array: "string"'),
    wrong(within('hosts'), [], 'must be of type object: "array"'),
    wrong(
      within('hosts'),
      Object.fromEntries(hosts(7).map((name, i) => [`api${i}`, [name]])),
      `at most ${apis.length + 1} items`,
    ),
    wrong(within('consoles'), 'yes', 'must be of type boolean: "string"'),
    wrong(
      'endpoints.public',
      { gateway, consoles: true, hosts: Object.fromEntries(apis.map((name) => [name, [`${name}.example.org`]])) },
      names,
    ),
    ...choice(within('scheme'), ['https', 'http']).mistakes,
    ...count(within('port'), 65_535, 1).mistakes,

    unknownIn({ path: place('gateway'), give: (value) => given(mergePatch(byGateway, { gateway: value })) }),
    wrong(within('gateway'), [], 'must be of type object: "array"'),
    wrong(within('gateway.name'), null, 'Required value'),
    ...named('gateway.name', 63),
    ...named('gateway.namespace', 63),
    ...named('gateway.sectionName', 253),
    wrong(within('gateway.backendTLS'), 'no', 'must be of type boolean: "string"'),

    unknownIn({ path: place('ingress'), give: (value) => given(mergePatch(byIngress, { ingress: value })) }),
    wrong(within('ingress', byIngress), [], 'must be of type object: "array"'),
    ...named('ingress.className', 253, byIngress),
    ...named('ingress.secretName', 253, byIngress),
    ...annotations('ingress.annotations', byIngress),
    wrong(within('ingress.waitForAddress', byIngress), 'no', 'must be of type boolean: "string"'),
    wrong(within('ingress.waitForCertificate', byIngress), 'no', 'must be of type boolean: "string"'),
    wrong(
      within('ingress', byIngress),
      { secretName: 'shared', annotations: { 'cert-manager.io/cluster-issuer': 'acme' } },
      rule("'cert-manager.io/issuer' in self.annotations"),
    ),

    unknownIn({ path: place('service'), give: (value) => given(mergePatch(byService, { service: value })) }),
    wrong(within('service', byService), [], 'must be of type object: "array"'),
    wrong(within('service.type', byService), null, 'Required value'),
    ...choice(within('service.type', byService), ['LoadBalancer', 'NodePort']).mistakes,
    ...named('service.loadBalancerClass', 253, byService),
    ...annotations('service.annotations', byService),
    wrong(within('service.apiAnnotations', byService), [], 'must be of type object: "array"'),
    wrong(within('service.apiAnnotations.nova', byService), { 'a b': 'x' }, rule('self.all(key,'), {
      field: `spec.${place('service.apiAnnotations[nova]')}`,
    }),
    wrong(
      within('service.apiAnnotations', byService),
      Object.fromEntries(hosts(17).map((name) => [name, {}])),
      'at most 16 items',
    ),
    wrong(within('service.apiAnnotations.nova', byService), [], 'must be of type object: "array"'),
    wrong(
      within('service.apiAnnotations.nova', byService),
      Object.fromEntries(hosts(33).map((name) => [name, 'x'])),
      'at most 32 items',
    ),
    wrong(within('service.apiAnnotations.nova.size', byService), 0, 'must be of type string: "integer"'),
    wrong(within('service.apiAnnotations.nova.size', byService), 'x'.repeat(1025), 'may not be more than 1024'),
  ],
  changes: [
    change('another domain', {}, { domains: ['other.example.org'] }, rule('oldSelf.domains[0]')),
    change(
      'another host of an API',
      { hosts: { nova: ['nova.example.org'] } },
      { hosts: { nova: ['compute.example.org'] } },
      rule('oldSelf.hosts[name][0]'),
    ),
  ],
  full: {
    public: { ...byGateway, hosts: { nova: ['compute.example.org'] }, scheme: 'http', port: 8080, consoles: true },
  },
  edge: {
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
  takes: [
    {
      what: 'an Ingress',
      spec: given({
        domains: [domain],
        ingress: {
          waitForAddress: false,
          waitForCertificate: false,
          className: 'traefik',
          secretName: 'my-certificate',
          annotations: { 'example.com/size': '0' },
        },
      }),
    },
    { what: 'a LoadBalancer without any name', spec: given({ service: { type: 'LoadBalancer' } }) },
    { what: 'two exposure methods', spec: given({ ...byGateway, ...byIngress }) },
    {
      what: 'one host for APIs on separate ports',
      spec: given({ ...byLoadBalancer, hosts: { nova: [domain], glance: [domain] } }),
    },
    { what: 'nobody let in', spec: { endpoints: {} } },
  ],
  grows: [
    {
      what: 'a new domain before the present one',
      spec: given(byGateway),
      patch: given({ domains: ['new.example.org', domain] }),
    },
    { what: 'no way in any more', spec: given(byGateway), patch: { endpoints: {} } },
  ],
};
