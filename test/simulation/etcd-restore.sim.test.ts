// @module-tag data-safety
import { describe, expect, it } from 'vitest';
import { etcdRestoreWorkloads, etcdRestoreBaselineWorkloads } from './etcd-restore-workloads.ts';
import { runSimulation } from './simulation.ts';
import { describeCampaign } from './suite.ts';

describeCampaign('etcd-restore');

describe('an etcd restore while the operator is running', () => {
  it.each(
    etcdRestoreWorkloads.map((workload, index) => ({
      workload,
      baselineWorkload: etcdRestoreBaselineWorkloads[index]!,
      name: workload.name,
    })),
  )('reaches the same state as a run without the restore: $name', async ({ workload, baselineWorkload }) => {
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
