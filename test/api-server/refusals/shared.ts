import {
  also,
  at,
  choice,
  count,
  type Expected,
  type Field,
  group,
  long,
  type Mistake,
  taking,
  quantity,
  rule,
  text,
  unknownIn,
  wrong,
} from './field.ts';
import { nodeSelector, resources, tolerations } from './placement.ts';

const digest = `sha256:${'0'.repeat(64)}`;

/** Mistakes in what every kind has. */
export const inEvery: readonly Mistake[] = [
  ...['repicas', '__proto__', 'template'].map((name) => ({
    what: `a field ${name}`,
    spec: { [name]: {} },
    field: `spec.${name}`,
    says: 'unknown field',
  })),
  { what: 'a list as spec', spec: [], field: 'spec', says: 'must be of type object: "array"' },
];

/** Mistakes in a name of which there may be `most` characters. */
export function inNames(most: number): readonly Mistake[] {
  const bad = ['a'.repeat(most + 1), 'my.cloud', '1st', 'Cloud', 'cloud-'];
  return bad.map((name) => ({
    what: `the name ${name}`,
    metadata: { name },
    spec: {},
    field: 'metadata.name',
    says: rule(`self.metadata.name.size() <= ${most}`),
  }));
}

export const secret = (path: string): Field =>
  text(path, 63, ['', 'Mine', 'a..b', 'vault/admin'], {
    full: '0-my.own',
    edge: 'a'.repeat(63),
  });

const ofIssuer = (field: string) => ({
  path: `tls.issuerRef.${field}`,
  give: (value: unknown) => ({ tls: { issuerRef: { name: 'site', [field]: value } } }),
});

export const issuerRef: Field = group(
  'tls.issuerRef',
  {
    name: text(ofIssuer('name'), 253, ['', 'My', 'a b'], {
      full: 'site',
      edge: 'a'.repeat(253),
    }),
    kind: text(ofIssuer('kind'), 63, ['', 'issuer'], {
      full: 'ClusterIssuer',
      edge: 'A'.repeat(63),
    }),
    group: text(ofIssuer('group'), 253, ['', 'cert-manager.io/v1'], {
      full: 'example.org',
      edge: 'a'.repeat(253),
    }),
  },
  [wrong('tls.issuerRef', {}, 'Required value', { field: 'spec.tls.issuerRef.name' })],
);

/** `tls.certificate`. `required` holds the other fields of `tls` that the kind requires. */
export function certificateOptions(required: object): Field {
  const spot = (field: string, wrap = (value: unknown) => value) => ({
    path: `tls.certificate${field}`,
    give: (value: unknown) => ({ tls: { ...required, ...at(`certificate${field}`, wrap(value)) } }),
  });
  const values = (name: string, item: Field): Field => ({
    mistakes: [
      ...item.mistakes,
      wrong(spot(`.subject.${name}`), 'a', 'must be of type array: "string"'),
      wrong(spot(`.subject.${name}`), [], 'should have at least 1 items'),
      wrong(spot(`.subject.${name}`), Array(5).fill(item.full), 'must have at most 4 items'),
    ],
    full: [item.full],
    edge: Array(4).fill(item.edge),
  });
  const item = (name: string) => ({
    ...spot(`.subject.${name}`, (value) => [value]),
    path: `tls.certificate.subject.${name}[0]`,
  });
  const name = (where: ReturnType<typeof spot>): Field =>
    also(
      text(where, 64, [], { full: 'Example', edge: 'a'.repeat(64) }),
      wrong(where, '', 'should be at least 1 chars long'),
    );
  const names = ['organizations', 'organizationalUnits', 'provinces', 'localities'];
  const isTooEarly = rule('self.renewBeforeHours < self.durationHours');
  return group(
    'tls.certificate',
    {
      commonName: name(spot('.commonName')),
      subject: group('tls.certificate.subject', {
        ...Object.fromEntries(names.map((each) => [each, values(each, name(item(each)))])),
        countries: values('countries', text(item('countries'), 2, ['', 'de'], { full: 'DE', edge: 'DE' })),
      }),
      durationHours: { ...count(spot('.durationHours'), 87_600, 1), full: 720 },
      renewBeforeHours: { ...count(spot('.renewBeforeHours'), 87_599, 1), full: 240 },
      keyType: choice(spot('.keyType'), ['ECDSA-P256', 'ECDSA-P384', 'RSA-2048', 'RSA-3072', 'RSA-4096']),
    },
    [
      wrong(spot(''), { renewBeforeHours: 2160 }, isTooEarly),
      wrong(spot(''), { durationHours: 10, renewBeforeHours: 10 }, isTooEarly),
    ],
  );
}

const pem = (of: string): string => `-----BEGIN ${of}-----\nAAAA\n-----END ${of}-----\n`;

