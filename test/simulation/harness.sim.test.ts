import { describe, expect, it } from 'vitest';
import { runFaultSchedule, generateFaultSchedule } from './random.ts';
import { runSimulation, type SimulationReport } from './simulation.ts';
import { serviceWorkloads } from './workloads.ts';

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

  // What random runs have found, once in some thousands: kept as the faults that bring it about.
  it('does not let a leader with an old view of a resource run its old schema change again', async () => {
    const upgrade = serviceWorkloads.find(({ name }) => name === 'keystone upgrade')!;
    let deliveredEvents = 0;
    const report = await runSimulation(upgrade, {
      seed: 1,
      size: 2,
      faultProfile: {
        // Who stands by never hears of the new image; then the one that leads stands still.
        event: (_, process) => (process === 'operator-2' && deliveredEvents++ === 0 ? 'silent' : undefined),
        request: ({ verb, type, process }) =>
          process.identity === 'operator-1' && verb === 'apply' && type.kind === 'Deployment'
            ? 'pause after'
            : undefined,
        latencyMs: () => 1,
        lagMs: () => 0,
      },
    });
    expect(report.faults.map((fault) => fault.split(' at ')[0])).toEqual(['silent', 'pause after']);
    expect(report.violations).toEqual([]);
    // The one of the old image, and no other.
    expect(report.counts.get('deleted Job/cloud/keystone-db-sync')).toBe(1);
    expect(report.counts.get('created Job/cloud/keystone-db-sync')).toBe(2);
  });
});
