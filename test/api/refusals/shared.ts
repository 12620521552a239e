import {
  also,
  at,
  choice,
  count,
  type Field,
  group,
  long,
  type Mistake,
  taking,
  quantity,
  text,
  unknownIn,
  wrong,
} from './field.ts';

const digest = `sha256:${'0'.repeat(64)}`;

const core = 'write cores, such as 2, "0.5" or "500m"';
const memory = 'write bytes with a unit, such as 512Mi or 2Gi';
const size = 'write a size with a unit, such as 10Gi';
const labelKey = 'write the key of a label, such as disk or example.com/disk';
const labelValue = 'write the value of a label: letters, digits, -, _ and .';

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
    says: `must begin with a letter, have only a-z, 0-9 and -, and at most ${most} characters`,
  }));
}

export const secret = (path: string): Field =>
  text(
    path,
    63,
    'write the name of a Secret in this namespace: a-z, 0-9, - and .',
    ['', 'Mine', 'a..b', 'vault/admin'],
    {
      full: '0-my.own',
      edge: 'a'.repeat(63),
    },
  );

const ofIssuer = (field: string) => ({
  path: `tls.issuerRef.${field}`,
  give: (value: unknown) => ({ tls: { issuerRef: { name: 'site', [field]: value } } }),
});

export const issuerRef: Field = group(
  'tls.issuerRef',
  {
    name: text(ofIssuer('name'), 253, 'write the name of an issuer', ['', 'My', 'a b'], {
      full: 'site',
      edge: 'a'.repeat(253),
    }),
    kind: text(ofIssuer('kind'), 63, 'write a kind, such as Issuer or ClusterIssuer', ['', 'issuer'], {
      full: 'ClusterIssuer',
      edge: 'A'.repeat(63),
    }),
    group: text(ofIssuer('group'), 253, 'write the name of an API group', ['', 'cert-manager.io/v1'], {
      full: 'example.org',
      edge: 'a'.repeat(253),
    }),
  },
  [wrong('tls.issuerRef', {}, 'Required value', { field: 'spec.tls.issuerRef.name' })],
);

const pem = (of: string): string => `-----BEGIN ${of}-----\nAAAA\n-----END ${of}-----\n`;

const bundle = (field: string): Field =>
  text(
    { path: `tls.${field}`, give: (value) => ({ tls: { caSecretName: 'ca', [field]: value } }) },
    32_768,
    'write certificates in PEM',
    ['', 'AAAA', pem('CERTIFICATE').trim(), pem('CERTIFICATE') + pem('PRIVATE KEY')],
    { full: pem('CERTIFICATE'), edge: pem('CERTIFICATE').repeat(500) },
  );

const ref = (path: string, kind: string, standard: string): Field =>
  text(
    path,
    32,
    `write the name of ${kind} in this namespace: a letter, then a-z, 0-9 and -, such as ${standard}`,
    ['', 'other/one', 'one.example.com', '1st', 'One'],
    { full: `my-${standard}`, edge: 'a'.repeat(32) },
  );

