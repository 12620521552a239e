import { describe, expect, it } from 'vitest';
import { rewinds, straight } from './rewind.ts';
import { simulate } from './simulation.ts';
import { describeCampaign } from './suite.ts';

describeCampaign('etcd-restore');

describe('etcd that is put back to a copy under the operator', () => {
  it.each(rewinds.map((workload, index) => ({ workload, wished: straight[index]!, name: workload.name })))(
    'leaves what an undisturbed run of the same wishes has: $name',
    async ({ workload, wished }) => {
      for (const size of [1, 2]) {
        const [report, calm] = [
          await simulate(workload, { seed: 1, size, weather: undefined }),
          await simulate(wished, { seed: 1, size, weather: undefined }),
        ];
        expect(report.breaches).toEqual([]);
        expect(Object.fromEntries(report.state)).toEqual(Object.fromEntries(calm.state));
      }
    },
  );
});
