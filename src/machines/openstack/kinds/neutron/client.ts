import { internalApiUrl, type ApiServiceRef } from '../../clients/api.ts';

/** The details of Neutron that Nova needs: the API address, the provider networks and the metadata secret. */

export type { NetworksSpec } from './networks.ts';

export const neutronApiPort = 9696;

/** Returns the cluster-internal URL of the given Neutron's API. */
export function neutronApiUrl(api: ApiServiceRef): string {
  return internalApiUrl(api, 'server', neutronApiPort);
}

/**
 * Identifies the shared secret with which Neutron's metadata agent authenticates to Nova's metadata API. The Neutron
 * resource owns the Secret.
 */
export const metadataProxySecret = {
  id: 'metadata-secret',
  key: 'secret',
  nameFor: (neutron: string): string => `${neutron}-metadata-secret`,
} as const;
