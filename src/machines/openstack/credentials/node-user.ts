/** The Keystone user of the compute nodes, which has no `admin` role (ADR 21). */

import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import type { IniSections } from '../config/secret-encodings.ts';
import { keystonePasswordOptions } from '../clients/identity.ts';
import { keystoneCredential } from './application-credential.ts';
import { credentialTimestamp } from '../clients/credential-timestamp.ts';
import { pythonProgram } from '../../engine/asset.ts';
import type { StartupModule } from '../patches/load.ts';

const id = 'node-user';

/** No upstream policy refers to this role. Only `nodeUserRule` and `allowNodeRequests` give it a meaning. */
const role = 'compute-node';

export const nodeUserRoles = ['service', role];

/** The oslo.policy check that matches the token of a compute node. */
export const nodeUserRule = `(role:service and role:${role})`;

const userName = <Spec>(scope: RenderContext<Spec>): string => `nova-node-${credentialTimestamp(scope, id)}`;

/** Each rotation creates a new user. Deleting the old one also revokes its tokens, trusts and other credentials. */
export const nodeUserCredential = keystoneCredential({
  id,
  noun: 'Keystone user of the compute nodes',
  name: userName,
  script: pythonProgram(import.meta.url, 'scripts/node_user.py'),
  args: nodeUserRoles,
});

/** Returns the keystoneauth options of nova-compute. */
export function nodeAuthOptions<Spec>(scope: RenderContext<Spec>): IniSections[string] {
  return keystonePasswordOptions(scope, userName(scope), managedResourceName(scope, id));
}

/**
 * Returns a patch for the `preload` of an API. It lets the compute nodes send these requests for every project.
 * Prefer `nodeUserRule` if the database queries of the service return the rows of other projects.
 *
 * @param requests Regular expressions for the method and the path below the API version, such as `GET /volumes/ID`. `ID`
 * stands for a UUID. Only a GET request may have a query string.
 */
export function allowNodeRequests(...requests: readonly string[]): StartupModule {
  const pattern = requests.join('|').replaceAll('ID', '[0-9a-f-]{36}');
  return ['node-requests', role, pattern];
}
