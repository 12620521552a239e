import { buildDeletionWorkloads } from './deletions.ts';
import { foreignWriterWorkloads } from './foreign.ts';
import { backupRestoreWorkloads } from './restores.ts';
import { nameConflictWorkloads } from './strangers.ts';
import { cloudRevertWorkloads } from './taken-back-clouds.ts';
import { revertedChangeWorkloads } from './taken-back.ts';
import type { SimulationWorkload } from './workload.ts';
import { serviceFixtures } from './workloads.ts';

/** What becomes of data, and whose it is: `--data`. */
export const dataSafetyWorkloads: readonly SimulationWorkload[] = [
  ...revertedChangeWorkloads,
  ...buildDeletionWorkloads(serviceFixtures),
  ...nameConflictWorkloads,
  ...backupRestoreWorkloads,
  ...foreignWriterWorkloads,
];

/** The same of the other kinds and of whole clouds: `--data --clouds`. */
export const cloudDataSafetyWorkloads: readonly SimulationWorkload[] = cloudRevertWorkloads;
