import { rootCertificates } from 'node:tls';
import {
  withInvalidCases,
  nestAtPath,
  enumFieldCases,
  integerFieldCases,
  type ExpectedValidationError,
  type FieldValidationCases,
  objectFieldCases,
  oversizedString,
  type InvalidSpecCase,
  withValidValues,
  quantityFieldCases,
  celRuleMatching,
  stringFieldCases,
  unknownFieldCase,
  invalidValueCase,
  durationFieldCases,
  sizeFieldCases,
} from './field-cases.ts';
import { policyOverridesCases } from './policy.ts';
import { extraMetadataCases, nodeSelectorCases, resourceRequirementsCases, tolerationCases } from './scheduling.ts';
import { httpProxyCases, notificationCases } from './site-settings.ts';
import { overrideCases } from './overrides.ts';
import { allServices } from '../../support/services.ts';

const digest = `sha256:${'0'.repeat(64)}`;

/** Invalid specs that every kind must reject. */
export const commonInvalidSpecCases: readonly InvalidSpecCase[] = [
  ...['repicas', '__proto__', 'template'].map((name) => ({
    description: `a field ${name}`,
    spec: { [name]: {} },
    field: `spec.${name}`,
    expectedError: 'unknown field',
  })),
  { description: 'a list as spec', spec: [], field: 'spec', expectedError: 'must be of type object: "array"' },
];

/** Returns the invalid cases for a resource name of at most `maxLength` characters. */
export function invalidNameCases(maxLength: number): readonly InvalidSpecCase[] {
  const invalidValues = ['a'.repeat(maxLength + 1), 'my.cloud', '1st', 'Cloud', 'cloud-'];
  return invalidValues.map((name) => ({
    description: `the name ${name}`,
    metadata: { name },
    spec: {},
    field: 'metadata.name',
    expectedError: celRuleMatching(`self.metadata.name.size() <= ${maxLength}`),
  }));
}

export const secretNameCases = (path: string, maxLength = 253): FieldValidationCases =>
  stringFieldCases(path, maxLength, ['', 'Mine', 'a..b', 'vault/admin'], {
    typical: '0-my.own',
    boundary: 'a'.repeat(maxLength),
  });

export const cronScheduleCases = (path: string): FieldValidationCases =>
  stringFieldCases(path, 100, ['', '@reboot', '0 24 * * *', '0 0 3 * * *', '0 3 * * SON'], {
    typical: '@daily',
    boundary: `${'1,'.repeat(43)}59 * ? jan SUN`,
  });

export const timeZoneCases = (path: string): FieldValidationCases =>
  stringFieldCases(path, 64, ['', '+02:00'], { typical: 'Europe/Berlin', boundary: 'America/Argentina/Buenos_Aires' });

const issuerField = (field: string) => ({
  path: `tls.issuerRef.${field}`,
  toSpec: (value: unknown) => ({ tls: { issuerRef: { name: 'site', [field]: value } } }),
});

export const issuerRefCases: FieldValidationCases = objectFieldCases(
  'tls.issuerRef',
  {
    name: stringFieldCases(issuerField('name'), 253, ['', 'My', 'a b'], {
      typical: 'site',
      boundary: 'a'.repeat(253),
    }),
    kind: stringFieldCases(issuerField('kind'), 63, ['', 'issuer'], {
      typical: 'ClusterIssuer',
      boundary: 'A'.repeat(63),
    }),
    group: stringFieldCases(issuerField('group'), 253, ['', 'cert-manager.io/v1'], {
      typical: 'example.org',
      boundary: 'a'.repeat(253),
    }),
  },
  [invalidValueCase('tls.issuerRef', {}, 'Required value', { field: 'spec.tls.issuerRef.name' })],
);

