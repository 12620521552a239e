import * as z from 'zod';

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

const defaultScratchSizeGiB = 20;

/** Schema of `spec.scratchSizeGiB`. */
export const scratchSizeField = z
  .int()
  .min(1)
  .max(65_536)
  .optional()
  .describe(
    `Size limit of each scratch volume (emptyDir), in GiB. Kubernetes evicts a Pod that exceeds it. Defaults to ${defaultScratchSizeGiB} if the security profile is Hardened, and to no limit otherwise.`,
  );

/** Returns the `emptyDir` source for the Pods of a custom resource. */
export function scratchVolumeSource(spec: unknown): { sizeLimit?: string } {
  const { scratchSizeGiB = isHardened(spec) ? defaultScratchSizeGiB : undefined } = (spec ?? {}) as {
    scratchSizeGiB?: number;
  };
  return scratchSizeGiB === undefined ? {} : { sizeLimit: `${scratchSizeGiB}Gi` };
}
