import { cloudWorkloads } from './control-plane-workloads.ts';
import { cloudDataSafetyWorkloads, dataSafetyWorkloads } from './data-workloads.ts';
import { driftWorkloads } from './drift-workloads.ts';
import { clusterWorkloads } from './cluster-workloads.ts';
import { etcdRestoreWorkloads } from './etcd-restore-workloads.ts';
import type { SimulationWorkload } from './workload.ts';
import { serviceWorkloads } from './service-workloads.ts';

/** How much of a campaign one test tier runs, in addition to one fault-free run of each workload. */
export interface CampaignSampleSize {
  /** Number of random runs, on consecutive seeds. */
  readonly randomRuns: number;
  /** Runs one in this many single faults of each workload, and at least one. If it is omitted, no single faults run. */
  readonly faultStride?: number;
  /** Runs one in this many leader pauses, with a second process on standby. If it is omitted, no pauses run. */
  readonly pauseStride?: number;
}

/** A group of workloads and the number of runs that each test tier performs on them. */
export interface SimulationCampaign {
  /** A seed selects a workload by index, so a change to this list changes the run that each seed produces. */
  readonly workloads: readonly SimulationWorkload[];
  readonly gate: CampaignSampleSize;
  readonly nightly: CampaignSampleSize;
}

export const simulationCampaigns = {
  services: {
    workloads: serviceWorkloads,
    gate: { randomRuns: 60, faultStride: 600, pauseStride: 200 },
    nightly: { randomRuns: 1600, faultStride: 40, pauseStride: 20 },
  },
  drift: { workloads: driftWorkloads, gate: { randomRuns: 15 }, nightly: { randomRuns: 500 } },
  data: { workloads: dataSafetyWorkloads, gate: { randomRuns: 25 }, nightly: { randomRuns: 320 } },
  'etcd-restore': { workloads: etcdRestoreWorkloads, gate: { randomRuns: 8 }, nightly: { randomRuns: 120 } },
  clusters: { workloads: clusterWorkloads, gate: { randomRuns: 10 }, nightly: { randomRuns: 100 } },
  clouds: { workloads: cloudWorkloads, gate: { randomRuns: 10 }, nightly: { randomRuns: 160, faultStride: 1400 } },
  'cloud-data': { workloads: cloudDataSafetyWorkloads, gate: { randomRuns: 2 }, nightly: { randomRuns: 20 } },
} as const satisfies Record<string, SimulationCampaign>;

export type CampaignName = keyof typeof simulationCampaigns;
