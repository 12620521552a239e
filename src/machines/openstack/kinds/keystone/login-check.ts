/** The init container of the API Pods that prepares the database for LDAP domains and account policies. */

import { omitUndefined } from '../../../../kube/object.ts';
import type { RenderContext } from '../../../engine/render-context.ts';
import { getDatabaseInstanceID } from '../../database/database.ts';
import { kollaVenvBinary } from '../../pods/service-container.ts';
import type { ContainerOptions, PodScheduling } from '../../../resources/pods/pod-spec.ts';
import { hasAccountPolicy, type AccountSecuritySpec } from './account-security.ts';
import type { LdapSpec } from './ldap.ts';
import { pythonProgram } from '../../../engine/asset.ts';

const loginCheckScript = pythonProgram(import.meta.url, 'scripts/check_login.py');

/**
 * Adds an init container that exempts the operator's existing accounts from the policies before the Pod enforces them.
 * It also creates the LDAP domains and logs in as a local user. Keystone loads the domain configuration files at the
 * first login, and an error in one file breaks every login while the probes still pass. Such an error makes the init
 * container fail, so the rollout stops and the old Pods keep serving.
 */
export function withLoginCheck(
  scope: RenderContext<LdapSpec & AccountSecuritySpec & PodScheduling>,
  api: ContainerOptions,
): ContainerOptions {
  const domains = scope.cr.spec.ldap?.map(({ domain }) => domain) ?? [];
  if (domains.length === 0 && !hasAccountPolicy(scope.cr.spec)) return api;
  const loginCheck = {
    name: 'login-check',
    image: api.image,
    command: [kollaVenvBinary('python3'), '-Wignore', loginCheckScript, ...domains],
    // The script does not read DATABASE_ID. Its value changes after a database restore, which restarts the Pods, so
    // that the script recreates any domain or exemption that the restored database lacks.
    env: { ...api.env, DATABASE_ID: getDatabaseInstanceID(scope) ?? '' },
    mounts: api.mounts,
    ...omitUndefined({ requests: api.requests }),
    scheduling: scope.cr.spec,
  };
  return { ...api, initContainers: [...(api.initContainers ?? []), loginCheck] };
}