/** Returns the cases for `tls.certificate`. `required` holds the other fields of `tls` that the kind requires. */
export function certificateOptionCases(required: object): FieldValidationCases {
  const locate = (field: string, wrap = (value: unknown) => value) => ({
    path: `tls.certificate${field}`,
    toSpec: (value: unknown) => ({ tls: { ...required, ...nestAtPath(`certificate${field}`, wrap(value)) } }),
  });
  const values = (name: string, item: FieldValidationCases): FieldValidationCases => ({
    invalid: [
      ...item.invalid,
      invalidValueCase(locate(`.subject.${name}`), 'a', 'must be of type array: "string"'),
      invalidValueCase(locate(`.subject.${name}`), [], 'should have at least 1 items'),
      invalidValueCase(locate(`.subject.${name}`), Array(5).fill(item.typical), 'must have at most 4 items'),
    ],
    typical: [item.typical],
    boundary: Array(4).fill(item.boundary),
  });
  const item = (name: string) => ({
    ...locate(`.subject.${name}`, (value) => [value]),
    path: `tls.certificate.subject.${name}[0]`,
  });
  const name = (location: ReturnType<typeof locate>): FieldValidationCases =>
    withInvalidCases(
      stringFieldCases(location, 64, [], { typical: 'Example', boundary: 'a'.repeat(64) }),
      invalidValueCase(location, '', 'should be at least 1 chars long'),
    );
  const names = ['organizations', 'organizationalUnits', 'provinces', 'localities'];
  const renewalRule = celRuleMatching('duration(self.renewBefore) <');
  return objectFieldCases(
    'tls.certificate',
    {
      commonName: name(locate('.commonName')),
      subject: objectFieldCases('tls.certificate.subject', {
        ...Object.fromEntries(names.map((each) => [each, values(each, name(item(each)))])),
        countries: values(
          'countries',
          stringFieldCases(item('countries'), 2, ['', 'de'], { typical: 'DE', boundary: 'DE' }),
        ),
      }),
      duration: { ...durationFieldCases(locate('.duration'), '1h', '87600h', '1h'), typical: '720h' },
      renewBefore: { ...durationFieldCases(locate('.renewBefore'), '1h', '87599h', '1h'), typical: '240h' },
      keyType: enumFieldCases(locate('.keyType'), ['ECDSA-P256', 'ECDSA-P384', 'RSA-2048', 'RSA-3072', 'RSA-4096']),
    },
    [
      invalidValueCase(locate(''), { renewBefore: '2160h' }, renewalRule),
      invalidValueCase(locate(''), { duration: '10h', renewBefore: '10h' }, renewalRule),
    ],
  );
}

const pem = (label: string): string => `-----BEGIN ${label}-----\nAAAA\n-----END ${label}-----\n`;

const certificate = `${rootCertificates[0]?.trim()}\n`;

const tlsField = (field: string) => ({
  path: `tls.${field}`,
  toSpec: (value: unknown) => ({ tls: { caSecretName: 'ca', [field]: value } }),
});

const caBundleCases = (field: string): FieldValidationCases =>
  stringFieldCases(
    tlsField(field),
    32_768,
    [
      '',
      'AAAA',
      certificate + certificate.slice(0, -20),
      certificate + pem('PRIVATE KEY'),
      pem('X509 CRL') + certificate,
    ],
    {
      typical: `\uFEFF# ------ Root-CA ------\n${certificate}\nBag Attributes\n${certificate.trim()}`.replaceAll(
        '\n',
        '\r\n  ',
      ),
      boundary: certificate.repeat(Math.floor(32_768 / certificate.length)),
    },
  );

const referenceCases = (path: string, defaultName: string): FieldValidationCases =>
  stringFieldCases(path, 32, ['', 'other/one', 'one.example.com', '1st', 'One'], {
    typical: `my-${defaultName}`,
    boundary: 'a'.repeat(32),
  });