const bundle = (field: string): Field =>
  text(
    { path: `tls.${field}`, give: (value) => ({ tls: { caSecretName: 'ca', [field]: value } }) },
    32_768,
    ['', 'AAAA', pem('CERTIFICATE').trim(), pem('CERTIFICATE') + pem('PRIVATE KEY')],
    { full: pem('CERTIFICATE'), edge: pem('CERTIFICATE').repeat(500) },
  );

const ref = (path: string, standard: string): Field =>
  text(path, 32, ['', 'other/one', 'one.example.com', '1st', 'One'], { full: `my-${standard}`, edge: 'a'.repeat(32) });

/** A field whose value is for ever; also its default is. */
export function immutable(field: Field, path: string): Field {
  const says = rule(`self.${path} == oldSelf.${path}`);
  const change = (what: string, spec: object, patch: object) => ({ what, spec, patch, field: 'spec', says });
  return {
    ...field,
    changes: [
      change(`another ${path}`, {}, at(path, 'other')),
      change(`another ${path} by leaving it out`, at(path, 'other'), at(path, null)),
    ],
  };
}

export function storage(path: string): Field {
  const change = (what: string, was: object | undefined, is: object | null, says: Expected) => ({
    what,
    spec: was === undefined ? {} : { [path]: was },
    patch: { [path]: is },
    field: 'spec',
    says,
  });
  const isOther = rule(`oldSelf.${path}.storageClassName`);
  const isLess = rule(`oldSelf.${path}.size`);
  return {
    ...group(path, {
      size: quantity(`${path}.size`, ['', 'large', '-1Gi', '10 Gi', '10GB', '0', 10, '10', '1023Ki', 'huge'], {
        full: '1.5Ti',
        edge: '1Mi',
        takes: [10_737_418_240, '1e10', '.5Gi'],
      }),
      storageClassName: text(`${path}.storageClassName`, 253, ['', 'fast disks', 'Fast'], {
        full: 'fast.example.com',
        edge: 'a'.repeat(253),
      }),
    }),
    changes: [
      change(`a smaller ${path}`, { size: '10Gi' }, { size: '10239Mi' }, isLess),
      change(`a smaller ${path} as a number`, { size: '10Gi' }, { size: 10_737_418_239 }, isLess),
      change(`a smaller ${path} than the default`, undefined, { size: '9Gi' }, isLess),
      change(`another class of the ${path}`, { storageClassName: 'slow' }, { storageClassName: 'fast' }, isOther),
      change(`a class of the ${path} given later`, undefined, { storageClassName: 'fast' }, isOther),
      change(`the class of the ${path} taken away`, { storageClassName: 'slow' }, null, isOther),
    ],
    grows: [
      {
        what: `a larger ${path}`,
        spec: at(`${path}.size`, '10Gi'),
        patch: { ...at(`${path}.size`, '10241Mi'), deletionPolicy: 'Delete' },
      },
      {
        what: `the same ${path} as a number`,
        spec: at(`${path}.size`, '10Gi'),
        patch: { ...at(`${path}.size`, 10_737_418_240), deletionPolicy: 'Delete' },
      },
    ],
  };
}

const range = {
  path: 'networkPolicy.nodeCIDRs[0]',
  give: (value: unknown) => ({ networkPolicy: { nodeCIDRs: [value] } }),
};

export const networkPolicy: Field = taking(
  {
    mistakes: [
      unknownIn('networkPolicy'),
      wrong('networkPolicy', true, 'must be of type object: "boolean"'),
      wrong('networkPolicy.nodeCIDRs', '10.0.0.0/24', 'must be of type array: "string"'),
      wrong(
        'networkPolicy.nodeCIDRs',
        Array.from({ length: 17 }, (_, i) => `10.0.${i}.0/24`),
        'at most 16 items',
      ),
      ...text(range, 43, ['', '10.0.0.1', 'node-1'], {}).mistakes,
    ],
    full: { nodeCIDRs: ['10.0.0.0/24', '2001:db8::/64'] },
    edge: { nodeCIDRs: Array.from({ length: 16 }, (_, i) => `10.0.${i}.0/24`) },
  },
  'networkPolicy',
  { nodeCIDRs: [] },
);

const image: Field = also(
  taking(
    text(
      'image',
      255,
      ['my image', '', 'quay.io/a/b:1:2', 'quay.io/a/b:', 'a@sha256:12', 'https://quay.io/a', 'nginx：1'],
      {
        full: `registry.example.com:5000/kolla/my_own-image.name:2025.1-ubuntu-noble@${digest}`,
        edge: `${'a'.repeat(63)}/${'b'.repeat(62)}:${'c'.repeat(128)}`,
      },
    ),
    'image',
    null,
    'keystone',
    `quay.io/openstack.kolla/keystone@${digest}`,
  ),
  wrong('image', long, 'may not be more than 255'),
);

