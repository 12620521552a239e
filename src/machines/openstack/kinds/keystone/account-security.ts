/** The password policy, the lockout policy, TOTP and audit events of Keystone (ADR 23). */

import * as z from 'zod';
import { omitUndefined } from '../../../../kube/object.ts';
import type { ExtraConfigEntry } from '../../config/oslo-config.ts';
import type { IniSections } from '../../config/secret-encodings.ts';
import { durationField } from '../../../resources/field-validation.ts';
import { durationToSeconds } from '../../../../kube/time.ts';

const integerField = (max: number) => z.int().min(1).max(max);

export const accountSecurityFields = {
  passwordPolicy: z
    .strictObject({
      minLength: integerField(64).default(12).describe('Minimum length of a new password. Defaults to 12.'),
      requireMixedCharacters: z
        .boolean()
        .optional()
        .describe('Whether a new password needs a lowercase letter, an uppercase letter, a digit and a symbol.'),
      maxAge: durationField(
        { min: '24h', max: '87600h', step: '24h' },
        'Time after which a new password expires. If omitted, passwords do not expire.',
      ).optional(),
      history: integerField(24).optional().describe('Number of recent passwords that a user cannot reuse.'),
      changeOnFirstUse: z
        .boolean()
        .optional()
        .describe('Whether a user must change a password that an administrator has set.'),
    })
    .optional()
    .describe('Rules for the passwords of local users. The admin user and the service users are exempt.'),
  lockoutPolicy: z
    .strictObject({
      failedAttempts: integerField(100)
        .default(5)
        .describe('Number of consecutive wrong passwords that lock an account. Defaults to 5.'),
      duration: durationField({ min: '1m', max: '8760h' }, 'Duration of the lock. Defaults to 30m.').default('30m'),
      maxInactivity: durationField(
        { min: '24h', max: '87600h', step: '24h' },
        'Time without a login after which an account is disabled. If omitted, accounts stay enabled.',
      ).optional(),
    })
    .optional()
    .describe('Rules that lock the accounts of local users. The admin user and the service users are exempt.'),
  totpEnabled: z
    .boolean()
    .optional()
    .describe('Whether Keystone and Horizon accept time-based one-time passwords (TOTP). Defaults to false.'),
  auditEvents: z
    .enum(['Changes', 'All'])
    .optional()
    .describe(
      'CADF audit events that the API writes to its log. Changes covers changed objects and failed logins. All adds successful logins. If omitted, no events are written.',
    ),
};

export type AccountSecuritySpec = z.output<z.ZodObject<typeof accountSecurityFields>> & {
  readonly extraConfig: readonly ExtraConfigEntry[];
};

/** Returns true if a field or `extraConfig` sets a policy from which the operator's accounts must be exempt. */
export function hasAccountPolicy({ passwordPolicy, lockoutPolicy, extraConfig }: AccountSecuritySpec): boolean {
  return (
    (passwordPolicy ?? lockoutPolicy) !== undefined ||
    extraConfig.some(({ section }) => section.toLowerCase() === 'security_compliance')
  );
}

/** Returns the sections of `keystone.conf` for these fields. */
export function accountSecuritySections({
  passwordPolicy,
  lockoutPolicy,
  auditEvents,
}: AccountSecuritySpec): IniSections {
  const policy = omitUndefined({
    ...(passwordPolicy && passwordRule(passwordPolicy)),
    password_expires_days: toDays(passwordPolicy?.maxAge),
    unique_last_password_count: passwordPolicy?.history,
    change_password_upon_first_use: passwordPolicy?.changeOnFirstUse,
    lockout_failure_attempts: lockoutPolicy?.failedAttempts,
    lockout_duration: lockoutPolicy && durationToSeconds(lockoutPolicy.duration),
    disable_user_account_days_inactive: toDays(lockoutPolicy?.maxInactivity),
  });
  return {
    ...(Object.keys(policy).length > 0 && { security_compliance: policy }),
    ...(auditEvents && { oslo_messaging_notifications: { driver: 'log' } }),
    // The default value also lists identity.authenticate.success.
    ...(auditEvents === 'All' && { DEFAULT: { notification_opt_out: 'identity.authenticate.pending' } }),
  };
}

function passwordRule({
  minLength,
  requireMixedCharacters: isMixed = false,
}: NonNullable<AccountSecuritySpec['passwordPolicy']>) {
  const lookaheads = isMixed ? '(?=.*[a-z])(?=.*[A-Z])(?=.*[0-9])(?=.*[^a-zA-Z0-9])' : '';
  const characters = isMixed ? ', including a lowercase letter, an uppercase letter, a digit and a symbol' : '';
  return {
    password_regex: `^${lookaheads}.{${minLength}}`,
    password_regex_description: `Use at least ${minLength} characters${characters}`,
  };
}

function toDays(duration: string | undefined): number | undefined {
  return duration === undefined ? undefined : durationToSeconds(duration) / 86_400;
}
