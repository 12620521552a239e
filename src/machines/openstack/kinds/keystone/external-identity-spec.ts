/** The fields that `spec.ldap` and `spec.oidc` share. */

import * as z from 'zod';
import { celValidations, singleLineField } from '../../../resources/field-validation.ts';

const domainPattern = /^[a-z0-9]+([._-][a-z0-9]+)*$/;
const domainFormat = 'domain must be a lowercase name, such as corp or example.org';
const reservedDomain = 'domain must not be default or federated, which Keystone reserves. Use a name such as corp';

/**
 * The schema of the name of a Keystone domain for LDAP or OpenID Connect users. The name must be lowercase, because
 * Keystone ignores case. It must also be valid in a file name, as in `keystone.<domain>.conf`.
 */
export const domainNameField = z
  .string()
  .max(64)
  .regex(domainPattern, domainFormat)
  .refine((name) => name !== 'default' && name !== 'federated', reservedDomain)
  .meta(
    celValidations(
      { rule: `self.matches(r'${domainPattern.source}')`, message: domainFormat },
      { rule: "!(self in ['default', 'federated'])", message: reservedDomain },
    ),
  );

/** The fields that specify which project and roles an entry of an LDAP or OpenID Connect `mapping` grants. */
export const grantFields = {
  project: singleLineField('project', 64).describe(
    'Name of the project. The operator creates the project if it does not exist, and never deletes it.',
  ),
  projectDomain: singleLineField('projectDomain', 64)
    .optional()
    .describe('Name of an existing domain that contains the project. Defaults to the domain of the users.'),
  roles: z
    .array(singleLineField('each role', 64))
    .min(1)
    .max(8)
    .default(['member'])
    .describe('Names of existing roles that the users get in the project. Defaults to member.'),
};
