import { describe, expect, it } from 'vitest';
import { mentioning } from '../../../test/support/messages.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import type { NotReadyCause } from '../../machines/engine/status/stored-status.ts';
import type { TransitionRecord, CustomResourceStatus } from '../../machines/engine/status/stored-status.ts';
import type { Run } from '../../machines/engine/status/run.ts';
import { buildRun } from '../../../test/support/runs.ts';
import { kinds } from '../../machines/index.ts';
import { eventsForStatusChange } from './status-events.ts';

const keystone = kinds.find(({ declaration }) => declaration.kind === 'Keystone') as KindDefinition;
const at = '2026-01-01T00:00:00Z';
const transition = (from: string, to: string): TransitionRecord => ({ at, from, to, reason: 'because' });

type Outage = Run['disruptions'][number]['cause'] & { readonly startTime: string; readonly endTime?: string };

function toIncident({ kind, name, reason, message, ...times }: Outage): Run {
  const disruptions = [{ ...times, available: false, cause: { kind, name, reason, message } }];
  return buildRun({ ...times, type: 'Outage', isReported: true, disruptions });
}

interface StatusOptions {
  readonly state?: string;
  readonly reason?: string;
  readonly needs?: NotReadyCause['needs'];
  readonly stalled?: boolean;
  readonly failures?: number;
  readonly outages?: readonly Outage[];
}

function status({
  state = 'Ready',
  reason = 'JobFailed',
  needs,
  stalled = false,
  failures,
  outages,
}: StatusOptions): CustomResourceStatus {
  const machine = { version: 1, value: { Provisioning: state }, since: at, checkpoint: {} as never };
  const lastTransitionTime = at;
  return {
    conditions: [
      { type: 'Stalled', status: stalled ? 'True' : 'False', reason, message: 'no way', lastTransitionTime },
    ],
    observedGeneration: 1,
    state,
    waitingFor: 'it failed',
    ...(needs === undefined ? {} : { cause: { kind: 'Job', name: 'j', reason, since: at, needs } }),
    ...(outages?.[0] && { incident: toIncident(outages[0]) }),
    machine: { ...machine, ...(failures === undefined ? {} : { attempts: { 'db-sync': { key: 'k', failures } } }) },
  };
}

