/** Gives secure defaults to new control planes, while existing ones keep their settings (ADR 67). */

import type { CelValidationRule } from '../../engine/kind.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import {
  securityProfileField,
  type SecurityProfile,
  type SecurityProfileSpec,
} from '../../resources/security-profile.ts';
import { findDatabaseSecurityProfile } from '../mariadb/security-profile.ts';

/** Returns the profile in effect: from the spec, the status, the existing database, or the default for a new cloud. */
export function resolveSecurityProfile(scope: RenderContext<SecurityProfileSpec>): SecurityProfile {
  return (
    scope.cr.spec.securityProfile ??
    securityProfileField.safeParse(scope.cr.status?.['securityProfile']).data ??
    findDatabaseSecurityProfile(scope, managedResourceName(scope, 'mariadb')) ??
    (scope.settings.legacyDefaults === true ? 'Legacy' : 'Hardened')
  );
}

export function isCloudHardened(scope: RenderContext<SecurityProfileSpec>): boolean {
  return resolveSecurityProfile(scope) === 'Hardened';
}

/**
 * The CRD of 0.1.0 stored its default `tls.enabled: false` in every control plane. Without this rule, that value would
 * keep TLS disabled for a user who has never set it.
 */
export const hardenWithTlsRule: CelValidationRule = {
  rule:
    "!has(self.spec.securityProfile) || self.spec.securityProfile != 'Hardened' || " +
    '!has(self.spec.tls) || !has(self.spec.tls.enabled) || self.spec.tls.enabled || ' +
    "(has(oldSelf.spec.securityProfile) && oldSelf.spec.securityProfile == 'Hardened') || " +
    "(has(oldSelf.status) && has(oldSelf.status.securityProfile) && oldSelf.status.securityProfile == 'Hardened')",
  message:
    'tls.enabled must not be false when securityProfile changes to Hardened. Operator version 0.1.0 stored false as the default. Set tls.enabled to true in the same change',
};
