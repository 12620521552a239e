import * as z from 'zod';
import { sizeField } from './field-validation.ts';

/** Schema of `spec.securityProfile`. A control plane sets the field on its components. */
export const securityProfileField = z
  .enum(['Hardened', 'Legacy'])
  .optional()
  .describe(
    'Set of security defaults. Hardened adds restrictions, such as a NetworkPolicy and size limits for scratch volumes. Legacy keeps the defaults of operator version 0.1.0. A control plane sets this field on its components. Defaults to Legacy.',
  );

export type SecurityProfile = NonNullable<z.output<typeof securityProfileField>>;

export interface SecurityProfileSpec {
  readonly securityProfile?: SecurityProfile | undefined;
}

/** Returns true if the spec of a component has the Hardened profile. A control plane uses `resolveSecurityProfile`. */
export function isHardened(spec: unknown): boolean {
  return (spec as SecurityProfileSpec | undefined)?.securityProfile === 'Hardened';
}

const defaultScratchSize = '20Gi';

/** Schema of `spec.scratchSize`. */
export const scratchSizeField = sizeField({ min: '1Gi', max: '64Ti' })
  .optional()
  .describe(
    `Size limit of each scratch volume (emptyDir), from 1Gi to 64Ti. Kubernetes evicts a Pod that exceeds it. Defaults to ${defaultScratchSize} if the security profile is Hardened, and to no limit otherwise.`,
  );

/** Returns the `emptyDir` source for the Pods of a custom resource. */
export function scratchVolumeSource(spec: unknown): { sizeLimit?: string } {
  const { scratchSize = isHardened(spec) ? defaultScratchSize : undefined } = (spec ?? {}) as {
    scratchSize?: string | number;
  };
  return scratchSize === undefined ? {} : { sizeLimit: String(scratchSize) };
}
