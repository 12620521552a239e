import { defaultRelease } from '../../../src/machines/openstack/upgrade/releases.ts';

/** The releases that are tested in addition to the default release. Set them with `RELEASES=2025.1,2025.2`. */
export const additionalTestedReleases = (process.env['RELEASES'] ?? '2026.2')
  .split(',')
  .filter((release) => release !== defaultRelease);

export const allTestedReleases = [defaultRelease, ...additionalTestedReleases];
