/** The details of Designate that Neutron needs. */

import { internalApiUrl, type ApiServiceRef } from '../../clients/api.ts';

export const designateApiPort = 9001;

/** Returns the cluster-internal URL of the given Designate's API, including the version. */
export function designateApiUrl(api: ApiServiceRef): string {
  return `${internalApiUrl(api, 'api', designateApiPort)}/v2`;
}
