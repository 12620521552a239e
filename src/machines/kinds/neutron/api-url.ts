import { internalApiUrl, type ApiServiceRef } from '../../openstack/api.ts';

export const neutronApiPort = 9696;

/** Returns the cluster-internal URL of the given Neutron's API. */
export function neutronApiUrl(api: ApiServiceRef): string {
  return internalApiUrl(api, 'server', neutronApiPort);
}
