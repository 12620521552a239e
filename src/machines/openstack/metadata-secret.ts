/**
 * Identifies the shared secret with which Neutron's metadata agent authenticates to Nova's metadata API. The Neutron
 * resource owns the Secret.
 */
export const metadataProxySecret = {
  id: 'metadata-secret',
  key: 'secret',
  nameFor: (neutron: string): string => `${neutron}-metadata-secret`,
} as const;
