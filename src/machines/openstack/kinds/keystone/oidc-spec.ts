/** The field `spec.oidc` of Keystone, and the identifiers that clients such as Horizon need. */

import * as z from 'zod';
import { patternStringField, secretNameField, singleLineField } from '../../../resources/field-validation.ts';
import { domainNameField, grantFields } from './external-identity-spec.ts';

export const oidcIdentityProviderId = 'oidc';

/** The ID of the federation protocol. Keystone's default `[auth] methods` include it. */
export const oidcProtocol = 'mapped';

const claimField = (name: string) =>
  patternStringField(
    128,
    /^[A-Za-z][A-Za-z0-9_:/.-]*$/,
    `${name} must be the name of a top-level claim, such as groups or email`,
  );

/** The schema of the base URL of a dashboard. */
export const dashboardUrlField = patternStringField(
  255,
  /^https?:\/\/[A-Za-z0-9.:[\]-]+(\/[A-Za-z0-9._~-]+)*$/,
  'a dashboard URL must be the base URL of Horizon without a trailing slash, such as https://horizon.example.org',
);

export const oidcField = z
  .strictObject({
    issuer: patternStringField(
      255,
      /^https:\/\/[A-Za-z0-9.-]+(:[0-9]{1,5})?(\/([A-Za-z0-9_~-][A-Za-z0-9._~-]*)?)*$/,
      'issuer must be an https URL without the suffix /.well-known/openid-configuration, such as https://sso.example.org/realms/main',
    ).describe('Issuer URL of the provider. It must equal the `iss` claim exactly, including any trailing slash.'),
    clientID: patternStringField(
      255,
      /^[A-Za-z0-9][A-Za-z0-9._:@/-]*$/,
      'clientID must start with a letter or digit and contain only letters, digits and the characters . _ : @ / -',
    ).describe('ID of the client that is registered for Keystone at the provider.'),
    secretName: secretNameField().describe(
      'Name of a Secret that contains the client secret in the key `clientSecret`.',
    ),
    caSecretName: secretNameField()
      .optional()
      .describe(
        "Name of a Secret that contains the provider's CA in the key `ca.crt`. Defaults to the CAs of the image.",
      ),
    displayName: singleLineField('displayName', 64)
      .optional()
      .describe('Name of the provider on the sign-in page of Horizon.'),
    domain: domainNameField
      .default('sso')
      .describe('Keystone domain of the users. The operator creates it. Defaults to sso.'),
    scopes: z
      .array(patternStringField(128, /^[A-Za-z0-9._:/-]+$/, 'each scope must be one word, such as groups'))
      .max(16)
      .default(['profile', 'email'])
      .describe('Scopes that a browser sign-in requests in addition to openid. Defaults to profile and email.'),
    usernameClaim: claimField('usernameClaim')
      .default('preferred_username')
      .describe(
        'Claim that provides the user name. The `sub` claim identifies the user. Defaults to preferred_username.',
      ),
    mapping: z
      .array(
        z.strictObject({
          claim: claimField('claim')
            .default('groups')
            .describe(
              'Name of the OpenID Connect claim that must contain `value` for this entry to apply to a user. Defaults to groups.',
            ),
          value: patternStringField(
            255,
            /^[^\x00-\x20;]([^\x00-\x1f;]*[^\x00-\x20;])?$/,
            'value must be one value without a semicolon or surrounding spaces. Add one mapping entry for each value',
          ).describe('Value that the claim must equal, or contain if the claim is a list.'),
          ...grantFields,
        }),
      )
      .min(1)
      .max(256)
      .describe(
        'Rules that grant roles in projects. A user gets the roles of every matching entry, and cannot sign in if no entry matches.',
      ),
    dashboardURLs: z
      .array(dashboardUrlField)
      .max(8)
      .optional()
      .describe(
        'Base URLs of the dashboards to which Keystone may send a token after a browser sign-in. A control plane also trusts the public URL of its own Horizon.',
      ),
  })
  .optional()
  .describe(
    'OpenID Connect provider whose users can sign in. The OIDCAvailable condition reports whether the provider responds and the mapping is applied.',
  );

export type OidcSpec = NonNullable<z.output<typeof oidcField>>;
