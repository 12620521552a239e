import { clouds } from './clouds.ts';
import { dataCloudWorkloads, dataWorkloads } from './data.ts';
import { driftWorkloads } from './drift.ts';
import { members } from './members.ts';
import { rewinds } from './rewind.ts';
import type { Workload } from './workload.ts';
import { workloads } from './workloads.ts';

/** How much of a campaign one test tier runs, in addition to one fault-free run of each workload. */
export interface SampleSize {
  /** Number of random runs, on consecutive seeds. */
  readonly randomRuns: number;
  /** Runs one in this many single faults of each workload, and at least one. Absent: none. */
  readonly faultStride?: number;
  /** The same for pauses of the leader while a second process is on standby. */
  readonly pauseStride?: number;
}

export interface Campaign {
  /** A seed selects a workload by index, so a change to this list changes the run that each seed produces. */
  readonly workloads: readonly Workload[];
  readonly gate: SampleSize;
  readonly nightly: SampleSize;
}

export const campaigns = {
  services: {
    workloads,
    gate: { randomRuns: 60, faultStride: 600, pauseStride: 200 },
    nightly: { randomRuns: 1600, faultStride: 40, pauseStride: 20 },
  },
  drift: { workloads: driftWorkloads, gate: { randomRuns: 15 }, nightly: { randomRuns: 500 } },
  data: { workloads: dataWorkloads, gate: { randomRuns: 25 }, nightly: { randomRuns: 320 } },
  'etcd-restore': { workloads: rewinds, gate: { randomRuns: 8 }, nightly: { randomRuns: 120 } },
  clusters: { workloads: members, gate: { randomRuns: 10 }, nightly: { randomRuns: 100 } },
  clouds: { workloads: clouds, gate: { randomRuns: 10 }, nightly: { randomRuns: 160, faultStride: 1400 } },
  'cloud-data': { workloads: dataCloudWorkloads, gate: { randomRuns: 2 }, nightly: { randomRuns: 20 } },
} as const satisfies Record<string, Campaign>;

export type CampaignName = keyof typeof campaigns;
