import { supportedReleases, type OpenStackRelease } from '../../src/machines/openstack/upgrade/releases.ts';

/**
 * The name of a fictional OpenStack release. In this release, Keystone, Glance and Neutron have a contract migration,
 * which removes old schema elements. Release 2026.2 can use the new schema until that migration runs.
 */
export const fakeReleaseName = '2099.1';

/** Adds the fake release to the operator's known releases. Returns a function that removes it. */
export function registerFakeRelease(): () => void {
  const known = supportedReleases as Record<string, OpenStackRelease>;
  known[fakeReleaseName] = {
    slurp: true,
    oldestComputeRelease: '2026.1',
    minPythonVersion: '3.11',
    contractMigrations: ['Keystone', 'Glance', 'Neutron'],
    compatibleWith: ['2026.2'],
  };
  return () => delete known[fakeReleaseName];
}
