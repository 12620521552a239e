import { expect, it } from 'vitest';
import { guestbook } from '../../../examples/guestbook.ts';
import { buildCoverageOverlay } from '../diagram/coverage.ts';
import { getDiagram } from '../diagram/layout.ts';
import { placement } from '../../machines/openstack/kinds/placement/index.ts';
import { findCoveredTransitions } from './coverage.ts';

it('marks the provisioning and workflow transitions that the recorded tests cover', () => {
  const { edges = {} } = buildCoverageOverlay(getDiagram(placement), findCoveredTransitions(placement) ?? new Set());
  expect(edges['Pending>SecretsReady']).toEqual({ mark: 'taken' });
  expect(edges['Upgrade.Idle>Upgrade.MigratingSchema']).toEqual({ mark: 'taken' });
});

it('marks an edge as not covered if one of its transitions is not', () => {
  const graph = getDiagram(guestbook);
  const pause = graph.edges.find(({ to }) => to === 'Paused')!;
  const keys = pause.transitions.map(({ from, to }) => `${from}>${to}`);
  expect(buildCoverageOverlay(graph, new Set(keys)).edges?.[pause.id]?.mark).toBe('taken');
  expect(buildCoverageOverlay(graph, new Set(keys.slice(1))).edges?.[pause.id]?.mark).toBe('blocked');
});

it('reports no coverage for a kind without a recorded test', () => {
  expect(findCoveredTransitions(guestbook)).toBeUndefined();
});
