import { buildDeletionWorkloads } from './deletion-workloads.ts';
import { foreignWriterWorkloads } from './foreign-writer-workloads.ts';
import { backupRestoreWorkloads } from './backup-restore-workloads.ts';
import { nameConflictWorkloads } from './name-conflict-workloads.ts';
import { cloudRevertWorkloads } from './control-plane-revert-workloads.ts';
import { revertedChangeWorkloads } from './revert-workloads.ts';
import type { SimulationWorkload } from './workload.ts';
import { serviceFixtures } from './service-workloads.ts';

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
