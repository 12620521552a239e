import { describe, expect, it } from 'vitest';
import { kinds } from '../../../src/machines/index.ts';
import { byTier, everyNth } from '../../support/tier.ts';
import { replayDuringCondition } from './conditions.ts';
import { cloudWith, conditions, expectedOutcome, operations } from './scenarios/conditions.ts';

const keysOf = <T extends object>(table: T) => Object.keys(table) as (keyof T & string)[];

const listCases = (availability: 'Single' | 'HA') =>
  keysOf(conditions).flatMap((condition) =>
    keysOf(operations).map((operation) => ({ availability, condition, operation })),
  );

const gateCases = listCases('Single').filter(({ condition, operation }) =>
  [
    'restore with a held Keystone selector',
    'restore with a lost control node',
    'backup with a held MariaDB image',
    'drain with a held Nova selector',
  ].includes(`${operation} with ${condition}`),
);
const allCases = [
  ...listCases('Single'),
  ...listCases('HA').filter(
    ({ condition, operation }) =>
      ['a held Keystone selector', 'a lost control node'].includes(condition) &&
      ['restore', 'upgrade'].includes(operation),
  ),
];
const cases = byTier({ gate: gateCases, nightly: everyNth(5, allCases), onDemand: allCases });

describe('an operation on a broken cloud has the expected outcome and does no harm', () => {
  for (const { availability, condition, operation } of cases)
    it(`${availability}: ${operation} with ${condition}`, async () => {
      const cloud = cloudWith(availability);
      const result = await replayDuringCondition(cloud, kinds, conditions[condition], operations[operation]);
      expect(result).toEqual({ outcome: expectedOutcome(condition, operation), problems: [] });
    });
});
