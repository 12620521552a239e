import { pythonProgram } from '../../../engine/asset.ts';
import { libraryPatches } from '../../patches/library-patches.ts';
import { bug, definePatches } from '../../patches/patch.ts';

export const patches = definePatches({
  'access-rules': libraryPatches['access-rules'],
  'alembic-database-url': libraryPatches['alembic-database-url'],
  'keystone-ldap-failover': {
    dependsOnSpec: true,
    reason: 'Each connection of a sign-in waits for an unreachable LDAP server before it tries the next one.',
    upstream: { none: 'It would be a new feature. Keystone leaves the choice of the server to libldap.' },
    targets: ['keystone.identity.backends.ldap.common:BaseLdap.get_connection uses use_pool LDAP_URL conn_timeout'],
    onFailure: 'skip',
    source: pythonProgram(import.meta.url, 'scripts/ldap_failover.py'),
  },
  'keystone-password-exemption': {
    dependsOnSpec: true,
    reason: 'A password policy can reject the generated passwords of service accounts. No user option exempts them.',
    upstream: { none: 'It would be a new feature, in the form of another user option.' },
    targets: [
      'keystone.common.validation.validators:validate_password(password)',
      'keystone.identity.core:Manager.create_user uses validators validate_password',
      'keystone.identity.core:Manager.update_user uses validators validate_password',
    ],
    onFailure: 'exit',
    source: pythonProgram(import.meta.url, 'scripts/exempt_passwords.py'),
  },
  'keystone-revoke-chain': {
    releases: ['2025.1', '2026.1'],
    reason:
      'Revoking a token does not revoke the tokens that were obtained with it. Signing out of Horizon would leave the tokens of projects valid.',
    upstream: { reference: `The fix of ${bug(2152573)} in 2026.2 has the same effect.` },
    targets: [
      'keystone.token.provider:Manager.revoke_token uses revoke_by_audit_id',
      'keystone.revoke.core:Manager.revoke_by_audit_id(self, audit_id)',
      'keystone.revoke.core:Manager.revoke_by_audit_chain_id',
    ],
    onFailure: 'exit',
    offSwitch: 'The patch has an effect only when a client revokes a token.',
    neededIf: 'not has_target("keystone.token.provider:Manager.revoke_token uses TOKENS_REGION")',
    source: pythonProgram(import.meta.url, 'scripts/revoke_token_chain.py'),
  },
  'keystone-totp': {
    dependsOnSpec: true,
    reason:
      'Keystone does not offer TOTP. The option `[auth] methods` cannot extend the default list, which differs between images.',
    upstream: { none: 'It is not a defect. Keystone expects that a deployment lists all methods.' },
    targets: ['keystone.auth.core:load_auth_methods() uses AUTH_PLUGINS_LOADED methods'],
    onFailure: 'exit',
    offSwitch: 'The patch is loaded only if `totpEnabled` is true.',
    source: pythonProgram(import.meta.url, 'scripts/enable_totp.py'),
  },
});
