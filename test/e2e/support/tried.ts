import { defaultRelease } from '../../../src/machines/parts/data/releases.ts';

/** Releases that are tried besides the standard one: `RELEASES=2025.1,2025.2`. */
export const additionalTestedReleases = (process.env['RELEASES'] ?? '2026.2')
  .split(',')
  .filter((release) => release !== defaultRelease);

export const allTestedReleases = [defaultRelease, ...additionalTestedReleases];
