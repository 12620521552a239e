import { expect, it } from 'vitest';
import { featureCombinations, features } from './feature-workloads.ts';
import { describeCampaign } from './suite.ts';

describeCampaign('features');

it('combines each value of a feature with each value of every other feature', () => {
  const names = Object.keys(features) as (keyof typeof features)[];
  for (const first of names)
    for (const second of names.filter((name) => name !== first)) {
      const pairs = new Set(featureCombinations.map((row) => `${row[first]} ${row[second]}`));
      expect(pairs.size, `${first} and ${second}`).toBe(features[first].length * features[second].length);
    }
});
