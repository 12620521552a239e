/** Warns about `extraConfig` entries that validation accepts, but that turn off a security check. */

import type { ConditionInput } from '../../engine/kind.ts';
import { warning } from '../../engine/status/problem.ts';
import type { RenderContext } from '../../engine/render-context.ts';

export const extraConfigSecureConditionType = 'ExtraConfigSecure';

// These are the spellings that `oslo_config.types.Boolean` accepts.
const enabled = /^(true|1|on|yes)$/i;
const disabled = /^(false|0|off|no)$/i;

/** Maps `section/option` to its insecure values and their effect. */
export const insecureOptions: Readonly<Record<string, readonly [value: RegExp, effect: string]>> = {
  'default/insecure_debug': [enabled, 'reveals why an authentication failed'],
  'default/do_secure_hash': [disabled, 'skips the checksum of new image locations'],
  'default/enabled_import_methods': [/(web|glance)-download/, 'lets users make Glance fetch URLs'],
  'default/verify_glance_signatures': [/^disabled$/, 'skips the verification of image signatures'],
  'default/instance_connection_https_validate_certificates': [disabled, 'makes instances accept any certificate'],
  'auth/ban_ec2credential_tokens': [disabled, 'lifts the restrictions on tokens from EC2 credentials'],
  'image_format/require_image_format_match': [disabled, 'accepts images that are not in their declared format'],
  'image_format/gpt_safety_checks_nonfatal': [/./, 'accepts images that fail a safety check'],
  'securitygroup/enable_security_group': [disabled, 'disables security groups'],
  'service_user/send_service_user_token': [disabled, 'omits the token that authorizes calls between services'],
  'vnc/auth_schemes': [/\bnone\b/, 'allows console connections without TLS'],
  'cache/tls_enabled': [disabled, 'disables TLS for the cache'],
  'keystone_authtoken/memcache_tls_enabled': [disabled, 'disables TLS for the token cache'],
  'oslo_messaging_rabbit/ssl': [disabled, 'disables TLS for RabbitMQ'],
  'healthcheck/detailed': [enabled, 'shows process details without authentication'],
  'cors/allowed_origin': [/\*/, 'allows requests from every website'],
};

interface Entry {
  readonly section: string;
  readonly key: string;
  readonly value?: string | undefined;
  readonly secretName?: string | undefined;
}

/** Returns the option and its effect if the value is insecure, or is in a Secret and therefore unknown. */
export function describeInsecureOption({ section, key, value = '', secretName }: Entry): string | undefined {
  const [pattern, effect] = insecureOptions[`${section.toLowerCase()}/${key}`] ?? [];
  if (effect !== undefined && secretName !== undefined)
    return `[${section}] ${key} ${effect} unless Secret/${secretName} has a secure value`;
  // oslo.config removes quotes and spaces around a value.
  return pattern?.test(value.replaceAll(/["'\s]/g, '')) ? `[${section}] ${key} ${effect}` : undefined;
}

interface ExtraConfigSpec {
  readonly extraConfig?: readonly Entry[];
  readonly nodeGroups?: readonly ExtraConfigSpec[];
}

/** Returns the condition `ExtraConfigSecure=False` if the spec has an insecure entry, and otherwise no condition. */
export function insecureOptionConditions({
  kind,
  name,
  cr: { spec },
}: RenderContext<ExtraConfigSpec>): ConditionInput[] {
  const findings = [spec, ...(spec.nodeGroups ?? [])]
    .flatMap(({ extraConfig = [] }) => extraConfig)
    .flatMap((entry) => describeInsecureOption(entry) ?? []);
  if (findings.length === 0) return [];
  const message = `The extraConfig of ${kind}/${name} weakens security: ${[...new Set(findings)].join(', ')}. Remove each option that you do not need`;
  return [
    { type: extraConfigSecureConditionType, status: 'False', reason: 'InsecureOptions', message, problem: warning },
  ];
}
