import * as z from 'zod';
import { commonServiceFields, dependencyRefField, patternStringField } from '../../config/spec-fields.ts';
import { disabledPatchesField, listPatches } from '../../patches/load.ts';
import { celValidations, durationField } from '../../../resources/field-validation.ts';
import { brandingField } from './branding.ts';
import { horizonPlugins, pluginRef } from './plugins.ts';

const { mariadbRef: _, memcachedRef: __, database: ___, ...sharedFields } = commonServiceFields;

const optionalRefField = (kind: string) => dependencyRefField(kind, kind.toLowerCase()).unwrap().optional();

const pluginRefFields = Object.fromEntries(
  horizonPlugins.map((plugin) => [
    pluginRef(plugin),
    optionalRefField(plugin.kind).describe(
      `Name of the ${plugin.kind} resource in the same namespace. Horizon shows the ${plugin.subject} panels if that resource exists.`,
    ),
  ]),
) as {};

/** The spec of Horizon. It has no database and no Keystone user, because it acts with the token of each user. */
export const horizonSpec = z.strictObject({
  ...sharedFields,
  disabledPatches: disabledPatchesField(listPatches()),
  cinderRef: optionalRefField('Cinder').describe(
    'Name of a Cinder resource in the same namespace. Horizon shows the panel for volume backups if that resource sets spec.backup.',
  ),
  ...pluginRefFields,
  publicEndpoint: patternStringField(
    255,
    /^https?:\/\/[A-Za-z0-9.:[\]-]+$/,
    'the dashboard URL must be an http or https URL without a path or a trailing slash, such as https://horizon.cloud.example.org',
  )
    .optional()
    .describe(
      'URL at which browsers open the dashboard. You must provide a proxy or load balancer that serves this URL. With an https URL, browsers send the session cookie only over HTTPS.',
    ),
  branding: brandingField,
  sessionTimeout: durationField(
    { min: '1m', max: '24h' },
    'Time without a request after which a session ends. A session also ends when its Keystone token expires. Defaults to 1h.',
  ).optional(),
  signInDomains: z
    .array(patternStringField(64, /^[^\x00-\x1f]+$/, 'a domain name must be one line of text'))
    .max(32)
    .meta({
      'x-kubernetes-list-type': 'set',
      ...celValidations({
        rule: "'Default' in self",
        message: 'signInDomains must include Default, the domain of the admin user and of kubectl openstack verify',
      }),
    })
    .optional()
    .describe(
      'Keystone domains that the sign-in page offers in a list, with the first one selected. Must include Default. If omitted, users type the name of their domain.',
    ),
  launchDefaults: z
    .strictObject({
      createVolume: z.boolean().optional().describe('Whether Create New Volume is selected. Defaults to true.'),
      configDrive: z.boolean().optional().describe('Whether Configuration Drive is selected. Defaults to false.'),
    })
    .optional()
    .describe('Initial values in the dialog Launch Instance.'),
  availability: sharedFields.availability.describe(
    'Tuning profile of the service: HA or Single. HA raises the CPU request of the Pods and closes connections to a lost node sooner. Defaults to Single.',
  ),
});

export type HorizonSpec = z.output<typeof horizonSpec>;