describe('eventsForStatusChange', () => {
  it('combines all transitions of a reconcile into one Event', () => {
    const result = eventsForStatusChange(keystone, undefined, status({}), [
      transition('Pending', 'SecretsReady'),
      transition('x', 'DBCreated'),
    ]);
    expect(result.events).toEqual([
      {
        type: 'Normal',
        reason: 'DBCreated',
        message: mentioning('Pending', 'DBCreated', 'because; because'),
      },
    ]);
    expect(result.transitions).toHaveLength(2);
  });

  it('emits a Warning for a regression caused by a failure and a Normal Event for a requested one', () => {
    const regression = [transition('Ready', 'DBCreated')];
    const incompatible = status({
      state: 'DBCreated',
      reason: 'IncompatibleRelease',
      needs: 'UserAction',
      stalled: true,
    });
    expect(eventsForStatusChange(keystone, status({}), incompatible, regression).events).toMatchObject([
      { type: 'Warning', reason: 'IncompatibleRelease' },
    ]);
    const requested = status({ state: 'DBCreated', reason: 'NotRun', needs: 'Wait' });
    expect(eventsForStatusChange(keystone, status({}), requested, regression).events).toMatchObject([
      { type: 'Normal', reason: 'NotRun' },
    ]);
  });

  it('emits a Warning for each failed attempt and when manual intervention becomes necessary', () => {
    const once = status({ state: 'DBCreated', needs: 'Retry', failures: 1 });
    const twice = status({ state: 'DBCreated', needs: 'Retry', failures: 2 });
    expect(eventsForStatusChange(keystone, status({ state: 'DBCreated' }), once, []).events).toMatchObject([
      { type: 'Warning', reason: 'JobFailed', message: 'it failed' },
    ]);
    expect(eventsForStatusChange(keystone, once, twice, []).events).toHaveLength(1);
    expect(eventsForStatusChange(keystone, twice, twice, []).events).toEqual([]);
    const stalledStatus = status({ state: 'DBCreated', needs: 'UserAction', stalled: true, failures: 2 });
    expect(eventsForStatusChange(keystone, twice, stalledStatus, []).events).toMatchObject([
      { type: 'Warning', message: 'no way' },
    ]);
    expect(eventsForStatusChange(keystone, stalledStatus, stalledStatus, []).events).toEqual([]);
  });

  it('reports an outage when it is recorded and when it is over, not when the state changes', () => {
    const outage: Outage = { startTime: at, kind: 'Pod', name: 'p', reason: 'OOMKilled', message: 'Pod/p: OOMKilled' };
    const [down, recorded] = [status({ state: 'Degraded' }), status({ state: 'Degraded', outages: [outage] })];
    expect(eventsForStatusChange(keystone, status({}), down, [transition('Ready', 'Degraded')])).toEqual({
      transitions: [],
      events: [],
    });
    const outageStart = eventsForStatusChange(keystone, down, recorded, []);
    expect(outageStart.events).toMatchObject([{ type: 'Warning', reason: 'OOMKilled' }]);
    expect(outageStart.transitions).toMatchObject([{ from: 'Ready', to: 'Degraded', reason: 'Pod/p: OOMKilled' }]);
    const recovered = status({ outages: [{ ...outage, endTime: '2026-01-01T00:10:00Z' }] });
    const outageEnd = eventsForStatusChange(keystone, recorded, recovered, [transition('Degraded', 'Ready')]);
    expect(outageEnd.events).toMatchObject([{ type: 'Normal', reason: 'Ready' }]);
    expect(outageEnd.transitions).toMatchObject([{ from: 'Degraded', to: 'Ready' }]);
  });

  it('reports no transition from Ready for an outage that interrupted a change', () => {
    const outage: Outage = { startTime: at, kind: 'Pod', name: 'p', reason: 'OOMKilled', message: 'killed' };
    // The history and the machine read the clock separately.
    const transitions = [{ ...transition('Progressing', 'Degraded'), at: '2026-01-01T00:00:01Z' }];
    const after = { ...status({ state: 'Degraded', outages: [outage] }), run: { transitions } as never };
    expect(eventsForStatusChange(keystone, status({ state: 'Degraded' }), after, [])).toMatchObject({
      transitions: [],
      events: [{ type: 'Warning', message: mentioning('Progressing') }],
    });
  });

  it('reports the end of an outage once, even if a planned change continues', () => {
    const outage: Outage = { startTime: at, kind: 'Pod', name: 'p', reason: 'RollingOut', message: 'one of three' };
    const finishedOutage = { outages: [{ ...outage, endTime: '2026-01-01T00:10:00Z' }] };
    const serving = status({ state: 'Progressing', ...finishedOutage });
    expect(
      eventsForStatusChange(keystone, status({ state: 'Degraded', outages: [outage] }), serving, []),
    ).toMatchObject({
      transitions: [],
      events: [{ type: 'Normal', reason: 'Recovered' }],
    });
    expect(
      eventsForStatusChange(keystone, serving, status(finishedOutage), [transition('Progressing', 'Ready')]),
    ).toMatchObject({ transitions: [{ from: 'Progressing', to: 'Ready' }], events: [{ reason: 'Ready' }] });
    const old = { outages: [{ ...outage, endTime: '2025-12-31T23:50:00Z' }] };
    const planned = eventsForStatusChange(keystone, status({ state: 'Degraded', ...old }), status(old), [
      transition('Degraded', 'Ready'),
    ]);
    expect(planned).toEqual({ transitions: [], events: [] });
  });
});
