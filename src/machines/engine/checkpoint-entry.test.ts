import { expect, it } from 'vitest';
import * as z from 'zod';
import { applyCheckpointPatches, emptyCheckpoint, readCheckpoint, serializeCheckpoint } from './checkpoint.ts';
import { clearResourceEntries, defineEntry } from './checkpoint-entry.ts';

const size = defineEntry('size', 'data', z.number());
const batch = defineEntry('batch', 'resource', z.array(z.string()));
const checkpoint = applyCheckpointPatches(emptyCheckpoint, { entries: { ...size.write(3), ...batch.write(['a b']) } });

it('reads its values from the stored checkpoint', () => {
  const stored = readCheckpoint(serializeCheckpoint(checkpoint), undefined);
  expect([size.read(stored), batch.read(stored)]).toEqual([3, ['a b']]);
});

it.each(['"3"', '{', ''])('ignores the stored value %j, which does not match the schema', (text) => {
  expect(size.read({ ...emptyCheckpoint, entries: { 'data/size': text } })).toBeUndefined();
});

it('keeps only the entries of the data for a new custom resource', () => {
  const adopted = applyCheckpointPatches(checkpoint, { entries: clearResourceEntries(checkpoint) });
  expect([size.read(adopted), batch.read(adopted)]).toEqual([3, undefined]);
});