/** An image that stands for several, of which `base` is one. */
export function ofSeveral(base: string): Field {
  const says = rule(`(^|/)${base}(`);
  const bad = [`${base}@${digest}`, `quay.io/a/${base}:2025.1@${digest}`];
  return also(image, ...bad.map((value) => wrong('image', value, says, { field: 'spec' })));
}

export const release: Field = choice('release', ['2025.1', '2025.2', '2026.1', '2026.2']);

const maxUnavailable = 'nodeRollout.maxUnavailable';

export const nodeRollout: Field = {
  mistakes: [
    ...group('nodeRollout', {}).mistakes,
    ...[0, -1, 10_000, '0%', '101%', '1.5', 'all', ''].map((value) =>
      wrong(maxUnavailable, value, rule('string(self).matches(')),
    ),
    wrong(maxUnavailable, '10000', 'may not be more than 4'),
    wrong(maxUnavailable, 0.5, 'must be of type integer,string: "number"'),
  ],
  takes: [1, 9999, '2', '1%', '100%'].map((value) => ({
    what: `${maxUnavailable}: ${JSON.stringify(value)}`,
    spec: { nodeRollout: { maxUnavailable: value } },
  })),
};

/** By the name of the field: a kind that has it has these, unless it says otherwise of its own. */
export const shared: Readonly<Record<string, Field>> = {
  replicas: taking(count('replicas', 32), 'replicas', null),
  image,
  release: also(
    release,
    wrong(
      { path: 'release', give: (value) => ({ release: value, image: 'quay.io/openstack.kolla/other:2025.2-x' }) },
      '2026.1',
      rule("self.image.contains(':' + self.release)"),
      { field: 'spec' },
    ),
  ),
  resources,
  nodeSelector,
  nodeRollout,
  tolerations,
  storage: storage('storage'),
  deletionPolicy: { ...choice('deletionPolicy', ['Retain', 'Delete']), full: 'Delete' },
  mariadbRef: immutable(ref('mariadbRef', 'mariadb'), 'mariadbRef'),
  rabbitmqRef: ref('rabbitmqRef', 'rabbitmq'),
  memcachedRef: ref('memcachedRef', 'memcached'),
  keystoneRef: ref('keystoneRef', 'keystone'),
  placementRef: ref('placementRef', 'placement'),
  glanceRef: ref('glanceRef', 'glance'),
  neutronRef: ref('neutronRef', 'neutron'),
  ovnRef: ref('ovnRef', 'ovn'),
  database: group('database', { secretName: secret('database.secretName') }, [
    {
      what: 'a database password',
      spec: at('database.password', 'x'),
      field: 'spec.database.password',
      says: 'unknown',
    },
  ]),
  messageQueue: group('messageQueue', { secretName: secret('messageQueue.secretName') }),
  adminPasswordSecretName: secret('adminPasswordSecretName'),
  networkPolicy,
  tls: group(
    'tls',
    {
      issuerRef,
      caSecretName: secret('tls.caSecretName'),
      certificate: certificateOptions({ caSecretName: 'ca' }),
      caBundle: bundle('caBundle'),
      nextCABundle: bundle('nextCABundle'),
      mode: choice({ path: 'tls.mode', give: (mode) => ({ tls: { caSecretName: 'ca', mode } }) }, [
        'Optional',
        'Preferred',
        'Required',
      ]),
    },
    [
      {
        what: 'TLS without an authority',
        spec: { tls: {} },
        field: 'spec.tls',
        says: rule('has(self.issuerRef) || has(self.caSecretName)'),
      },
    ],
  ),
  publicEndpoint: endpoint('publicEndpoint'),
  priorityClassName: text('priorityClassName', 63, ['', 'High'], {
    full: 'cloud-data',
    edge: 'a'.repeat(63),
  }),
  topologyKey: text('topologyKey', 253, ['', 'a rack', 'Example.com/rack'], {
    full: 'topology.kubernetes.io/zone',
    edge: 'a'.repeat(63),
  }),
  consoleEndpoint: endpoint('consoleEndpoint'),
  availability: choice('availability', ['Single', 'HA']),
  leastPrivilege: {
    mistakes: [wrong('leastPrivilege', 'yes', 'must be of type boolean: "string"')],
    full: true,
    edge: false,
  },
  region: immutable(
    text('region', 64, ['', 'eu/west', 'Zürich', 'eu-'], { full: 'eu_West-1.a', edge: 'a'.repeat(64) }),
    'region',
  ),
};

function endpoint(field: string): Field {
  return text(
    field,
    255,
    ['', 'glance.cloud.example.org', 'https://glance.cloud.example.org/', 'https://me:secret@cloud.example.org'],
    { full: 'https://[2001:db8::1]:9292/image', edge: `http://${'a'.repeat(248)}` },
  );
}
