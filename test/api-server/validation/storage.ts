/** The test cases for the Ceph fields. `withCephIfUsed` adds a valid `ceph` to each case that needs one. */
import { rootCertificates } from 'node:tls';
import { testCeph } from '../../support/ceph.ts';
import {
  celRuleMatching,
  enumFieldCases,
  invalidValueCase,
  quantityFieldCases,
  stringFieldCases,
  unknownFieldCase,
  withInvalidCases,
  type FieldValidationCases,
  type InvalidSpecCase,
} from './field-cases.ts';
import {
  itemOf,
  listCases,
  nest,
  notABoolean,
  objectListCases,
  rejectedByRule,
  required,
  strings,
} from './node-groups.ts';
import { storageFieldCases } from './shared-fields.ts';

/** Returns the cases for an object. The `fieldCases` have paths that are relative to it, and override `base`. */
export const objectCases = (path: string, base: object, fieldCases: readonly InvalidSpecCase[]) => [
  invalidValueCase(path, [], 'must be of type object: "array"'),
  unknownFieldCase(path),
  ...nest(path, (fields) => ({ [path]: { ...base, ...fields } }), fieldCases),
];

const cephCases: FieldValidationCases = {
  invalid: objectCases('ceph', testCeph, [
    ...required('fsid', 'monitors'),
    ...strings('fsid', 36, ['', 'ceph', 'AAAAAAAA-2222-4333-8444-555555555555']),
    ...listCases('monitors', 7, (index) => `192.0.2.${index}`),
    invalidValueCase('monitors', [], 'at least 1 items'),
    ...stringFieldCases(
      itemOf('monitors'),
      253,
      ['', 'a,b', 'a\nkeyring = /x', 'v2:mon-a:3300', '::1', 'v2:::1', 'a=192.0.2.1,b=192.0.2.2'],
      {},
    ).invalid,
  ]),
};

const poolCases = strings('pool', 64, ['', 'a b', '-a', 'a/b']);
const userCases = [
  ...strings('user', 64, ['', '.a', 'a/b', 'a]']),
  invalidValueCase('user', 'client.cinder', celRuleMatching('^client')),
  ...strings('secretName', 253, ['', 'My']),
];
const user = { user: 'openstack', secretName: 'ceph-key' };

const optionalCephCases = withInvalidCases(
  cephCases,
  rejectedByRule({ ceph: testCeph }, 'has(self.ceph) == has(self.rbd)'),
  rejectedByRule({ ceph: null, rbd: {} }, 'has(self.ceph) == has(self.rbd)'),
);

const s3 = { endpoint: 'https://s3.example.org', bucket: 'images', secretName: 's3' };
const s3Cases = [
  ...required(...Object.keys(s3)),
  ...strings('endpoint', 253, ['s3.example.org', 'https://key:secret@s3', 'https://s3/bucket']),
  ...strings('bucket', 63, ['', 'Images', 'images/cloud']),
  ...strings('region', 63, ['', 'eu west']),
  ...strings('secretName', 253, ['', 'My']),
];
const showLocations = { file: 'glance-api.conf', section: 'DEFAULT', key: 'show_image_direct_url', value: 'true' };

/** Returns the cases for a `shareableStorageField`. */
export function shareableStorageCases(path: string): FieldValidationCases {
  const cases = storageFieldCases(path);
  const update = (before: string | undefined, after: string | null) => ({
    description: `changing the access mode of the ${path} from ${before} to ${after}`,
    spec: { [path]: before === undefined ? {} : { accessMode: before } },
    patch: { [path]: { accessMode: after } },
  });
  const expectedError = celRuleMatching(`oldSelf.${path}.accessMode`);
  return {
    ...withInvalidCases(cases, ...enumFieldCases(`${path}.accessMode`, ['ReadWriteOnce', 'ReadWriteMany']).invalid),
    typical: { ...(cases.typical as object), accessMode: 'ReadWriteMany' },
    boundary: { ...(cases.boundary as object), accessMode: 'ReadWriteOnce' },
    invalidUpdates: [
      ...(cases.invalidUpdates ?? []),
      ...[update(undefined, 'ReadWriteMany'), update('ReadWriteMany', null)].map((row) => ({
        ...row,
        field: 'spec',
        expectedError,
      })),
    ],
    validUpdates: [...(cases.validUpdates ?? []), update(undefined, 'ReadWriteOnce')],
  };
}

