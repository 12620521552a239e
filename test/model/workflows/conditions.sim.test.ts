// @module-tag data-safety
import { describe, expect, it } from 'vitest';
import { kinds } from '../../../src/machines/index.ts';
import { byTier, everyNth } from '../../support/tier.ts';
import { replayDuringCondition } from './conditions.ts';
import {
  cloudWith,
  conditions,
  expectedOutcome,
  operations,
  requiredAvailability,
  type Availability,
} from './scenarios/conditions.ts';

const keysOf = <T extends object>(table: T) => Object.keys(table) as (keyof T & string)[];

const gateTitles = [
  'Single: restore with a held Keystone selector',
  'Single: restore with a lost control node',
  'Single: backup with a held MariaDB image',
  'Single: drain with a held Nova selector',
];
const availabilities: readonly Availability[] = ['Single', 'HA'];

/**
 * The two types of cloud alternate in each row and column of the table. `isCovering` thus selects each pair of a
 * condition and an operation once, and each condition and each operation with both types. The effect of a lost
 * control node depends on the type, so that row has all cases.
 */
const allCases = availabilities.flatMap((availability) =>
  keysOf(conditions).flatMap((condition, row) =>
    keysOf(operations).flatMap((operation, column) => {
      const required = requiredAvailability[operation];
      const title = `${availability}: ${operation} with ${condition}`;
      const isCovering =
        condition === 'a lost control node' || availability === (required ?? availabilities[(row + column) % 2]);
      return (required ?? availability) === availability
        ? { title, availability, condition, operation, isCovering }
        : [];
    }),
  ),
);
const campaign = allCases.filter(({ title, isCovering }) => isCovering || gateTitles.includes(title));
const cases = byTier({
  gate: allCases.filter(({ title }) => gateTitles.includes(title)),
  nightly: everyNth(11, campaign),
  onDemand: process.env['TEST_ALL_CONDITIONS'] === '1' ? allCases : campaign,
});

describe('an operation on a broken cloud has the expected outcome and does no harm', () => {
  for (const { title, availability, condition, operation } of cases)
    it(title, async () => {
      const cloud = cloudWith(availability);
      const result = await replayDuringCondition(cloud, kinds, conditions[condition], operations[operation]);
      expect(result).toEqual({ outcome: expectedOutcome(condition, operation, availability), problems: [] });
    });
});
