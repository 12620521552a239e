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
