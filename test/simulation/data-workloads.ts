import { buildDeletionWorkloads } from './deletion-workloads.ts';
import { foreignWriterWorkloads } from './foreign-writer-workloads.ts';
import { backupRestoreWorkloads } from './backup-restore-workloads.ts';
import { nameConflictWorkloads } from './name-conflict-workloads.ts';
import { cloudRevertWorkloads } from './control-plane-revert-workloads.ts';
import { revertedChangeWorkloads } from './revert-workloads.ts';
import type { SimulationWorkload } from './workload.ts';
import { serviceFixtures } from './service-workloads.ts';

/** Test scenarios for data retention and object ownership. They form the `data` simulation campaign. */
export const dataSafetyWorkloads: readonly SimulationWorkload[] = [
  ...revertedChangeWorkloads,
  ...buildDeletionWorkloads(serviceFixtures),
  ...nameConflictWorkloads,
  ...backupRestoreWorkloads,
  ...foreignWriterWorkloads,
];

/**
 * Test scenarios for the data safety of Glance, Nova and whole control planes. They form the `cloud-data` simulation
 * campaign.
 */
export const cloudDataSafetyWorkloads: readonly SimulationWorkload[] = cloudRevertWorkloads;