/** Adds test cases that reject updates of an immutable field, including changes to and from its default value. */
export function withImmutabilityCases(field: FieldValidationCases, path: string): FieldValidationCases {
  const expectedError = celRuleMatching(`self.${path} == oldSelf.${path}`);
  const invalidUpdate = (description: string, spec: object, patch: object) => ({
    description,
    spec,
    patch,
    field: 'spec',
    expectedError,
  });
  return {
    ...field,
    invalidUpdates: [
      invalidUpdate(`changing ${path}`, {}, nestAtPath(path, 'other')),
      invalidUpdate(`resetting ${path} to its default`, nestAtPath(path, 'other'), nestAtPath(path, null)),
    ],
  };
}

export function storageFieldCases(path: string): FieldValidationCases {
  const invalidUpdate = (
    description: string,
    before: object | undefined,
    after: object | null,
    expectedError: ExpectedValidationError,
  ) => ({
    description,
    spec: before === undefined ? {} : { [path]: before },
    patch: { [path]: after },
    field: 'spec',
    expectedError,
  });
  const storageClassRule = celRuleMatching(`oldSelf.${path}.storageClassName`);
  const sizeRule = celRuleMatching(`oldSelf.${path}.size`);
  return {
    ...objectFieldCases(path, {
      size: quantityFieldCases(
        `${path}.size`,
        ['', 'large', '-1Gi', '10 Gi', '10GB', '0', 10, '10', '1023Ki', 'huge'],
        {
          typical: '1.5Ti',
          boundary: '1Mi',
          valid: [10_737_418_240, '1e10', '.5Gi'],
        },
      ),
      storageClassName: stringFieldCases(`${path}.storageClassName`, 253, ['', 'fast disks', 'Fast'], {
        typical: 'fast.example.com',
        boundary: 'a'.repeat(253),
      }),
    }),
    invalidUpdates: [
      invalidUpdate(`a smaller ${path}`, { size: '10Gi' }, { size: '10239Mi' }, sizeRule),
      invalidUpdate(`a smaller ${path} as a number`, { size: '10Gi' }, { size: 10_737_418_239 }, sizeRule),
      invalidUpdate(`a smaller ${path} than the default`, undefined, { size: '9Gi' }, sizeRule),
      invalidUpdate(
        `changing the class of the ${path}`,
        { storageClassName: 'slow' },
        { storageClassName: 'fast' },
        storageClassRule,
      ),
      invalidUpdate(
        `setting the class of the ${path} after creation`,
        undefined,
        { storageClassName: 'fast' },
        storageClassRule,
      ),
      invalidUpdate(`removing the class of the ${path}`, { storageClassName: 'slow' }, null, storageClassRule),
    ],
    validUpdates: [
      {
        description: `a larger ${path}`,
        spec: nestAtPath(`${path}.size`, '10Gi'),
        patch: { ...nestAtPath(`${path}.size`, '10241Mi'), deletionPolicy: 'Delete' },
      },
      {
        description: `the same ${path} as a number`,
        spec: nestAtPath(`${path}.size`, '10Gi'),
        patch: { ...nestAtPath(`${path}.size`, 10_737_418_240), deletionPolicy: 'Delete' },
      },
    ],
  };
}

const cidrItem = {
  path: 'networkPolicy.nodeCIDRs[0]',
  toSpec: (value: unknown) => ({ networkPolicy: { nodeCIDRs: [value] } }),
};

export const networkPolicyCases: FieldValidationCases = withValidValues(
  {
    invalid: [
      unknownFieldCase('networkPolicy'),
      invalidValueCase('networkPolicy', true, 'must be of type object: "boolean"'),
      invalidValueCase('networkPolicy.nodeCIDRs', '10.0.0.0/24', 'must be of type array: "string"'),
      invalidValueCase(
        'networkPolicy.nodeCIDRs',
        Array.from({ length: 129 }, (_, i) => `10.0.${i}.0/24`),
        'at most 128 items',
      ),
      ...stringFieldCases(cidrItem, 43, [], {}).invalid,
      ...['', '10.0.0.1', 'node-1', '10.0.0.0/33'].map((value) =>
        invalidValueCase(cidrItem, value, celRuleMatching('isCIDR(self)')),
      ),
    ],
    typical: { nodeCIDRs: ['10.0.0.0/24', '2001:db8::/64'] },
    boundary: { nodeCIDRs: Array.from({ length: 128 }, (_, i) => `10.0.${i}.0/24`) },
  },
  'networkPolicy',
  { nodeCIDRs: [] },
);