export const glanceStorageCases: Readonly<Record<string, FieldValidationCases>> = {
  storage: {
    ...shareableStorageCases('storage'),
    valid: [
      {
        description: 'several replicas with a shared volume',
        spec: { replicas: 3, storage: { accessMode: 'ReadWriteMany' } },
      },
    ],
  },
  ceph: optionalCephCases,
  rbd: {
    invalid: [
      ...objectCases('rbd', {}, [...poolCases, ...userCases, notABoolean('keepFileStore')]),
      rejectedByRule({ replicas: 2, rbd: { keepFileStore: true } }, 'self.replicas <= 1'),
    ],
    valid: [
      { description: 'several replicas with RBD', spec: { replicas: 3, rbd: {} } },
      { description: 'both stores', spec: { rbd: { ...user, pool: 'a.b_c-d', keepFileStore: true } } },
    ],
  },
  s3: {
    invalid: [
      ...objectCases('s3', s3, [...s3Cases, notABoolean('keepFileStore')]),
      rejectedByRule({ s3, rbd: {} }, '!has(self.rbd) || !has(self.s3)'),
      rejectedByRule({ s3, extraConfig: [showLocations] }, 'show_image_direct_url'),
      rejectedByRule({ replicas: 2, s3: { ...s3, keepFileStore: true } }, 'self.replicas <= 1'),
    ],
    valid: [
      {
        description: 'several replicas with S3',
        spec: { replicas: 3, s3: { ...s3, region: 'eu-central-1', keepFileStore: false } },
      },
    ],
  },
  imageImport: {
    invalid: objectCases('imageImport', {}, [
      notABoolean('convertToRaw'),
      ...listCases('webDownloadHosts', 32, (index) => `host${index}`),
      ...stringFieldCases(itemOf('webDownloadHosts'), 253, ['', 'a,b', '*.example.org', 'https://a', 'a:80'], {})
        .invalid,
    ]),
    valid: [
      { description: 'downloads', spec: { imageImport: { convertToRaw: true, webDownloadHosts: ['a.example.org'] } } },
    ],
  },
};

const publicURL = 'https://rgw.example.org';
const [caBundle] = rootCertificates;
const invalidGatewayUrls = ['', 'rgw.example.org', 'https://rgw.example.org/swift/v1', 'https://user:secret@rgw'];

export const objectStoreCases: FieldValidationCases = {
  invalid: objectCases('objectStore', { publicURL }, [
    ...required('publicURL'),
    ...strings('publicURL', 253, invalidGatewayUrls),
    ...strings('internalURL', 253, invalidGatewayUrls),
    ...strings('secretName', 253, ['', 'My']),
    ...strings('caBundle', 32_768, ['', 'AAAA']),
    notABoolean('accountInURL'),
  ]),
  valid: [
    {
      description: 'a gateway',
      spec: {
        objectStore: {
          publicURL,
          internalURL: 'http://192.0.2.1:7480',
          accountInURL: false,
          secretName: 'rgw',
          caBundle,
        },
      },
    },
  ],
};

export const novaStorageCases: Readonly<Record<string, FieldValidationCases>> = {
  ceph: optionalCephCases,
  rbd: {
    invalid: [
      ...objectCases('rbd', {}, [...poolCases, ...userCases, ...strings('snapshotPool', 64, ['', 'a/b'])]),
      rejectedByRule({ virtType: 'fake', rbd: {} }, "self.virtType != 'fake' || !has(self.rbd)"),
    ],
    valid: [{ description: 'disks in RBD', spec: { rbd: { ...user, pool: 'disks', snapshotPool: 'images' } } }],
  },
  storage: {
    invalid: [
      ...objectCases('storage', { size: '1Ti' }, [
        ...required('size'),
        ...quantityFieldCases('size', ['', 'large', '1023Mi'], { typical: '1Ti', boundary: '1Gi', valid: [] }).invalid,
        ...strings('storageClassName', 253, ['', 'Fast']),
      ]),
      ...[{ virtType: 'fake' }, { rbd: {} }].map((spec) =>
        rejectedByRule({ ...spec, storage: { size: '1Ti' } }, '!has(self.storage) ||'),
      ),
    ],
    valid: [{ description: 'disks on a shared volume', spec: { storage: { size: '1Gi', storageClassName: 'nfs' } } }],
  },
};

const backend = (index: number) => ({ name: `backend-${index}`, pool: `pool-${index}` });

const noSpecCase = { description: 'no spec', field: 'spec', expectedError: 'Required value' };

export const manilaStorageCases: Readonly<Record<string, FieldValidationCases>> = {
  ceph: withInvalidCases(cephCases, ...required('ceph'), noSpecCase),
  cephfs: {
    invalid: objectCases('cephfs', {}, [...userCases, ...strings('fileSystem', 64, ['', '-a', 'a/b', 'a b'])]),
    typical: { ...user, fileSystem: 'shares' },
    boundary: { fileSystem: 'a'.repeat(64) },
  },
};

