import { mergePatch } from '../../../src/tools/sandbox/json.ts';
import {
  celRuleMatching,
  integerFieldCases,
  invalidValueCase,
  nestAtPath,
  stringFieldCases,
  unknownFieldCase,
  type FieldValidationCases,
  durationFieldCases,
} from './field-cases.ts';
import { cronScheduleCases, secretNameCases, timeZoneCases } from './shared-fields.ts';

const s3 = { endpoint: 'https://s3.example.org', bucket: 'backups', secretName: 's3' };

/** Locates a field of an otherwise valid `storage.s3`. */
const s3Field = (name: string) => ({
  path: `storage.s3.${name}`,
  toSpec: (value: unknown) => mergePatch({ storage: { s3 } }, nestAtPath(`storage.s3.${name}`, value)) as object,
});

const storageCases: FieldValidationCases = {
  invalid: [
    ...[
      stringFieldCases(s3Field('endpoint'), 253, ['s3.example.org', 'https://key:secret@s3', 'https://s3/bucket'], {}),
      stringFieldCases(s3Field('bucket'), 63, ['', 'Backups', 'backups/cloud'], {}),
      stringFieldCases(s3Field('prefix'), 200, ['', '/cloud', 'cloud/', '../cloud'], {}),
      stringFieldCases(s3Field('region'), 63, ['', 'eu west'], {}),
      stringFieldCases(s3Field('secretName'), 253, ['', 'Mine'], {}),
      secretNameCases('storage.claimName'),
    ].flatMap(({ invalid }) => invalid),
    ...Object.keys(s3).map((name) => invalidValueCase(s3Field(name), null, 'Required value')),
    ...[{}, { s3, claimName: 'backups' }].map((value) =>
      invalidValueCase('storage', value, celRuleMatching('self.s3')),
    ),
    ...['storage', 'storage.s3'].flatMap((path) => [
      unknownFieldCase(path),
      invalidValueCase(path, [], 'must be of type object: "array"'),
    ]),
  ],
  typical: { s3: { ...s3, prefix: 'sites/berlin', region: 'eu-central-1' } },
  boundary: { claimName: 'a'.repeat(63) },
};

const commonFields = {
  controlPlaneRef: stringFieldCases('controlPlaneRef', 20, ['', 'Cloud'], {
    typical: 'cloud',
    boundary: 'a'.repeat(20),
  }),
  storage: storageCases,
  startDeadline: durationFieldCases('startDeadline', '1m', '168h'),
  timeout: durationFieldCases('timeout', '1m', '48h'),
};

const booleanCases = (name: string): FieldValidationCases => ({
  invalid: [invalidValueCase(name, 'yes', 'must be of type boolean: "string"')],
  typical: true,
  boundary: false,
});

const backupFields = {
  ...commonFields,
  keep: integerFieldCases('keep', 200, 1),
  publicKeySecretName: secretNameCases('publicKeySecretName'),
  testRestore: booleanCases('testRestore'),
};

const immutableSpec = {
  timeout: {
    ...commonFields.timeout,
    invalidUpdates: [
      {
        description: 'a change of the spec',
        spec: {},
        patch: { timeout: '5m' },
        field: 'spec',
        expectedError: celRuleMatching('self == oldSelf'),
      },
    ],
  },
};

/** Returns a minimal spec, and the cases that omit the spec or one of its fields. */
function requiring(fields: object) {
  const minimal = { controlPlaneRef: 'cloud', storage: { claimName: 'backups' }, ...fields };
  const invalid = [
    { description: 'no spec', field: 'spec', expectedError: 'Required value' },
    ...Object.keys(minimal).map((name) => invalidValueCase(name, null, 'Required value')),
  ];
  return { minimal, invalid };
}

const restore = requiring({ privateKeySecretName: 'key' });
const withBackupRef = (backupRef: unknown) => ({ backupRef, backupID: null, storage: null });

export const backupValidationCases = {
  OpenStackBackup: {
    ...requiring({ publicKeySecretName: 'key' }),
    maxNameLength: 45,
    fields: { ...backupFields, ...immutableSpec },
  },
  OpenStackBackupSchedule: {
    ...requiring({ publicKeySecretName: 'key', schedule: '0 2 * * *' }),
    fields: {
      ...backupFields,
      schedule: cronScheduleCases('schedule'),
      timeZone: timeZoneCases('timeZone'),
      suspend: booleanCases('suspend'),
    },
  },
  OpenStackRestore: {
    minimal: { ...restore.minimal, backupID: 'b-1' },
    invalid: [
      ...restore.invalid.filter(({ field }) => field !== 'spec.storage'),
      ...[{ storage: null }, { backupID: null }, { backupRef: 'b' }, { backupRef: 'b', backupID: null }].map(
        (spec) => ({
          description: `the source ${JSON.stringify(spec)}`,
          spec,
          field: 'spec',
          expectedError: celRuleMatching('has(self.backupRef)'),
        }),
      ),
    ],
    maxNameLength: 30,
    fields: {
      ...commonFields,
      ...immutableSpec,
      backupID: secretNameCases('backupID', 63),
      backupRef: {
        invalid: stringFieldCases({ path: 'backupRef', toSpec: withBackupRef }, 63, ['', 'Mine'], {}).invalid,
        valid: [{ description: 'a backup that is named by its resource', spec: withBackupRef('b') }],
      },
      privateKeySecretName: secretNameCases('privateKeySecretName'),
      allowUnauthenticated: booleanCases('allowUnauthenticated'),
      backupCurrentState: booleanCases('backupCurrentState'),
    },
  },
};
