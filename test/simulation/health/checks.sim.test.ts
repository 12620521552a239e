// @module-tag gate
import { describe, expect, it } from 'vitest';
import { checkHistory } from './check-history.ts';
import { checkPresent } from './check-present.ts';
import type { Incident } from './incidents.ts';
import type { Moment, Rule } from './moment.ts';
import type { HistoryRow, Reading } from './views.ts';

const start = Date.parse('2026-01-01T00:00:00Z');
const crash: Incident = { name: 'crash', inject: () => () => {}, cause: /glance-api/ };
const why: Reading = { view: 'why', text: 'glance-api crashes', isGreen: false, causes: ['glance-api crashes'] };
const row: HistoryRow = {
  kind: 'Glance',
  name: 'glance',
  id: 2,
  type: 'Outage',
  startTime: '2026-01-01T00:00:00Z',
  changes: [],
  disruptions: [{ available: false }],
};

/** A crash that every view reports correctly. */
const outage: Moment = {
  phase: 'during',
  now: start + 600_000,
  incidents: [crash],
  lost: ['use Glance'],
  outages: [{ start, end: Infinity }],
  isPaused: false,
  isSilent: false,
  isBlind: false,
  alerts: [{ name: 'OpenStackUnavailable', severity: 'critical' }],
  readings: [why],
  history: [row],
  activity: ['2026-01-01T00:00:00Z 10 min'],
  outageCount: 1,
};
const quiet: Moment = {
  ...outage,
  incidents: [],
  lost: [],
  outages: [],
  alerts: [],
  readings: [{ view: 'why', text: '', isGreen: true }],
  history: [],
  activity: [],
  outageCount: 0,
};

const check = (moment: Moment): string[] =>
  [...checkPresent(moment), ...checkHistory(moment)].map(({ view, rule }) => `${rule} in ${view}`);

describe('the oracle', () => {
  it('accepts views that tell the truth', () => {
    expect([outage, quiet].flatMap(check)).toEqual([]);
  });

  it.each<[Rule, string, Moment]>([
    ['looks-better', 'why', { ...outage, readings: [{ ...why, isGreen: true }] }],
    ['false-alarm', 'why', { ...quiet, readings: [{ view: 'why', text: '', isGreen: false }] }],
    ['false-alarm', 'alerts', { ...quiet, alerts: outage.alerts }],
    ['false-alarm', 'history', { ...quiet, history: [row], activity: outage.activity, outageCount: 1 }],
    ['cause-missing', 'why', { ...outage, readings: [{ ...why, text: 'Glance is Degraded' }] }],
    ['cause-repeated', 'why', { ...outage, readings: [{ ...why, causes: ['glance-api', 'glance-api again'] }] }],
    [
      'cause-repeated',
      'history',
      { ...outage, history: [row, row], activity: [...outage.activity, ...outage.activity], outageCount: 2 },
    ],
    ['innocent-blamed', 'history', { ...outage, history: [{ ...row, origin: 'Glance/glance#1' }] }],
    ['culprit-missing', 'history', { ...outage, incidents: [{ ...crash, isEdit: true }] }],
    ['count-differs', 'overview', { ...outage, outageCount: 0 }],
    ['time-differs', 'why', { ...outage, readings: [{ ...why, times: [start + 60_000] }] }],
    ['no-recovery', 'cloud', { ...outage, phase: 'after', incidents: [], readings: [] }],
  ])('finds %s in %s', (rule, view, moment) => {
    expect(new Set(check(moment))).toEqual(new Set([`${rule} in ${view}`]));
  });
});
