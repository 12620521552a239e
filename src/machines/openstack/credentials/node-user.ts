/** The Keystone user of the compute nodes, which has no `admin` role (ADR 21). */

import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import type { IniSections } from '../config/secret-encodings.ts';
import { keystonePasswordOptions } from '../clients/identity.ts';
import { keystoneCredential } from './application-credential.ts';
import { credentialTimestamp } from '../clients/credential-timestamp.ts';
import { pythonProgram } from '../../engine/asset.ts';

const id = 'node-user';

/** No upstream policy refers to this role. Only `nodeUserRule` and the patch `node-requests` give it a meaning. */
export const nodeRole = 'compute-node';

export const nodeUserRoles = ['service', nodeRole];

/** The oslo.policy check that matches the token of a compute node. */
export const nodeUserRule = `(role:service and role:${nodeRole})`;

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
