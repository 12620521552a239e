import { describe, expect, it, onTestFinished } from 'vitest';
import { databaseLock } from '../../../src/machines/openstack/database/database-lock.ts';
import { byTier, everyNth } from '../../support/tier.ts';
import { operationPairs, replayOperation, replayOperationPair, type Sample } from './operations.ts';
import {
  backup,
  backupWithoutRetention,
  conversion,
  keyRotation,
  restore,
  restoreWithoutUndo,
  schedule,
  upgrade,
} from './scenarios/operations.ts';

const only =
  (title: string): Sample =>
  (runs) =>
    runs.filter((run) => run.title === title);

describe('an operation has the same result if it is interrupted or disturbed in any state', () => {
  it.each([backup, schedule, restore])('$title', async (change) => {
    const stride = byTier({ gate: 19, nightly: 5, onDemand: 1 });
    expect((await replayOperation(change, (runs) => everyNth(stride, runs))).problems).toEqual([]);
  });

  it('continues a restore whose finalizer is removed while it must save its stage', async () => {
    expect(await replayOperation(restore, only('kubectl replace in KeysRestored'))).toEqual({ runs: 1, problems: [] });
  });
});

describe('an operation and another change converge and keep the invariants', () => {
  it.each(everyNth(byTier({ gate: 24, nightly: 4, onDemand: 1 }), operationPairs))('$title', async (pair) => {
    const sample: Sample = (runs) => everyNth(byTier({ gate: runs.length, nightly: runs.length, onDemand: 1 }), runs);
    expect((await replayOperationPair(pair, sample)).problems).toEqual([]);
  });

  it('upgrade during the import of a restore', async () => {
    const report = await replayOperationPair(
      { first: restore, second: upgrade },
      only('in ServicesStopped with a Pod'),
    );
    expect(report).toEqual({ runs: 1, problems: [] });
  });
});

describe('the pairs detect a missing lock', () => {
  it.each([
    { modes: ['upgrade'], first: restore, state: 'ServicesStopped with a Pod', second: upgrade },
    // A conversion starts with a restart.
    { modes: ['conversion', 'restart'], first: restore, state: 'ServicesStopped with a Pod', second: conversion },
    { modes: ['dump'], first: restore, state: 'ServicesStopped with a Pod', second: backup },
    { modes: ['restore'], first: backupWithoutRetention, state: 'SecretsReady with a Pod', second: restoreWithoutUndo },
    { modes: ['migration'], first: backup, state: 'SecretsReady with a Pod', second: upgrade },
    { modes: ['keyRotation'], first: backup, state: 'SecretsReady with a Pod', second: keyRotation },
  ] as const)('$modes', async ({ modes, state, ...pair }) => {
    for (const mode of modes) {
      const original = { ...databaseLock.modes[mode] };
      onTestFinished(() => void Object.assign(databaseLock.modes[mode], original));
      Object.assign(databaseLock.modes[mode], { waitsFor: [] });
    }
    const { problems } = await replayOperationPair(pair, only(`in ${state}, with a restart`));
    expect(problems).toContainEqual(expect.stringContaining('I20'));
  });
});
