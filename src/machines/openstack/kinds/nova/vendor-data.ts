/** Vendor data: a JSON document that Nova gives to every instance, through the metadata API and on config drives. */

import * as z from 'zod';
import type { FileTemplates } from '../../../engine/managed-resource.ts';

export const vendorDataField = z
  .record(z.string(), z.string().max(16_384))
  .optional()
  .meta({ maxProperties: 8 })
  .describe(
    'Content of vendor_data.json, which every instance can read from the metadata API and from its config drive. cloud-init applies the value of the key cloud-init. Do not include secrets.',
  );

export interface VendorDataSpec {
  readonly vendorData?: z.output<typeof vendorDataField>;
}

const key = 'vendor_data.json';
const path = `/etc/nova/${key}`;

/**
 * Returns the vendor data as a file for the config Secrets, its key by container path, and the environment that makes
 * Nova read it. The option is not in `nova.conf`, so that only the metadata API and nova-compute restart.
 */
export function vendorDataConfig({ vendorData }: VendorDataSpec): {
  readonly files: FileTemplates;
  readonly keysByPath: Readonly<Record<string, string>>;
  readonly env: Readonly<Record<string, string>>;
} {
  if (vendorData === undefined) return { files: {}, keysByPath: {}, env: {} };
  return {
    files: { [key]: [JSON.stringify(vendorData)] },
    keysByPath: { [path]: key },
    env: { OS_API__VENDORDATA_JSONFILE_PATH: path },
  };
}
