import * as z from 'zod';
import type { CelValidationRule } from '../../engine/kind.ts';
import { celValidations, patternStringField, secretNameField } from '../../resources/field-validation.ts';

/** The field `spec.ceph`, which identifies the Ceph cluster. */
export const cephClusterField = z
  .strictObject({
    fsid: patternStringField(
      36,
      /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/,
      'fsid must be a UUID in lowercase. To print it, run: ceph fsid',
    ).describe('ID of the Ceph cluster, as printed by `ceph fsid`.'),
    monitors: z
      .array(
        patternStringField(
          253,
          /^([-A-Za-z0-9]+=)?(v[12]:[0-9.]+|(v[12]:)?\[[0-9A-Fa-f:]+\]|[A-Za-z0-9]([-A-Za-z0-9.]*[A-Za-z0-9])?\.?)(:[0-9]{1,5}(\/0)?)?$|^\[v2:([0-9.]+|\[[0-9A-Fa-f:]+\]):[0-9]{1,5}(\/0)?(,v1:([0-9.]+|\[[0-9A-Fa-f:]+\]):[0-9]{1,5}(\/0)?)?\]$/,
          'each entry must be one monitor: a hostname or an IP address with an optional port, such as 10.0.0.1, [fd00::1] or v2:10.0.0.1:3300',
        ),
      )
      .min(1)
      .max(7)
      .describe(
        'Addresses of the Ceph monitors, such as 10.0.0.1, [fd00::1] or mon1.example.org:3300. For a port other than 3300 or 6789, specify an IP address with the protocol, such as v2:10.0.0.1:13300. The forms that Rook and `ceph mon dump` print are also accepted.',
      ),
  })
  .describe('Existing Ceph cluster that stores the data. The operator does not deploy Ceph.');

/**
 * Returns the monitors in the form `[PROTOCOL:]HOST[:PORT]`. This removes the name in Rook's `a=10.0.0.1:6789`, and
 * selects the first address in Ceph's `[v2:10.0.0.1:3300/0,v1:10.0.0.1:6789/0]`. An IPv6 host keeps its brackets.
 */
export function listMonitorAddresses(ceph: CephSpec['ceph']): string[] {
  return ceph?.monitors.map((monitor) => monitor.replace(/^.*=|^\[(v2:.*)\]$/, '$1').replace(/[/,].*/, '')) ?? [];
}

/** The spec of a service that can use Ceph. */
export interface CephSpec {
  readonly ceph?: z.output<typeof cephClusterField> | undefined;
}

const cephNamePattern = /^[A-Za-z0-9][A-Za-z0-9._-]*$/;

/** The schema of a pool name, without a default or a description. */
export const cephPoolField = patternStringField(
  64,
  cephNamePattern,
  'pool must start with a letter or digit and contain only letters, digits, dots, underscores and hyphens, such as volumes',
);

/** The schema of the name of a CephFS file system, without a default or a description. */
export const cephFileSystemField = patternStringField(
  64,
  cephNamePattern,
  'fileSystem must start with a letter or digit and contain only letters, digits, dots, underscores and hyphens, such as cephfs',
);

const userMessage =
  'user must start with a letter or digit and contain only letters, digits, dots, underscores and hyphens';
const prefixMessage = 'user must not start with client., which Ceph adds. For client.cinder, specify cinder';

const cephUserField = z
  .string()
  .max(64)
  .regex(cephNamePattern, userMessage)
  .refine((user) => !user.startsWith('client.'), prefixMessage)
  .meta(
    celValidations(
      { rule: `self.matches(r'${cephNamePattern.source}')`, message: userMessage },
      { rule: "!self.matches('^client[.]')", message: prefixMessage },
    ),
  );

/** Returns the fields that select a Ceph user and its key. */
export function cephUserFields(defaultUser: string) {
  return {
    user: cephUserField
      .default(defaultUser)
      .describe(`Name of the Ceph user, without the prefix "client.". Defaults to ${defaultUser}.`),
    secretName: secretNameField()
      .default(`ceph-${defaultUser}`)
      .describe(
        `Name of a Secret that contains the key of the Ceph user in the key \`userKey\`. Defaults to ceph-${defaultUser}.`,
      ),
  };
}

/** Requires `spec.ceph` and `spec.rbd` to be set together. Use it for a service that can also run without Ceph. */
export const cephWithRbdRule: CelValidationRule = {
  rule: 'has(self.ceph) == has(self.rbd)',
  message: 'ceph and rbd must be set together. ceph identifies the cluster, and rbd selects the pool and the user',
};
