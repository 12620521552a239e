import { describe, expect, it } from 'vitest';
import { etcdRestoreWorkloads, etcdRestoreBaselineWorkloads } from './rewind.ts';
import { runSimulation } from './simulation.ts';
import { describeCampaign } from './suite.ts';

describeCampaign('etcd-restore');

describe('etcd that is put back to a copy under the operator', () => {
  it.each(
    etcdRestoreWorkloads.map((workload, index) => ({
      workload,
      baselineWorkload: etcdRestoreBaselineWorkloads[index]!,
      name: workload.name,
    })),
  )('leaves what an undisturbed run of the same wishes has: $name', async ({ workload, baselineWorkload }) => {
    for (const size of [1, 2]) {
      const [report, baseline] = [
        await runSimulation(workload, { seed: 1, size, faultProfile: undefined }),
        await runSimulation(baselineWorkload, { seed: 1, size, faultProfile: undefined }),
      ];
      expect(report.violations).toEqual([]);
      expect(Object.fromEntries(report.state)).toEqual(Object.fromEntries(baseline.state));
    }
  });
});
