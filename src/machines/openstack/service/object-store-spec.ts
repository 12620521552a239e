/** The field `spec.objectStore` of Keystone, and the names that the RGW configuration must match. */

import * as z from 'zod';
import { patternStringField, secretNameField } from '../../resources/field-validation.ts';
import { pemBundleField } from '../tls/tls-spec.ts';

/** The name of the catalog service, of the Keystone user with which RGW validates tokens, and of its project. */
export const objectStoreUser = 'ceph-rgw';
/** The user of the check, and its role. Only RGW accepts this role. */
export const objectStoreCheckName = 'ceph-rgw-check';

const urlField = (name: string) =>
  patternStringField(
    253,
    /^https?:\/\/[-A-Za-z0-9.]+(:[0-9]{1,5})?$/,
    `${name} must be a URL without a path, such as https://rgw.example.org. The operator appends /swift/v1`,
  );

export const objectStoreField = z
  .strictObject({
    publicURL: urlField('publicURL').describe('URL of RGW for clients outside the cluster, without a path.'),
    internalURL: urlField('internalURL')
      .optional()
      .describe('URL of RGW for Pods, without a path. Defaults to publicURL.'),
    accountInURL: z
      .boolean()
      .default(true)
      .describe(
        'Whether the endpoints end in /AUTH_ and the project ID. It must equal the RGW option rgw_swift_account_in_url. Defaults to true.',
      ),
    secretName: secretNameField()
      .default(objectStoreUser)
      .describe(
        `Name of a Secret that contains the password of the Keystone user ${objectStoreUser} in the key \`password\`. The operator never changes this Secret. Defaults to ${objectStoreUser}.`,
      ),
    caBundle: pemBundleField.describe(
      'PEM-encoded CA certificates that verify RGW at internalURL. Defaults to the CAs of the image.',
    ),
  })
  .optional()
  .describe(
    'Existing Ceph Object Gateway (RGW) to register in the catalog as the Swift API. The ObjectStoreAvailable condition reports whether RGW accepts Keystone tokens.',
  );

export type ObjectStoreSpec = NonNullable<z.output<typeof objectStoreField>>;