const claim = { size: '1Ti', storageClassName: 'nfs', accessMode: 'ReadWriteMany' };
const claimBackend = { name: 'files', storage: {} };
const claimCases = objectCases('storage', {}, [
  ...quantityFieldCases('size', ['', 'large', '1023Ki'], { valid: [] }).invalid,
  ...strings('storageClassName', 253, ['', 'Fast']),
  ...enumFieldCases('accessMode', ['ReadWriteOnce', 'ReadWriteMany']).invalid,
]);

const backupDestinations = [
  'backup_container',
  'backup_posix_path',
  'backup_s3_endpoint_url',
  'backup_s3_store_bucket',
  'backup_s3_http_proxy',
  'backup_s3_https_proxy',
  'backup_s3_verify_ssl',
].map((key) => ({ file: 'cinder.conf', section: 'DEFAULT', key, value: 'other' }));

export const cinderStorageCases: Readonly<Record<string, FieldValidationCases>> = {
  ceph: {
    ...withInvalidCases(
      cephCases,
      noSpecCase,
      ...[
        { ceph: null },
        { ceph: null, backends: [claimBackend], backup: {} },
        { ceph: testCeph, backends: [claimBackend] },
      ].map((spec) => rejectedByRule(spec, 'has(self.ceph) ==')),
    ),
    valid: [{}, { backup: { storage: {} } }, { backup: { s3 } }].map((spec) => ({
      description: `no Ceph cluster with ${JSON.stringify(spec)}`,
      spec: { ceph: null, backends: [claimBackend], ...spec },
    })),
  },
  rbd: { invalid: objectCases('rbd', {}, userCases), typical: user, boundary: { user: 'a'.repeat(64) } },
  backends: {
    invalid: [
      ...objectListCases('backends', 32, backend, [
        ...required('name'),
        ...strings('name', 32, ['', 'SSD', 'a,b', 'a@b']),
        ...poolCases,
      ]),
      ...nest('backends[0]', (fields) => ({ backends: [{ ...claimBackend, ...fields }, backend(1)] }), claimCases),
      ...[{ name: 'neither' }, { ...backend(0), storage: {} }].map((invalid) =>
        rejectedByRule({ backends: [invalid, backend(1)] }, 'has(b.pool) != has(b.storage)'),
      ),
      invalidValueCase('backends', [], 'at least 1 items'),
      invalidValueCase('backends', [backend(0), backend(0)], 'Duplicate value', { field: 'spec.backends[1]' }),
    ],
    typical: [backend(0), { ...claimBackend, storage: claim }],
    boundary: [...Array(32).keys()].map(backend),
  },
  backup: {
    invalid: [
      ...objectCases('backup', {}, [...poolCases, ...userCases, ...claimCases, ...objectCases('s3', s3, s3Cases)]),
      ...[
        { pool: 'a', storage: {} },
        { pool: 'a', s3 },
        { storage: {}, s3 },
      ].map((backup) => rejectedByRule({ backup }, 'has(self.backup.pool) != has(self.backup.storage)')),
      ...[{ storage: {} }, { s3 }].flatMap((backup) =>
        backupDestinations.map((entry) => rejectedByRule({ backup, extraConfig: [entry] }, 'backup_posix_path')),
      ),
      rejectedByRule({ backup: { user: 'cinder' } }, 'self.backup.user'),
    ],
    typical: { ...user, pool: 'backups' },
    boundary: {},
    valid: [
      {
        description: 'options of other backup drivers with Ceph',
        spec: { backup: {}, extraConfig: backupDestinations },
      },
      { description: 'backups on a claim', spec: { backup: { storage: claim } } },
      { description: 'backups in S3', spec: { backup: { s3: { ...s3, region: 'eu-central-1' } } } },
    ],
  },
};

export const controlPlaneCephCases: FieldValidationCases = {
  ...withInvalidCases(
    cephCases,
    rejectedByRule({ ceph: testCeph }, '!has(self.ceph) ||'),
    ...[{ cinder: {} }, { manila: {} }, { glance: { rbd: {} } }, { nova: { rbd: {} } }].map((spec) =>
      rejectedByRule({ ...spec, ceph: null }, 'has(self.ceph) || !('),
    ),
  ),
  valid: [
    {
      description: 'all forms of monitor addresses',
      spec: {
        cinder: {},
        ceph: {
          ...testCeph,
          monitors: ['mon-a.example.org', 'mon-b:3300', 'v2:192.0.2.1:13300', '[2001:db8::1]:3300'],
        },
      },
    },
    {
      description: 'monitor addresses as Rook and Ceph print them',
      spec: {
        cinder: {},
        ceph: {
          ...testCeph,
          monitors: ['a=192.0.2.1:6789', 'v2:192.0.2.2:3300/0', '[v2:192.0.2.3:3300/0,v1:192.0.2.3:6789/0]'],
        },
      },
    },
  ],
};
