import { supportedReleases, type OpenStackRelease } from '../../src/machines/parts/data/releases.ts';

/** A release of this name takes something away from the schema of Keystone; that of 2026.2 works until then. */
export const fakeReleaseName = '2099.1';

/** Has the operator know it; resolves to what takes it away again. */
export function registerFakeRelease(): () => void {
  const known = supportedReleases as Record<string, OpenStackRelease>;
  known[fakeReleaseName] = {
    slurp: true,
    oldestComputeRelease: '2026.1',
    minPythonVersion: '3.11',
    contractMigrations: ['Keystone'],
    compatibleWith: { '2026.2': ['Keystone'] },
  };
  return () => delete known[fakeReleaseName];
}
