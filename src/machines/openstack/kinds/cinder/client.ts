/** The API address of Cinder, for the services that use it. */

import { internalApiUrl, type ApiServiceRef } from '../../clients/api.ts';

export const cinderApiPort = 8776;

/** Returns the cluster-internal URL of the given Cinder's API, including the version. */
export function cinderApiUrl(api: ApiServiceRef): string {
  return `${internalApiUrl(api, 'api', cinderApiPort)}/v3`;
}