/** A field whose value is for ever; also its default is. */
export function immutable(field: Field, path: string, says: string): Field {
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
  const change = (what: string, was: object | undefined, is: object | null, says: string) => ({
    what,
    spec: was === undefined ? {} : { [path]: was },
    patch: { [path]: is },
    field: 'spec',
    says: `${path}.${says}`,
  });
  const isOther = 'storageClassName cannot be changed: make a new resource with the class you want and move the data';
  const isLess = 'size may only grow: write at least the present size';
  return {
    ...group(path, {
      size: quantity(`${path}.size`, size, ['', 'large', '-1Gi', '10 Gi', '10GB', '0', 10, '10', '1023Ki', 'huge'], {
        full: '1.5Ti',
        edge: '1Mi',
        takes: [10_737_418_240, '1e10', '.5Gi'],
      }),
      storageClassName: text(
        `${path}.storageClassName`,
        253,
        'write the name of a StorageClass: a-z, 0-9, - and .',
        ['', 'fast disks', 'Fast'],
        { full: 'fast.example.com', edge: 'a'.repeat(253) },
      ),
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

function amounts(path: string): Field {
  const cpu = ['', 'two', '1Gi', '-1', -1, 10_001];
  const bytes = ['512m', '2GB', '-1Gi', 2];
  return group(path, {
    cpu: quantity(`${path}.cpu`, core, cpu, { full: '500m', edge: '9999.999', takes: [2, '.5', '0.0005', 0] }),
    memory: quantity(`${path}.memory`, memory, bytes, { full: '512Mi', edge: '1Mi', takes: [1_073_741_824, 0] }),
  });
}

const resources: Field = taking(
  group('resources', { requests: amounts('resources.requests'), limits: amounts('resources.limits') }, [
    wrong(
      'resources',
      { requests: { cpu: '2' }, limits: { cpu: '1500m' } },
      'requests.cpu must be at most limits.cpu: lower the request or raise the limit',
    ),
    wrong(
      'resources',
      { requests: { memory: '1Gi' }, limits: { memory: '1000Mi' } },
      'requests.memory must be at most limits.memory: lower the request or raise the limit',
    ),
  ]),
  'resources',
  null,
  { limits: null },
);

const labels = (of: number): object =>
  Object.fromEntries(Array.from({ length: of }, (_, i) => [`${'a'.repeat(188)}/${'b'.repeat(62)}${i % 10}`, 'x']));
const numbered = (of: number): object =>
  Object.fromEntries(Array.from({ length: of }, (_, i) => [`label-${i}`, 'x'.repeat(63)]));

const nodeSelector: Field = taking(
  {
    mistakes: [
      ...['', 'a b', '__proto__', 'a'.repeat(64), `${'a'.repeat(190)}/${'b'.repeat(63)}`, long].map((key) =>
        wrong('nodeSelector', { [key]: 'x' }, labelKey),
      ),
      ...['-ssd', 'größe'].map((disk) =>
        wrong('nodeSelector', { disk }, labelValue, { field: 'spec.nodeSelector[disk]' }),
      ),
      wrong('nodeSelector.disk', true, 'must be of type string: "boolean"'),
      wrong('nodeSelector.disk', 'x'.repeat(64), 'may not be more than 63'),
      wrong('nodeSelector', numbered(17), 'at most 16 items'),
      wrong('nodeSelector', [], 'must be of type object: "array"'),
    ],
    full: { 'openstack.k8s.io/control-plane': 'enabled' },
    edge: { ...labels(5), ...numbered(10), empty: '' },
  },
  'nodeSelector',
  { constructor: 'x' },
  {},
);

/** A field of a toleration, beside what makes it one. */
const inToleration = (name: string, rest: object = {}) => ({
  path: `tolerations[0].${name}`,
  give: (value: unknown) => ({ tolerations: [{ operator: 'Exists', ...rest, [name]: value }] }),
});
const someToleration = { path: 'tolerations[0]', give: (value: unknown) => ({ tolerations: [value] }) };
const equal = { key: 'a', operator: 'Equal' };
const evicting = { effect: 'NoExecute' };
const toleration = {
  key: 'example.com/dedicated',
  operator: 'Equal',
  value: 'cloud',
  effect: 'NoExecute',
  tolerationSeconds: 0,
};

const tolerations: Field = {
  mistakes: [
    wrong(
      'tolerations',
      Array.from({ length: 17 }, () => ({ operator: 'Exists' })),
      'at most 16 items',
    ),
    wrong('tolerations', {}, 'must be of type array: "object"'),
    wrong(someToleration, null, 'must be of type object: "null"'),
    unknownIn(someToleration),
    ...text(inToleration('key'), 253, labelKey, ['a/b/c', 'a b'], {}).mistakes,
    ...choice(inToleration('operator'), ['Exists', 'Equal']).mistakes,
    ...text(inToleration('value', equal), 63, labelValue, ['x y', '-'], {}).mistakes,
    ...choice(inToleration('effect'), ['NoSchedule', 'PreferNoSchedule', 'NoExecute']).mistakes,
    ...count(inToleration('tolerationSeconds', evicting), 86_400).mistakes,
    wrong(someToleration, { key: 'a', operator: 'Exists', value: 'x' }, 'leave value out, or write operator Equal'),
    wrong(someToleration, {}, 'write operator Exists with it, or a key'),
    ...['NoSchedule', 'PreferNoSchedule'].map((effect) =>
      wrong(
        someToleration,
        { operator: 'Exists', effect, tolerationSeconds: 60 },
        'tolerationSeconds is for effect NoExecute only: write that effect or leave the seconds out',
      ),
    ),
  ],
  full: [toleration],
  edge: Array.from({ length: 16 }, (_, i) => ({
    ...toleration,
    key: `${'a'.repeat(187)}/${'b'.repeat(61)}${String(i).padStart(2, '0')}`,
    value: 'x'.repeat(63),
    tolerationSeconds: 86_400,
  })),
};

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
      ...text(range, 43, 'write a range of addresses, such as 10.0.0.0/24', ['', '10.0.0.1', 'node-1'], {}).mistakes,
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
      'write an image as [registry/]name[:tag][@sha256:digest], such as quay.io/',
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
  const says = `image stands for several images, of which ${base} is one: write it with a tag and without a digest`;
  const bad = [`${base}@${digest}`, `quay.io/a/${base}:2025.1@${digest}`];
  return also(image, ...bad.map((value) => wrong('image', value, says, { field: 'spec' })));
}

const setting = { file: '', section: 'DEFAULT', key: 'debug', value: 'true' };
/** One that takes several values. */
const drivers = { section: 'oslo_messaging_notifications', key: 'driver' };

export function extraConfig(file: string, ...others: readonly string[]): Field {
  const given = (over: object): object => ({ extraConfig: [{ ...setting, file, ...over }] });
  const inSetting = (name: string) => ({
    path: `extraConfig[0].${name}`,
    give: (value: unknown) => given({ [name]: value }),
  });
  const many = (of: number): object[] =>
    Array.from({ length: of }, (_, i) => ({
      file,
      section: 's'.repeat(64),
      key: `o${String(i).padStart(63, '_')}`,
      value: `größe ${'漢'.repeat(1018)}`,
    }));
  const section = 'write a section without brackets: a letter, then letters, digits';
  const key = 'write an option: a letter, then letters, digits, _ and ., such as debug or log_file; not log-file';
  const inValues = {
    path: 'extraConfig[0].values[0]',
    give: (value: unknown) => given({ ...drivers, value: null, values: [value] }),
  };
  const required = ['file', 'section', 'key'].map((name) => wrong(inSetting(name), null, 'Required value'));
  return {
    mistakes: [
      wrong('extraConfig', many(65), 'at most 64 items'),
      wrong('extraConfig', {}, 'must be of type array: "object"'),
      {
        what: 'an option as text',
        spec: { extraConfig: ['debug'] },
        field: 'spec.extraConfig[0]',
        says: 'of type object',
      },
      {
        what: 'an option with a field too many',
        spec: given({ misspelt: 1 }),
        field: 'spec.extraConfig[0].misspelt',
        says: 'unknown field',
      },
      ...choice(inSetting('file'), [file, ...others]).mistakes,
      ...required,
      ...text(inSetting('section'), 64, section, ['', '[DEFAULT]', '__proto__'], {}).mistakes,
      ...text(inSetting('key'), 64, key, ['', 'debug=true', 'log-file'], {}).mistakes,
      wrong(inSetting('value'), long, 'may not be more than 1024'),
      ...text(inSetting('value'), 1024, 'write the value on one line', ['true\n[token]\nprovider = uuid'], {}).mistakes,
      wrong(inValues, 'a\nb', 'write the value on one line'),
      wrong(inValues, 'a'.repeat(1025), 'may not be more than 1024'),
      wrong(inValues, 1, 'must be of type string: "integer"'),
      wrong(inSetting('values'), 'a', 'must be of type array: "string"'),
      wrong(
        inSetting('values'),
        Array.from({ length: 17 }, () => 'a'),
        'at most 16 items',
      ),
      ...[{ value: null }, { ...drivers, values: ['a'] }].map((over) => ({
        what: `an option with ${JSON.stringify(over)}`,
        spec: given(over),
        field: 'spec.extraConfig[0]',
        says: 'needs either value or values: write one of them',
      })),
      {
        what: 'several values of an option that takes one',
        spec: given({ value: null, values: ['true', 'false'] }),
        field: 'spec.extraConfig[0]',
        says: 'stands in a file once: write value instead of values',
      },
      {
        what: 'several values of an option that is refused',
        spec: given({ section: 'cache', key: 'backend_argument', value: null, values: ['a', 'b'] }),
        field: 'spec.extraConfig[0]',
        says: 'is a credential, which everybody who may read this resource would read',
      },
      {
        what: 'the same option twice',
        spec: { extraConfig: ['true', 'false'].map((value) => ({ ...setting, file, value })) },
        field: 'spec.extraConfig[1]',
        says: 'Duplicate value',
      },
      ...refusedSettings
        .filter(({ only = file }) => only === file)
        .map(({ section: of, key: name, value: to = 'x', says }) => ({
          what: `the option ${name} of [${of}] with ${to}`,
          spec: {
            extraConfig: [
              { ...setting, file },
              { file, section: of, key: name, value: to },
            ],
          },
          field: 'spec.extraConfig[1]',
          says,
        })),
    ],
    full: [
      { ...setting, file, section: 'oslo_middleware', key: 'max_request_body_size', value: '' },
      { ...setting, file, key: 'service_plugins', value: 'ovn-router,trunk' },
      { ...drivers, file, values: ['log', 'noop'] },
      { ...setting, file, section: 'constructor' },
    ],
    edge: many(64),
  };
}

interface RefusedSetting {
  /** The file of the one service that has it. */
  readonly only?: string;
  readonly section: string;
  readonly key: string;
  readonly value?: string;
  readonly says: string;
}

/** One or two of a sort; what becomes of every option there is lies in test/values/options.txt. */
const refusedSettings: readonly RefusedSetting[] = [
  { section: 'database', key: 'connection', says: 'is a credential, which everybody who may read this resource would' },
  { section: 'nova', key: 'password', says: 'is a credential, which everybody who may read this resource would read' },
  { section: 'keystone_authtoken', key: 'auth_url', says: 'decides who is given passwords, tokens or files' },
  { only: 'nova.conf', section: 'default', key: 'web', says: 'decides who is given passwords, tokens or files' },
  { section: 'oslo_policy', key: 'enforce_scope', says: 'decides who is let in, and to what: leave it out' },
  { section: 'Keystone_AuthToken', key: 'service_type', says: 'decides who is let in, and to what: leave it out' },
  { section: 'DEFAULT', key: 'log_config_append', says: 'decides what code or command is run, or with whose rights' },
  { section: 'DEFAULT', key: 'logging_default_format_string', says: 'decides how the lines of the log are written' },
  { only: 'nova.conf', section: 'libvirt', key: 'rng_dev_path', says: 'takes for servers what is the node’s own' },
  { section: 'keystone_authtoken', key: 'auth_type', says: 'is set by the operator, whose other parts rely on it' },
  { only: 'keystone.conf', section: 'TOKEN', key: 'provider', says: 'is set by the operator, whose other parts' },
  {
    only: 'neutron.conf',
    section: 'DEFAULT',
    key: 'service_plugins',
    value: 'a.b',
    says: 'decides what code is run: write the short names',
  },
  { section: 'DEFAULT', key: 'Password', says: 'is read by no service, whose options have small letters only' },
];

export const release: Field = choice('release', ['2025.1', '2025.2', '2026.1', '2026.2']);

/** By the name of the field: a kind that has it has these, unless it says otherwise of its own. */
export const shared: Readonly<Record<string, Field>> = {
  replicas: taking(count('replicas', 32), 'replicas', null),
  image,
  release: also(
    release,
    wrong(
      { path: 'release', give: (value) => ({ release: value, image: 'quay.io/openstack.kolla/other:2025.2-x' }) },
      '2026.1',
      'name two releases',
      { field: 'spec' },
    ),
  ),
  resources,
  nodeSelector,
  tolerations,
  storage: storage('storage'),
  deletionPolicy: { ...choice('deletionPolicy', ['Retain', 'Delete']), full: 'Delete' },
  mariadbRef: immutable(ref('mariadbRef', 'a MariaDB', 'mariadb'), 'mariadbRef', 'mariadbRef cannot be changed'),
  rabbitmqRef: ref('rabbitmqRef', 'a RabbitMQ', 'rabbitmq'),
  memcachedRef: ref('memcachedRef', 'a Memcached', 'memcached'),
  keystoneRef: ref('keystoneRef', 'a Keystone', 'keystone'),
  placementRef: ref('placementRef', 'a Placement', 'placement'),
  glanceRef: ref('glanceRef', 'a Glance', 'glance'),
  neutronRef: ref('neutronRef', 'a Neutron', 'neutron'),
  ovnRef: ref('ovnRef', 'an OVNNetwork', 'ovn'),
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
        says: 'somebody has to sign its certificate: write issuerRef or caSecretName',
      },
    ],
  ),
  publicEndpoint: endpoint('publicEndpoint'),
  priorityClassName: text('priorityClassName', 63, 'write the name of a PriorityClass', ['', 'High'], {
    full: 'cloud-data',
    edge: 'a'.repeat(63),
  }),
  topologyKey: text('topologyKey', 253, labelKey, ['', 'a rack', 'Example.com/rack'], {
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
    text(
      'region',
      64,
      'write a region: letters, digits, _, . and - that begins and ends with a letter or digit, such as RegionOne',
      ['', 'eu/west', 'Zürich', 'eu-'],
      { full: 'eu_West-1.a', edge: 'a'.repeat(64) },
    ),
    'region',
    'region cannot be changed',
  ),
};

function endpoint(field: string): Field {
  return text(
    field,
    255,
    'write a URL without the version and without / at its end, such as https://glance.cloud.example.org',
    ['', 'glance.cloud.example.org', 'https://glance.cloud.example.org/', 'https://me:secret@cloud.example.org'],
    { full: 'https://[2001:db8::1]:9292/image', edge: `http://${'a'.repeat(248)}` },
  );
}
