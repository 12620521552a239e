import { expect, it } from 'vitest';
import type { ResourceSummary } from './summary.ts';
import { groupIntoIncidents } from './incidents.ts';

const summary = (
  name: string,
  health: ResourceSummary['health'],
  available: ResourceSummary['available'],
): ResourceSummary => ({
  kind: 'Glance',
  namespace: 'default',
  name,
  uid: name,
  health,
  state: 'Ready',
  ready: 'False',
  available,
  reason: 'Degraded',
  stalled: health === 'actionRequired',
  problems: [],
  paused: false,
  failures: 0,
  generation: 1,
  observedGeneration: 1,
});

it('sorts unavailable resources first, then degraded resources, then those in progress', () => {
  const all = [
    summary('comes-up', 'active', 'False'),
    summary('has-one-member-less', 'actionRequired', 'True'),
    summary('is-out', 'failed', 'False'),
    summary('is-out-until-you-act', 'actionRequired', 'False'),
  ];
  expect(groupIntoIncidents(all).map(({ root }) => root.name)).toEqual([
    'is-out-until-you-act',
    'is-out',
    'has-one-member-less',
    'comes-up',
  ]);
});
