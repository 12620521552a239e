/** An inventory for the simulated control plane `c` that needs all three Jobs. */
export const inventorySpec = {
  controlPlaneRef: 'c',
  flavors: [{ name: 'small', vcpus: 1, memorySize: '2Gi' }],
  images: [
    { name: 'linux', sourceURL: 'https://example.org/a', checksum: `sha256:${'0'.repeat(64)}`, diskFormat: 'raw' },
  ],
  projects: [{ name: 'team' }],
  accounts: [{ name: 'ci', project: 'team' }],
};
