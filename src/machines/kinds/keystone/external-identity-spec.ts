/** The fields that `spec.ldap` and `spec.oidc` share. */

import { z } from 'zod';
import type { SecretValueRef } from '../../engine/secret-template.ts';
import { celValidations, objectNameField, patternStringField } from '../../resources/field-validation.ts';

/** Returns the schema of a reference to one key of a user-provided Secret. */
export function secretKeyField(defaultKey: string) {
  return z.strictObject({
    name: objectNameField('a Secret in this namespace').describe('Name of the Secret.'),
    key: patternStringField(
      63,
      /^[A-Za-z0-9._-]+$/,
      'key must contain only letters, digits, dots, underscores and hyphens',
    )
      .default(defaultKey)
      .describe(`Key in the Secret. Defaults to ${defaultKey}.`),
  });
}

export type SecretKey = z.output<ReturnType<typeof secretKeyField>>;

export function userSecretValue({ name, key }: SecretKey, encoding: SecretValueRef['encoding']): SecretValueRef {
  return { secret: name, key, providedBy: 'user', encoding };
}

/** Returns the schema of a name or a value that has no line breaks and no surrounding whitespace. */
export function singleLineField(name: string, maxLength: number) {
  return patternStringField(
    maxLength,
    /^[^\x00-\x20]([^\x00-\x1f]*[^\x00-\x20])?$/,
    `${name} must be one line of text that does not start or end with a space`,
  );
}

const defaultDomainMessage =
  'domain must not be Default, because that domain holds the admin user and the service users. Choose another name, such as corp';

/** The name of a Keystone domain for external users. It becomes part of a file name. */
export const domainNameField = z
  .string()
  .max(64)
  .regex(/^[A-Za-z0-9]+([._-][A-Za-z0-9]+)*$/)
  .refine((name) => name.toLowerCase() !== 'default', defaultDomainMessage)
  .meta(
    celValidations(
      {
        rule: "self.matches('^[A-Za-z0-9]+([._-][A-Za-z0-9]+)*$')",
        message:
          'domain must consist of letters and digits, optionally separated by dots, underscores or hyphens, such as corp',
      },
      { rule: "!self.matches('(?i)^default$')", message: defaultDomainMessage },
    ),
  );

/** The fields of a mapping entry that describe the access that it grants. */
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
