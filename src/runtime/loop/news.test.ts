import { describe, expect, it } from 'vitest';
import { mentioning } from '../../../test/support/messages.ts';
import type { Kind } from '../../machines/engine/kind.ts';
import type { Outage } from '../../machines/engine/status/outages.ts';
import type { Needs } from '../../machines/engine/status/needs.ts';
import type { Passage, Status } from '../../machines/engine/status/stored.ts';
import { kinds } from '../../machines/index.ts';
import { newsIn } from './news.ts';

const keystone = kinds.find(({ declaration }) => declaration.kind === 'Keystone') as Kind;
const at = '2026-01-01T00:00:00Z';
const passage = (from: string, to: string): Passage => ({ at, from, to, why: 'because' });

interface Given {
  readonly state?: string;
  readonly reason?: string;
  readonly needs?: Needs;
  readonly stalled?: boolean;
  readonly failures?: number;
  readonly outages?: readonly Outage[];
}

function status({ state = 'Ready', reason = 'JobFailed', needs, stalled = false, failures, outages }: Given): Status {
  const machine = { version: 1, state, since: at, checkpoint: {} as never, history: [] };
  const lastTransitionTime = at;
  return {
    conditions: [
      { type: 'Stalled', status: stalled ? 'True' : 'False', reason, message: 'no way', lastTransitionTime },
    ],
    observedGeneration: 1,
    state,
    waitingFor: 'it failed',
    ...(needs === undefined ? {} : { cause: { kind: 'Job', name: 'j', reason, since: at, needs } }),
    ...(outages === undefined ? {} : { outages }),
    machine: { ...machine, ...(failures === undefined ? {} : { attempts: { 'db-sync': { key: 'k', failures } } }) },
  };
}

describe('what is told of a look', () => {
  it('is the way that was gone, in one Event', () => {
    const news = newsIn(keystone, undefined, status({}), [
      passage('Pending', 'SecretsReady'),
      passage('x', 'DBCreated'),
    ]);
    expect(news.notes).toEqual([
      {
        type: 'Normal',
        reason: 'DBCreated',
        message: mentioning('Pending', 'DBCreated', 'because; because'),
      },
    ]);
    expect(news.passages).toHaveLength(2);
  });

  it('is a warning with its reason where something went wrong on the way back, and none where it was asked for', () => {
    const back = [passage('Ready', 'DBCreated')];
    const refused = status({ state: 'DBCreated', reason: 'IncompatibleRelease', needs: 'UserAction', stalled: true });
    expect(newsIn(keystone, status({}), refused, back).notes).toMatchObject([
      { type: 'Warning', reason: 'IncompatibleRelease' },
    ]);
    const asked = status({ state: 'DBCreated', reason: 'NotRun', needs: 'Wait' });
    expect(newsIn(keystone, status({}), asked, back).notes).toMatchObject([{ type: 'Normal', reason: 'NotRun' }]);
  });

  it('is a warning for each try that failed, and as soon as a person has to act', () => {
    const once = status({ state: 'DBCreated', needs: 'Retry', failures: 1 });
    const twice = status({ state: 'DBCreated', needs: 'Retry', failures: 2 });
    expect(newsIn(keystone, status({ state: 'DBCreated' }), once, []).notes).toMatchObject([
      { type: 'Warning', reason: 'JobFailed', message: 'it failed' },
    ]);
    expect(newsIn(keystone, once, twice, []).notes).toHaveLength(1);
    expect(newsIn(keystone, twice, twice, []).notes).toEqual([]);
    const held = status({ state: 'DBCreated', needs: 'UserAction', stalled: true, failures: 2 });
    expect(newsIn(keystone, twice, held, []).notes).toMatchObject([{ type: 'Warning', message: 'no way' }]);
    expect(newsIn(keystone, held, held, []).notes).toEqual([]);
  });

  it('is an outage when it is noted and when it is over, not as the state changes', () => {
    const outage: Outage = { startTime: at, kind: 'Pod', name: 'p', reason: 'OOMKilled', message: 'Pod/p: OOMKilled' };
    const [down, noted] = [status({ state: 'Degraded' }), status({ state: 'Degraded', outages: [outage] })];
    expect(newsIn(keystone, status({}), down, [passage('Ready', 'Degraded')])).toEqual({ passages: [], notes: [] });
    const begun = newsIn(keystone, down, noted, []);
    expect(begun.notes).toMatchObject([{ type: 'Warning', reason: 'OOMKilled' }]);
    expect(begun.passages).toMatchObject([{ from: 'Ready', to: 'Degraded', why: 'Pod/p: OOMKilled' }]);
    const over = status({ outages: [{ ...outage, endTime: '2026-01-01T00:10:00Z' }] });
    const ended = newsIn(keystone, noted, over, [passage('Degraded', 'Ready')]);
    expect(ended.notes).toMatchObject([{ type: 'Normal', reason: 'Ready' }]);
    expect(ended.passages).toMatchObject([{ from: 'Degraded', to: 'Ready' }]);
  });

  it('is the end of an outage once all is Ready, though it served again before', () => {
    const outage: Outage = { startTime: at, kind: 'Pod', name: 'p', reason: 'RollingOut', message: 'one of three' };
    const known = { outages: [{ ...outage, endTime: '2026-01-01T00:10:00Z' }] };
    const serving = status({ state: 'Degraded', ...known });
    expect(newsIn(keystone, status({ state: 'Degraded', outages: [outage] }), serving, []).passages).toEqual([]);
    expect(newsIn(keystone, serving, status(known), [passage('Degraded', 'Ready')])).toMatchObject({
      passages: [{ from: 'Degraded', to: 'Ready' }],
      notes: [{ reason: 'Ready' }],
    });
    const old = { outages: [{ ...outage, endTime: '2025-12-31T23:50:00Z' }] };
    const planned = newsIn(keystone, status({ state: 'Degraded', ...old }), status(old), [
      passage('Degraded', 'Ready'),
    ]);
    expect(planned).toEqual({ passages: [], notes: [] });
  });
});
