/** The test cases for vendor data and for the settings of Horizon. */
import { testBranding } from '../../support/branding.ts';
import {
  celRuleMatching,
  invalidValueCase,
  objectFieldCases,
  stringFieldCases,
  type FieldValidationCases,
  durationFieldCases,
} from './field-cases.ts';
import { itemOf, listCases, notABoolean } from './node-groups.ts';

const entries = (length: number): object => Object.fromEntries(Array.from({ length }, (_, i) => [`key-${i}`, '']));

export const vendorDataCases: FieldValidationCases = {
  invalid: [
    invalidValueCase('vendorData.cloud-init', {}, 'must be of type string: "object"'),
    invalidValueCase('vendorData.cloud-init', 'x'.repeat(16_385), 'may not be more than 16384'),
    invalidValueCase('vendorData', entries(9), 'at most 8 items'),
    invalidValueCase('vendorData', '{}', 'must be of type object: "string"'),
  ],
  typical: { 'cloud-init': '#cloud-config\nntp: { servers: [192.0.2.123] }\n' },
  boundary: entries(8),
};

const { logo: svg, signInLogo: png } = testBranding;
const invalidImages = ['', 'https://example.org/logo.png', `${png}\n`, png.slice(0, -1), svg.replace('svg+xml', 'png')];
const invalidLinks = ['', 'docs.example.org', 'javascript:alert(1)', 'https://example.org/a b'];

const brandingCases = (
  name: keyof typeof testBranding,
  max: number,
  invalid: readonly string[],
  boundary = testBranding[name],
) => stringFieldCases(`branding.${name}`, max, invalid, { typical: testBranding[name], boundary });

const launchDefaultCases = (name: string) => ({
  invalid: [notABoolean(`launchDefaults.${name}`)],
  typical: true,
  boundary: false,
});

export const horizonSettingCases: Readonly<Record<string, FieldValidationCases>> = {
  branding: objectFieldCases('branding', {
    siteName: brandingCases('siteName', 64, ['', 'a\nb']),
    logo: brandingCases('logo', 32_768, invalidImages, `data:image/svg+xml;base64,${'A'.repeat(32_740)}`),
    signInLogo: brandingCases('signInLogo', 32_768, invalidImages),
    favicon: brandingCases('favicon', 32_768, [...invalidImages, svg], 'data:image/x-icon;base64,AAABAAEA'),
    helpURL: brandingCases('helpURL', 255, invalidLinks),
    supportURL: brandingCases('supportURL', 255, invalidLinks),
  }),
  sessionTimeout: durationFieldCases('sessionTimeout', '1m', '24h'),
  signInDomains: {
    invalid: [
      ...listCases('signInDomains', 32, String),
      ...stringFieldCases(itemOf('signInDomains'), 64, ['', 'a\nb'], {}).invalid,
      invalidValueCase('signInDomains', ['staff'], celRuleMatching("'Default' in self")),
    ],
    typical: ['staff', 'Default'],
    boundary: ['Default'],
  },
  launchDefaults: objectFieldCases('launchDefaults', {
    createVolume: launchDefaultCases('createVolume'),
    configDrive: launchDefaultCases('configDrive'),
  }),
};
