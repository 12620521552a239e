import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { describe, expect, it, onTestFinished } from 'vitest';
import { byTier, everyNthInGate, firstSeed } from '../support/tier.ts';
import { simulationCampaigns } from './campaigns.ts';
import type { SimulationWorkload } from './workload.ts';
import { runFaultSchedule, generateFaultSchedule } from './random.ts';
import { runSimulation, type SimulationReport } from './simulation.ts';
import { serviceWorkloads } from './service-workloads.ts';
import { observeCustomResource } from '../../src/machines/engine/promotion.ts';

const requestsOf = ({ log }: SimulationReport): string[] =>
  log.map(({ number, verb, type, name, process }) => `${number} ${process.identity} ${verb} ${type.kind}/${name}`);

/** ECDSA signatures are random. Until the test ends, equal certificates get equal signatures. */
function reuseSignatures(): void {
  const { sign } = crypto;
  const signatures = new Map<string, Buffer>();
  const install = (replacement: unknown): void => {
    Object.assign(crypto, { sign: replacement });
    syncBuiltinESMExports();
  };
  install((algorithm: string | null, data: Buffer, key: crypto.SignKeyObjectInput) => {
    const id = data.toString('base64');
    if (!signatures.has(id)) signatures.set(id, sign(algorithm, data, key));
    return signatures.get(id);
  });
  onTestFinished(() => install(sign));
}

async function traceRun(seed: number, workloads: readonly SimulationWorkload[], observe: typeof observeCustomResource) {
  const writes: string[] = [];
  const report = await runFaultSchedule(generateFaultSchedule(seed, workloads), { observe }, ({ type, object }, time) =>
    writes.push(
      `${time} ${type} ${object.kind}/${object.metadata.name} ${crypto.hash('sha1', JSON.stringify(object))}`,
    ),
  );
  return { writes, requests: requestsOf(report), faults: report.faults };
}

const comparedRuns = Object.entries(simulationCampaigns).flatMap(([name, { workloads }]) =>
  Array.from(
    { length: byTier({ gate: 1, nightly: 3, onDemand: 20 }) },
    (_, run) => [name, firstSeed + run, workloads] as const,
  ),
);

describe('the simulation', () => {
  it.each(everyNthInGate(comparedRuns.length, comparedRuns))(
    'has the same requests, faults and writes with and without the observation cache (%s, seed %i)',
    async (_, seed, workloads) => {
      reuseSignatures();
      const cached = await traceRun(seed, workloads, observeCustomResource);
      const uncached = await traceRun(seed, workloads, (kind, cr, snapshot) =>
        observeCustomResource(kind, cr, snapshot),
      );
      expect(cached.requests.length).toBeGreaterThan(0);
      expect(cached).toEqual(uncached);
    },
  );

  // Regression test. Random runs hit this combination of faults about once in several thousand runs.
  it('does not rerun an old schema migration when the new leader has a stale cache', async () => {
    const upgrade = serviceWorkloads.find(({ name }) => name === 'keystone upgrade')!;
    let deliveredEvents = 0;
    const report = await runSimulation(upgrade, {
      seed: 1,
      size: 2,
      faultProfile: {
        // The standby never receives the event with the new image. Then the leader pauses and loses its lease.
        event: (_, process) => (process === 'operator-2' && deliveredEvents++ === 0 ? 'watch-stop' : undefined),
        request: ({ verb, type, process }) =>
          process.identity === 'operator-1' && verb === 'apply' && type.kind === 'Deployment'
            ? 'operator-pause-after'
            : undefined,
        latencyMs: () => 1,
        lagMs: () => 0,
      },
    });
    expect(report.faults.map(({ fault }) => fault)).toEqual(['watch-stop', 'operator-pause-after']);
    expect(report.violations).toEqual([]);
    // Expects one deletion and two creations of the db-sync Job. The Job for the new image replaces the old Job exactly
    // once.
    expect(report.counts.get('deleted Job/cloud/keystone-db-sync')).toBe(1);
    expect(report.counts.get('created Job/cloud/keystone-db-sync')).toBe(2);
  });
});
