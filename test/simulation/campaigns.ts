import type { TierValues } from '../support/tier.ts';
import { cloudWorkloads } from './control-plane-workloads.ts';
import { cloudDataSafetyWorkloads, dataSafetyWorkloads } from './data-workloads.ts';
import { driftWorkloads } from './drift-workloads.ts';
import { clusterWorkloads } from './cluster-workloads.ts';
import { etcdRestoreWorkloads } from './etcd-restore-workloads.ts';
import { featureWorkloads } from './feature-workloads.ts';
import type { SimulationWorkload } from './workload.ts';
import { serviceWorkloads } from './service-workloads.ts';

/** The number of simulation runs for one campaign (a group of test scenarios) in one test tier. */
export interface CampaignSampleSize {
  /** Number of random runs, on consecutive seeds. */
  readonly randomRuns: number;
  /**
   * Samples the runs that inject exactly one fault. A value of N tests every Nth possible fault, and at least one per
   * scenario. Omit it to skip these runs.
   */
  readonly faultStride?: number;
  /**
   * Samples the runs that pause the leader while a second process is on standby. A value of N tests every Nth possible
   * pause. Omit it to skip these runs.
   */
  readonly pauseStride?: number;
}

/** A group of test scenarios (workloads), with the number of simulation runs for each test tier. */
export interface SimulationCampaign extends TierValues<CampaignSampleSize> {
  /**
   * The test scenarios of the campaign. The seed of a random run selects one by index. Editing this list therefore
   * changes which run a seed produces.
   */
  readonly workloads: readonly SimulationWorkload[];
  /** The gate runs every Nth scenario without faults. Defaults to 1. The other tiers run all of them. */
  readonly faultFreeGateStride?: number;
}

export const simulationCampaigns = {
  services: {
    workloads: serviceWorkloads,
    gate: { randomRuns: 60, faultStride: 600, pauseStride: 200 },
    onDemand: { randomRuns: 1600, faultStride: 40, pauseStride: 20 },
  },
  drift: { workloads: driftWorkloads, gate: { randomRuns: 15 }, onDemand: { randomRuns: 500 } },
  data: { workloads: dataSafetyWorkloads, gate: { randomRuns: 25 }, onDemand: { randomRuns: 320 } },
  'etcd-restore': { workloads: etcdRestoreWorkloads, gate: { randomRuns: 8 }, onDemand: { randomRuns: 120 } },
  clusters: { workloads: clusterWorkloads, gate: { randomRuns: 10 }, onDemand: { randomRuns: 100 } },
  clouds: {
    workloads: cloudWorkloads,
    faultFreeGateStride: 3,
    gate: { randomRuns: 6 },
    onDemand: { randomRuns: 160, faultStride: 1400 },
  },
  features: {
    workloads: featureWorkloads,
    faultFreeGateStride: featureWorkloads.length,
    gate: { randomRuns: 0 },
  },
  'cloud-data': { workloads: cloudDataSafetyWorkloads, gate: { randomRuns: 2 }, onDemand: { randomRuns: 20 } },
} as const satisfies Record<string, SimulationCampaign>;

export type CampaignName = keyof typeof simulationCampaigns;
