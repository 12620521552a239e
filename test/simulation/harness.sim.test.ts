import { describe, expect, it } from 'vitest';
import { runFaultSchedule, generateFaultSchedule } from './random.ts';
import { runSimulation, type SimulationReport } from './simulation.ts';
import { serviceWorkloads } from './service-workloads.ts';

const requestsOf = ({ log }: SimulationReport): string[] =>
  log.map(({ number, verb, type, name, process }) => `${number} ${process.identity} ${verb} ${type.kind}/${name}`);

describe('the simulation', () => {
  it('sends the same requests and injects the same faults for the same seed', async () => {
    const first = await runFaultSchedule(generateFaultSchedule(7, serviceWorkloads));
    const second = await runFaultSchedule(generateFaultSchedule(7, serviceWorkloads));
    expect(first.log.length).toBeGreaterThan(0);
    expect(requestsOf(first)).toEqual(requestsOf(second));
    expect(first.faults).toEqual(second.faults);
  });

  // Regression test. Random runs hit this combination of faults about once in several thousand runs.
  it('does not rerun an old schema migration when the new leader has a stale cache', async () => {
    const upgrade = serviceWorkloads.find(({ name }) => name === 'keystone upgrade')!;
    let deliveredEvents = 0;
    const report = await runSimulation(upgrade, {
      seed: 1,
      size: 2,
      faultProfile: {
        // The standby never receives the event with the new image. Then the leader pauses and loses its lease.
        event: (_, process) => (process === 'operator-2' && deliveredEvents++ === 0 ? 'silent' : undefined),
        request: ({ verb, type, process }) =>
          process.identity === 'operator-1' && verb === 'apply' && type.kind === 'Deployment'
            ? 'pause after'
            : undefined,
        latencyMs: () => 1,
        lagMs: () => 0,
      },
    });
    expect(report.faults.map(({ fault }) => fault)).toEqual(['silent', 'pause after']);
    expect(report.violations).toEqual([]);
    // Expects one deletion and two creations of the db-sync Job. The Job for the new image replaces the old Job exactly
    // once.
    expect(report.counts.get('deleted Job/cloud/keystone-db-sync')).toBe(1);
    expect(report.counts.get('created Job/cloud/keystone-db-sync')).toBe(2);
  });
});