const imageCases: FieldValidationCases = withInvalidCases(
  withValidValues(
    stringFieldCases(
      'image',
      255,
      ['my image', '', 'quay.io/a/b:1:2', 'quay.io/a/b:', 'a@sha256:12', 'https://quay.io/a', 'nginx：1'],
      {
        typical: `registry.example.com:5000/kolla/my_own-image.name:2025.1-ubuntu-noble@${digest}`,
        boundary: `${'a'.repeat(63)}/${'b'.repeat(62)}:${'c'.repeat(128)}`,
      },
    ),
    'image',
    null,
    'keystone',
    `quay.io/openstack.kolla/keystone@${digest}`,
  ),
  invalidValueCase('image', oversizedString, 'may not be more than 255'),
);

/**
 * Returns the test cases for an `image` field that determines several images. `base` is the name of one of those
 * images.
 */
export function multiImageFieldCases(base: string): FieldValidationCases {
  const expectedError = celRuleMatching(`(^|/)${base}(`);
  const invalidValues = [`${base}@${digest}`, `quay.io/a/${base}:2025.1@${digest}`];
  return withInvalidCases(
    imageCases,
    ...invalidValues.map((value) => invalidValueCase('image', value, expectedError, { field: 'spec' })),
  );
}

const pin = { path: 'imagePins[0]', toSpec: (value: unknown) => ({ imagePins: [value] }) };
const pinOf = (release: string) => ({ release, tag: release });
const pinField = (name: string) => ({
  path: `${pin.path}.${name}`,
  toSpec: (value: unknown) => pin.toSpec({ ...pinOf('2026.1'), [name]: value }),
});
const [pinRelease, pinTag, pinDigests] = [pinField('release'), pinField('tag'), pinField('digests')];
const pinDigest = { path: `${pinDigests.path}.httpd`, toSpec: (httpd: unknown) => pinDigests.toSpec({ httpd }) };
const numberedDigests = (length: number) => Object.fromEntries(Array.from({ length }, (_, i) => [`a${i}`, digest]));

export const imagePinCases: FieldValidationCases = {
  invalid: [
    invalidValueCase('imagePins', {}, 'must be of type array: "object"'),
    invalidValueCase(
      'imagePins',
      Array.from({ length: 9 }, (_, i) => pinOf(`202${i}.1`)),
      'at most 8 items',
    ),
    invalidValueCase('imagePins', [pinOf('2026.1'), pinOf('2026.1')], 'Duplicate value', {
      field: 'spec.imagePins[1]',
    }),
    invalidValueCase(pin, { release: '2026.1', tag: '2025.1-2026.1' }, celRuleMatching('self.release')),
    invalidValueCase(pin, { tag: '2026.1' }, 'Required value', { field: `spec.${pinRelease.path}` }),
    ...stringFieldCases(pinRelease, 6, ['2026'], {}).invalid,
    invalidValueCase(pin, '2026.1', 'must be of type object: "string"'),
    invalidValueCase(pin, { release: '2026.1' }, 'Required value', { field: `spec.${pinTag.path}` }),
    unknownFieldCase(pin),
    ...stringFieldCases(pinTag, 64, ['latest', '2026.10'], {}).invalid,
    invalidValueCase(pinDigests, [], 'must be of type object: "array"'),
    invalidValueCase(pinDigests, numberedDigests(65), 'at most 64 items'),
    invalidValueCase(pinDigests, { 'kolla/httpd': digest }, celRuleMatching('self.all(key,')),
    invalidValueCase(pinDigest, 'sha256:12', celRuleMatching('sha256'), { field: `spec.${pinDigests.path}[httpd]` }),
    ...stringFieldCases(pinDigest, 71, [], {}).invalid,
  ],
  valid: [
    [],
    [pinOf('2025.1'), { release: '2026.1', tag: '2026.1-'.padEnd(64, 'a'), digests: numberedDigests(64) }],
  ].map((imagePins) => ({
    description: `${imagePins.length} image pins`,
    spec: { release: '2026.1', imagePins },
  })),
};

