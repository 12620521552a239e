import * as fc from 'fast-check';
import { beforeEach, describe, expect, it } from 'vitest';
import type { KubeClient } from '../kube/client.ts';
import { ApiError } from '../kube/errors.ts';
import type { KubeObject } from '../kube/object.ts';
import { sleep, type Clock } from '../kube/clock.ts';
import { VirtualClock } from '../kube/virtual-clock.ts';
import { LeaderElector } from './leader-election.ts';
import { byTier } from '../../test/support/tier.ts';

let virtualClock: VirtualClock;
let server: LeaseServer;

beforeEach(() => {
  virtualClock = new VirtualClock();
  server = new LeaseServer();
});

/** A fake API server that stores one Lease with optimistic concurrency. */
class LeaseServer {
  stored: KubeObject | undefined;
  requests = 0;
  #version = 0;

  get(): KubeObject {
    this.requests++;
    if (this.stored === undefined) throw new ApiError('NotFound', 'no lease');
    return structuredClone(this.stored);
  }

  create(object: KubeObject): KubeObject {
    this.requests++;
    if (this.stored !== undefined) throw new ApiError('AlreadyExists', 'the lease already exists');
    return this.#store(object);
  }

  replace(object: KubeObject): KubeObject {
    this.requests++;
    if (this.stored === undefined) throw new ApiError('NotFound', 'no lease');
    if (this.stored.metadata.resourceVersion !== object.metadata.resourceVersion) throw new ApiError('Conflict', 'old');
    return this.#store(object);
  }

  get spec(): Record<string, unknown> {
    return this.stored?.['spec'] as Record<string, unknown>;
  }

  /** Simulates an etcd restore. The resourceVersion continues from that of the backup. */
  restore(backup: KubeObject | undefined): void {
    this.stored = backup;
    this.#version = Number(backup?.metadata.resourceVersion ?? 0);
  }

  #store(object: KubeObject): KubeObject {
    this.stored = structuredClone({
      ...object,
      metadata: { ...object.metadata, resourceVersion: `${++this.#version}` },
    });
    return structuredClone(this.stored);
  }
}

/** A simulated operator process. Its clock can be skewed, it can be paused, and its network can fail. */
class Process {
  readonly elector: LeaderElector;
  readonly events: string[] = [];
  readonly abort = new AbortController();
  network: 'up' | 'down' | 'drops responses' | 'hangs' = 'up';
  latencyMs = 0;
  #pausedUntil = 0;
  hasStopped = false;

