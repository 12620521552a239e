import { defaultRelease } from '../../../src/machines/openstack/upgrade/releases.ts';
import { byTier } from '../../support/tier.ts';

/**
 * The releases that are tested in addition to the default release. Set them with `RELEASES=2025.1,2025.2`. The gate has
 * none, so that it builds the images of one release.
 */
export const additionalTestedReleases = (
  process.env['RELEASES']?.split(',') ?? byTier<string[]>({ gate: [], nightly: ['2026.2'] })
).filter((release) => release !== defaultRelease);

export const allTestedReleases = [defaultRelease, ...additionalTestedReleases];