export const releaseFieldCases: FieldValidationCases = enumFieldCases('release', [
  '2025.1',
  '2025.2',
  '2026.1',
  '2026.2',
]);

const maxUnavailable = 'nodeRollout.maxUnavailable';

export const nodeRolloutCases: FieldValidationCases = {
  invalid: [
    ...objectFieldCases('nodeRollout', {}).invalid,
    ...[0, -1, 10_000, '0%', '101%', '1.5', 'all', ''].map((value) =>
      invalidValueCase(maxUnavailable, value, celRuleMatching('string(self).matches(')),
    ),
    invalidValueCase(maxUnavailable, '10000', 'may not be more than 4'),
    invalidValueCase(maxUnavailable, 0.5, 'must be of type integer,string: "number"'),
  ],
  valid: [1, 9999, '2', '1%', '100%'].map((value) => ({
    description: `${maxUnavailable}: ${JSON.stringify(value)}`,
    spec: { nodeRollout: { maxUnavailable: value } },
  })),
};

export const nodePriorityClassCases: FieldValidationCases = {
  invalid: stringFieldCases('nodePriorityClassName', 253, ['', 'High'], {}).invalid,
  valid: [{ description: 'a PriorityClass for node agents', spec: { nodePriorityClassName: 'high' } }],
};

