/** The name, images and links with which a site brands Horizon. */

import * as z from 'zod';
import { patternStringField } from '../../../resources/field-validation.ts';

/** The length of a data URL for an image of about 24 KiB. All three images must fit in the size limit of a spec. */
const maxImageLength = 32_768;

const base64 = '([A-Za-z0-9+/]{4})+([A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?';
/** These prefixes include the first bytes of the file. Those of a PNG file end with its width and height. */
const [png, svg, ico] = [
  'png;base64,iVBORw0KGgoAAAANSUhEUgAA[A-Za-z0-9+/]{8}',
  'svg[+]xml;base64,',
  'x-icon;base64,AAAB',
];

const imageField = (formats: readonly string[], message: string) =>
  patternStringField(maxImageLength, new RegExp(`^data:image/(${formats.join('|')})${base64}$`), message).optional();

const logoField = imageField(
  [png, svg],
  'a logo must be an SVG or PNG file as a data URL on one line, which starts with data:image/svg+xml;base64, or data:image/png;base64,',
);

const linkField = patternStringField(
  255,
  /^(https?:\/\/|mailto:)[!-~]+$/,
  'a link must be an http, https or mailto URL without spaces, such as https://docs.example.org',
).optional();

export const brandingField = z
  .strictObject({
    siteName: patternStringField(64, /^[^\x00-\x1f]+$/, 'siteName must be one line of text')
      .optional()
      .describe('Name of the cloud in the title of each page. Defaults to OpenStack Dashboard.'),
    logo: logoField.describe(
      'Logo in the page header, as a base64 data URL of an SVG or PNG file. If set, users cannot select the Material theme, which has a fixed logo.',
    ),
    signInLogo: logoField.describe('Logo on the sign-in page, in the same format as logo. Defaults to logo.'),
    favicon: imageField(
      [png, ico],
      'favicon must be an ICO or PNG file as a data URL on one line, which starts with data:image/x-icon;base64, or data:image/png;base64,',
    ).describe('Icon of the browser tab, as a base64 data URL of an ICO or PNG file.'),
    helpURL: linkField.describe('Target of Help in the user menu. Defaults to https://docs.openstack.org/.'),
    supportURL: linkField.describe('Target of Report Bug in the user menu. If omitted, the menu has no such item.'),
  })
  .optional()
  .describe('Name, images and links that replace those of OpenStack in the dashboard.');

/** Returns the Django settings of a branding and its entries of `HORIZON_CONFIG`. JSON omits the undefined ones. */
export function renderBranding(branding: z.output<typeof brandingField> = {}) {
  const { siteName, logo, signInLogo = logo, favicon, helpURL, supportURL } = branding;
  return {
    settings: {
      SITE_BRANDING: siteName,
      // `build_static_files.py` writes each image over the file with this name in `dashboard/img`.
      BRANDING_IMAGES: { 'logo.svg': logo, 'logo-splash.svg': signInLogo, 'favicon.ico': favicon },
      AVAILABLE_THEMES: logo === undefined ? undefined : [['default', 'Default', 'themes/default']],
    },
    horizonConfig: { help_url: helpURL, bug_url: supportURL },
  };
}
