import { describe, expect, it } from 'vitest';
import { runSchedule, scheduleOf } from './random.ts';
import { simulate, type Report } from './simulation.ts';
import { workloads } from './workloads.ts';

const requestsOf = ({ log }: Report): string[] =>
  log.map(({ number, verb, type, name, process }) => `${number} ${process.identity} ${verb} ${type.kind}/${name}`);

describe('the simulation', () => {
  it('sends the same requests and injects the same faults for the same seed', async () => {
    const first = await runSchedule(scheduleOf(7, workloads));
    const second = await runSchedule(scheduleOf(7, workloads));
    expect(first.log.length).toBeGreaterThan(0);
    expect(requestsOf(first)).toEqual(requestsOf(second));
    expect(first.faults).toEqual(second.faults);
  });

  // What random runs have found, once in some thousands: kept as the faults that bring it about.
  it('does not let a leader with an old view of a resource run its old schema change again', async () => {
    const upgrade = workloads.find(({ name }) => name === 'keystone upgrade')!;
    let heard = 0;
    const report = await simulate(upgrade, {
      seed: 1,
      size: 2,
      weather: {
        // Who stands by never hears of the new image; then the one that leads stands still.
        event: (_, process) => (process === 'operator-2' && heard++ === 0 ? 'silent' : undefined),
        request: ({ verb, type, process }) =>
          process.identity === 'operator-1' && verb === 'apply' && type.kind === 'Deployment'
            ? 'pause after'
            : undefined,
        latencyMs: () => 1,
        lagMs: () => 0,
      },
    });
    expect(report.faults.map((fault) => fault.split(' at ')[0])).toEqual(['silent', 'pause after']);
    expect(report.breaches).toEqual([]);
    // The one of the old image, and no other.
    expect(report.counts.get('deleted Job/cloud/keystone-db-sync')).toBe(1);
    expect(report.counts.get('created Job/cloud/keystone-db-sync')).toBe(2);
  });
});