/** The test cases by field name. They apply to every kind that has the field, unless the kind overrides them. */
export const sharedFieldCases: Readonly<Record<string, FieldValidationCases>> = {
  replicas: withValidValues(integerFieldCases('replicas', 32), 'replicas', null),
  apiWorkers: integerFieldCases('apiWorkers', 64, 1),
  image: imageCases,
  imagePins: imagePinCases,
  release: withInvalidCases(
    releaseFieldCases,
    invalidValueCase(
      { path: 'release', toSpec: (value) => ({ release: value, image: 'quay.io/openstack.kolla/other:2025.2-x' }) },
      '2026.1',
      celRuleMatching("self.image.contains(':' + self.release)"),
      { field: 'spec' },
    ),
  ),
  resources: resourceRequirementsCases,
  nodeSelector: nodeSelectorCases,
  ...extraMetadataCases,
  policyOverrides: policyOverridesCases,
  housekeeping: objectFieldCases('housekeeping', {
    enabled: {
      invalid: [invalidValueCase('housekeeping.enabled', 'yes', 'must be of type boolean: "string"')],
      typical: true,
      boundary: false,
    },
    schedule: cronScheduleCases('housekeeping.schedule'),
    timeZone: timeZoneCases('housekeeping.timeZone'),
    retention: durationFieldCases('housekeeping.retention', '24h', '87600h', '24h'),
  }),
  nodeRollout: nodeRolloutCases,
  nodePriorityClassName: nodePriorityClassCases,
  tolerations: tolerationCases,
  overrides: overrideCases,
  storage: storageFieldCases('storage'),
  deletionPolicy: { ...enumFieldCases('deletionPolicy', ['Retain', 'Delete']), typical: 'Delete' },
  mariadbRef: withImmutabilityCases(referenceCases('mariadbRef', 'mariadb'), 'mariadbRef'),
  rabbitmqRef: referenceCases('rabbitmqRef', 'rabbitmq'),
  memcachedRef: referenceCases('memcachedRef', 'memcached'),
  ...Object.fromEntries(allServices.map(({ service: { name } }) => [`${name}Ref`, referenceCases(`${name}Ref`, name)])),
  ovnRef: referenceCases('ovnRef', 'ovn'),
  database: objectFieldCases('database', { secretName: secretNameCases('database.secretName') }, [
    {
      description: 'a database password',
      spec: nestAtPath('database.password', 'x'),
      field: 'spec.database.password',
      expectedError: 'unknown',
    },
  ]),
  messageQueue: objectFieldCases('messageQueue', { secretName: secretNameCases('messageQueue.secretName') }),
  adminPasswordSecretName: secretNameCases('adminPasswordSecretName'),
  networkPolicy: networkPolicyCases,
  httpProxy: httpProxyCases,
  caBundleSecretName: secretNameCases('caBundleSecretName'),
  logFormat: enumFieldCases('logFormat', ['Text', 'JSON']),
  notifications: notificationCases,
  tls: objectFieldCases(
    'tls',
    {
      issuerRef: issuerRefCases,
      caSecretName: secretNameCases('tls.caSecretName'),
      certificate: certificateOptionCases({ caSecretName: 'ca' }),
      caBundle: caBundleCases('caBundle'),
      nextCABundle: caBundleCases('nextCABundle'),
      hosts: {
        invalid: [
          invalidValueCase(tlsField('hosts'), 'a', 'must be of type array: "string"'),
          invalidValueCase(tlsField('hosts'), Array(25).fill('a'), 'at most 24 items'),
          ...stringFieldCases(
            { path: 'tls.hosts[0]', toSpec: (host) => tlsField('hosts').toSpec([host]) },
            253,
            ['', 'a..', 'https://a'],
            {},
          ).invalid,
        ],
        typical: ['api.example.org', '192.0.2.1', '2001:db8::1'],
        boundary: Array(24).fill('a'.repeat(253)),
      },
      passthrough: {
        invalid: [invalidValueCase(tlsField('passthrough'), 'yes', 'must be of type boolean: "string"')],
        typical: true,
        boundary: false,
      },
      mode: enumFieldCases({ path: 'tls.mode', toSpec: (mode) => ({ tls: { caSecretName: 'ca', mode } }) }, [
        'Optional',
        'Advertised',
        'Preferred',
        'Required',
      ]),
    },
    [
      {
        description: 'TLS without a CA',
        spec: { tls: {} },
        field: 'spec.tls',
        expectedError: celRuleMatching('has(self.issuerRef) || has(self.caSecretName)'),
      },
    ],
  ),
  publicEndpoint: endpointUrlCases('publicEndpoint'),
  priorityClassName: stringFieldCases('priorityClassName', 253, ['', 'High'], {
    typical: 'cloud-data',
    boundary: 'a'.repeat(253),
  }),
  topologyKey: stringFieldCases('topologyKey', 253, ['', 'a rack', 'Example.com/rack'], {
    typical: 'topology.kubernetes.io/zone',
    boundary: 'a'.repeat(63),
  }),
  consoleEndpoint: endpointUrlCases('consoleEndpoint'),
  availability: enumFieldCases('availability', ['Single', 'HA']),
  scratchSize: sizeFieldCases('scratchSize', '1Gi', '65536Gi'),
  region: withImmutabilityCases(
    stringFieldCases('region', 64, ['', 'eu/west', 'Zürich', 'eu-'], {
      typical: 'eu_West-1.a',
      boundary: 'a'.repeat(64),
    }),
    'region',
  ),
};

function endpointUrlCases(field: string): FieldValidationCases {
  return stringFieldCases(
    field,
    255,
    ['', 'glance.cloud.example.org', 'https://glance.cloud.example.org/', 'https://me:secret@cloud.example.org'],
    { typical: 'https://[2001:db8::1]:9292/image', boundary: `http://${'a'.repeat(248)}` },
  );
}
