import { buildDeletionWorkloads } from './deletions.ts';
import { foreignWriterWorkloads } from './foreign.ts';
import { backupRestoreWorkloads } from './restores.ts';
import { nameConflictWorkloads } from './strangers.ts';
import { cloudRevertWorkloads } from './taken-back-clouds.ts';
import { revertedChangeWorkloads } from './taken-back.ts';
import type { SimulationWorkload } from './workload.ts';
import { serviceFixtures } from './workloads.ts';

/** Workloads of the `data` campaign, which tests data retention and object ownership. */
export const dataSafetyWorkloads: readonly SimulationWorkload[] = [
  ...revertedChangeWorkloads,
  ...buildDeletionWorkloads(serviceFixtures),
  ...nameConflictWorkloads,
  ...backupRestoreWorkloads,
  ...foreignWriterWorkloads,
];

/** Workloads of the `cloud-data` campaign, which tests data safety for Glance, Nova and whole control planes. */
export const cloudDataSafetyWorkloads: readonly SimulationWorkload[] = cloudRevertWorkloads;
