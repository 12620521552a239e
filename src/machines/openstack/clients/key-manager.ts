/**
 * Configures Castellan, the library through which Cinder, Glance and Nova call Barbican. It finds Barbican in the
 * catalog when it needs a key, so the options do not depend on whether Barbican is deployed (ADR 23).
 * Source: `castellan/key_manager/barbican_key_manager.py`.
 */

import type { RenderContext } from '../../engine/render-context.ts';
import { apiCAFileOption } from '../tls/api-tls.ts';
import { getKeystoneRegion, keystoneDependencyUrl } from './identity.ts';
import type { IniSections } from '../config/secret-encodings.ts';

export function barbicanClientSection<Spec>(scope: RenderContext<Spec>): IniSections[string] {
  const { cafile } = apiCAFileOption(scope);
  return {
    barbican_endpoint_type: 'internal',
    barbican_region_name: getKeystoneRegion(scope),
    barbican_api_version: 'v1',
    // In Glance, Castellan exchanges the user's token at this URL to get the catalog.
    auth_endpoint: `${keystoneDependencyUrl(scope)}/v3`,
    // Castellan accepts the usual option `cafile`, but ignores it.
    ...(cafile && { verify_ssl_path: cafile }),
  };
}

/**
 * Returns the Castellan sections for a service that has a `[service_user]` section. With the service's token, Barbican
 * accepts a user token that expired during a long operation, such as the restore of a volume.
 */
export function barbicanSectionsWithServiceToken<Spec>(scope: RenderContext<Spec>): IniSections {
  return {
    barbican: { ...barbicanClientSection(scope), send_service_user_token: true },
    barbican_service_user: { auth_section: 'service_user' },
  };
}
