import { cloudWorkloads } from './control-plane-workloads.ts';
import { cloudDataSafetyWorkloads, dataSafetyWorkloads } from './data-workloads.ts';
import { driftWorkloads } from './drift-workloads.ts';
import { clusterWorkloads } from './cluster-workloads.ts';
import { etcdRestoreWorkloads } from './etcd-restore-workloads.ts';
import type { SimulationWorkload } from './workload.ts';
import { serviceWorkloads } from './service-workloads.ts';

/**
 * The number of simulation runs that a test tier (gate or nightly) performs for a campaign, which is a group of test
 * scenarios. One fault-free run of each scenario is always added.
 */
export interface CampaignSampleSize {
  /** Number of random runs, on consecutive seeds. */
  readonly randomRuns: number;
  /**
   * The sampling interval for runs that inject exactly one fault. With N, one in N of a scenario's possible faults is
   * tested, and at least one. If it is omitted, none are tested.
   */
  readonly faultStride?: number;
  /**
   * The sampling interval for runs that pause the leader while a second process is on standby. With N, one in N of the
   * possible pauses is tested. If it is omitted, none are tested.
   */
  readonly pauseStride?: number;
}

/**
 * A group of test scenarios (workloads), and how many simulation runs the gate tests and the nightly tests perform on
 * them.
 */
export interface SimulationCampaign {
  /**
   * The test scenarios of the campaign. A random run selects one by an index derived from its seed, so editing this
   * list changes the run that each seed produces.
   */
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