  constructor(identity: string, { rate = 1, offset = 0 } = {}) {
    const clock: Clock = {
      now: () => virtualClock.now() * rate + offset,
      monotonic: () => virtualClock.monotonic() * rate + offset,
      after: (ms, run) => {
        let cancel = virtualClock.after(ms / rate, () => {
          cancel = virtualClock.after(this.#pausedUntil - virtualClock.monotonic(), run);
        });
        return () => cancel();
      },
    };
    const sendRequest = async (request: () => KubeObject): Promise<KubeObject> => {
      await sleep(virtualClock, this.latencyMs / 2);
      if (this.network === 'down') throw new ApiError('Network', 'down');
      if (this.network === 'hangs') return new Promise(() => {});
      const response = request();
      await sleep(virtualClock, this.latencyMs / 2);
      await sleep(virtualClock, this.#pausedUntil - virtualClock.monotonic());
      if (this.network === 'drops responses') throw new ApiError('Network', 'reset');
      return response;
    };
    const client = {
      get: () => sendRequest(() => server.get()),
      create: (_type: unknown, object: KubeObject) => sendRequest(() => server.create(object)),
      replace: (_type: unknown, object: KubeObject) => sendRequest(() => server.replace(object)),
    } as unknown as KubeClient;
    this.elector = new LeaderElector({
      client,
      clock,
      random: { bytes: () => new Uint8Array(), fraction: () => 0.5 },
      namespace: 'openstack-operator',
      name: 'leader',
      identity,
      onStartedLeading: () => this.events.push(`gained at ${virtualClock.monotonic()}`),
      onStoppedLeading: () => this.events.push(`lost at ${virtualClock.monotonic()}`),
      onVersionRegression: (reason) =>
        this.events.push(
          `went back: ${reason
            .match(/\d+/g)
            ?.toSorted((a, b) => Number(a) - Number(b))
            .join(' < ')}`,
        ),
      onError: (error) => this.events.push(`error ${(error as ApiError).reason}`),
    });
  }

  start(): this {
    this.hasStopped = false;
    void this.elector.run(this.abort.signal).then(() => (this.hasStopped = true));
    return this;
  }

  /** Suspends the process for `ms`. Its clock keeps running. */
  pause(ms: number): void {
    this.#pausedUntil = Math.max(this.#pausedUntil, virtualClock.monotonic() + ms);
  }

  /** Stops the process permanently without releasing the Lease. */
  crash(): void {
    this.pause(1e12);
  }
}

async function runFor(identity: string, ms: number): Promise<Process> {
  const started = new Process(identity).start();
  await virtualClock.advance(ms);
  return started;
}

describe('LeaderElector', () => {
  it('becomes the leader immediately if no Lease exists, and writes it as client-go does', async () => {
    const one = await runFor('one', 0);
    expect(one.elector.isLeader()).toBe(true);
    expect(one.elector.holder).toBe('one');
    expect(server.stored).toMatchObject({ apiVersion: 'coordination.k8s.io/v1', kind: 'Lease' });
    expect(server.spec).toEqual({
      holderIdentity: 'one',
      leaseDurationSeconds: 15,
      acquireTime: '2026-01-01T00:00:00.000000Z',
      renewTime: '2026-01-01T00:00:00.000000Z',
      leaseTransitions: 0,
    });
  });

  it('renews every two seconds with a single request', async () => {
    const one = await runFor('one', 0);
    const before = server.requests;
    await virtualClock.advance(100_000);
    expect(one.elector.isLeader()).toBe(true);
    expect(server.requests - before).toBe(50);
    expect(server.spec).toMatchObject({
      acquireTime: '2026-01-01T00:00:00.000000Z',
      renewTime: '2026-01-01T00:01:40.000000Z',
    });
    expect(one.events).toEqual(['gained at 0']);
  });

  it('leaves a second process waiting for as long as the first renews', async () => {
    await runFor('one', 0);
    const two = await runFor('two', 600_000);
    expect([two.elector.isLeader(), two.elector.holder, two.events]).toEqual([false, 'one', []]);
  });

  it('takes over within lease duration and one retry of a crash', async () => {
    const one = await runFor('one', 0);
    const two = await runFor('two', 60_500);
    one.crash();
    await virtualClock.advance(17_400);
    expect(two.elector.isLeader()).toBe(true);
    expect(server.spec).toMatchObject({ holderIdentity: 'two', leaseTransitions: 1 });
  });

  it('remains the leader and reports the regression when its own Lease is rolled back', async () => {
    const one = await runFor('one', 10_000);
    const backup = server.stored;
    await virtualClock.advance(90_000);
    server.restore(backup);
    await virtualClock.advance(2_000);
    expect([one.elector.isLeader(), one.events]).toEqual([true, ['gained at 0', 'went back: 6 < 51']]);
    await virtualClock.advance(60_000);
    expect([one.elector.isLeader(), one.events.length]).toEqual([true, 2]);
  });

  it.each([0, 500, 1_000, 1_500])(
    'does not lead based on a rolled-back Lease while another process is the leader (%i ms)',
    async (phase) => {
      const two = await runFor('two', 10_000);
      const backup = server.stored;
      two.pause(30_000);
      const one = await runFor('one', 30_000);
      two.start();
      await virtualClock.advance(60_000 + phase);
      expect([one.elector.isLeader(), two.elector.isLeader()]).toEqual([true, false]);
      server.restore(backup);
      for (let step = 0; step < 120; step++) {
        await virtualClock.advance(250);
        expect([one, two].filter(({ elector }) => elector.isLeader()).length, `at ${step}`).toBeLessThan(2);
      }
      expect([one.elector.isLeader(), two.elector.isLeader()]).toEqual([false, true]);
      expect(two.events.filter((line) => line.startsWith('went back'))).toHaveLength(1);
    },
  );

  it('takes over at its next attempt, within 2.5 s, when the leader stops cleanly', async () => {
    const one = await runFor('one', 0);
    const two = await runFor('two', 60_000);
    one.abort.abort();
    await virtualClock.advance(0);
    expect([one.hasStopped, one.elector.isLeader(), server.spec['holderIdentity']]).toEqual([true, false, '']);
    await virtualClock.advance(2_400);
    expect(two.elector.isLeader()).toBe(true);
    expect(one.events).toEqual(['gained at 0']);
  });

  it('waits a full lease duration for an unknown holder, regardless of the timestamps in the Lease', async () => {
    const spec = { holderIdentity: 'gone', leaseDurationSeconds: 15, renewTime: '2001-01-01T00:00:00.000000Z' };
    const metadata = { name: 'leader', namespace: 'openstack-operator' };
    server.create({ apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata, spec });
    const one = await runFor('one', 14_999);
    expect(one.elector.isLeader()).toBe(false);
    await virtualClock.advance(1);
    expect(one.elector.isLeader()).toBe(true);
  });

  it.each(['down', 'hangs', 'drops responses'] as const)(
    'stops leading 10 s after its last renewal and reports it (network: %s)',
    async (network) => {
      const one = await runFor('one', 20_000);
      one.network = network;
      await virtualClock.advance(9_999);
      expect(one.elector.isLeader()).toBe(true);
      await virtualClock.advance(1);
      expect(one.elector.isLeader()).toBe(false);
      expect(one.events.at(-1)).toBe('lost at 30000');
      expect(one.events).toContain(network === 'hangs' ? 'error Timeout' : 'error Network');
      expect(one.hasStopped).toBe(true);
    },
  );

  it('survives failures that leave time for another attempt before the renew deadline', async () => {
    const one = await runFor('one', 20_000);
    one.network = 'down';
    await virtualClock.advance(7_900);
    one.network = 'up';
    await virtualClock.advance(60_000);
    expect(one.elector.isLeader()).toBe(true);
    expect(one.events.filter((event) => event !== 'error Network')).toEqual(['gained at 0']);
  });

  it('ignores a renewal response that arrives after leadership is lost', async () => {
    const one = await runFor('one', 20_000);
    one.latencyMs = 9_500;
    await virtualClock.advance(10_000);
    expect(one.events.at(-1)).toBe('lost at 30000');
    await virtualClock.advance(1_600);
    expect(one.elector.isLeader()).toBe(false);
  });

  it('reports that it is not the leader after a long pause, before any timer has run', async () => {
    const one = await runFor('one', 20_000);
    one.pause(60_000);
    await virtualClock.advance(10_000);
    expect(one.elector.isLeader()).toBe(false);
  });

  it('stops leading immediately when it observes another holder', async () => {
    const one = await runFor('one', 0);
    server.replace({ ...server.get(), spec: { ...server.spec, holderIdentity: 'other' } });
    await virtualClock.advance(2_000);
    expect(one.events).toEqual(['gained at 0', 'lost at 2000']);
  });

  it('remains the leader when another client changes an unrelated field of the Lease', async () => {
    const one = await runFor('one', 0);
    server.replace({ ...server.get(), note: 'by hand' });
    await virtualClock.advance(60_000);
    expect([one.elector.isLeader(), server.stored?.['note'], one.events]).toEqual([true, 'by hand', ['gained at 0']]);
  });

  it('releases a Lease that it acquired while it was being stopped', async () => {
    const one = new Process('one');
    one.latencyMs = 1_000;
    one.start();
    await virtualClock.advance(1_200);
    expect(server.spec['holderIdentity']).toBe('one');
    one.abort.abort();
    await virtualClock.advance(5_000);
    expect([server.spec['holderIdentity'], one.events]).toEqual(['', []]);
  });

  it('can run again after losing leadership', async () => {
    const one = await runFor('one', 20_000);
    one.network = 'down';
    await virtualClock.advance(20_000);
    one.network = 'up';
    one.start();
    await virtualClock.advance(0);
    expect(one.elector.isLeader()).toBe(true);
  });
});

describe('LeaderElectors under random faults', () => {
  const fault = fc.record({
    processIndex: fc.nat(2),
    afterMs: fc.integer({ min: 0, max: 12_000 }),
    kind: fc.oneof(
      fc.constantFrom('down' as const, 'drops responses' as const, 'hangs' as const, 'up' as const),
      fc.record({ pauseMs: fc.integer({ min: 100, max: 40_000 }) }),
      fc.record({ latencyMs: fc.integer({ min: 0, max: 14_000 }) }),
      fc.constant('stop' as const),
    ),
  });
  const skew = fc.record({ rate: fc.double({ min: 0.9, max: 1.1, noNaN: true }), offset: fc.nat(1_000_000) });

  it('never have two leaders at the same time, and elect one after the faults stop', async () => {
    let seconds = 0;
    let secondsWithLeader = 0;
    await fc.assert(
      fc.property(fc.array(fault, { maxLength: 15 }), fc.tuple(skew, skew, skew), async (faults, skews) => {
        virtualClock = new VirtualClock();
        server = new LeaseServer();
        const processes = skews.map((each, index) => new Process(`p${index}`, each).start());
        const advanceAndCheck = async (ms: number): Promise<void> => {
          for (let elapsedMs = 0; elapsedMs < ms; elapsedMs += 500) {
            await virtualClock.advance(500);
            const leaders = processes.filter((process) => process.elector.isLeader());
            expect(leaders.length).toBeLessThanOrEqual(1);
            [seconds, secondsWithLeader] = [seconds + 0.5, secondsWithLeader + leaders.length * 0.5];
            // Restart stopped processes, as a process manager would.
            processes.forEach((process, index) => {
              if (process.hasStopped && process.abort.signal.aborted) {
                processes[index] = new Process(`p${index}-at-${virtualClock.monotonic()}`, skews[index]).start();
              } else if (process.hasStopped) process.start();
            });
          }
        };
        await advanceAndCheck(3_000);
        for (const { processIndex, afterMs, kind } of faults) {
          await advanceAndCheck(afterMs);
          const process = processes[processIndex]!;
          if (kind === 'stop') process.abort.abort();
          else if (typeof kind === 'string') process.network = kind;
          else if ('pauseMs' in kind) process.pause(kind.pauseMs);
          else process.latencyMs = kind.latencyMs;
        }
        for (const process of processes) [process.network, process.latencyMs] = ['up', 0];
        await advanceAndCheck(90_000);
        expect(processes.filter((process) => process.elector.isLeader())).toHaveLength(1);
      }),
      { numRuns: byTier({ gate: 20, nightly: 60 }) },
    );
    // Check that there was a leader most of the time. Electors that never acquire the Lease would trivially satisfy "at
    // most one leader".
    expect(secondsWithLeader / seconds).toBeGreaterThan(0.5);
  });
});
