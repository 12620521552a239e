import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { digest, digestWithOtherKey } from '../../../test/support/render-context.ts';
import {
  stripInvalidationMarker,
  changedJobInputs,
  emptyCheckpoint,
  containsPatch,
  isJobRunInvalidated,
  hasValidCheckpointSignature,
  isSameInputValue,
  needsPersisting,
  serializeJobInputs,
  applyCheckpointPatches,
  serializeCheckpoint,
  invalidateJobRun,
  parseJobInputs,
  readCheckpoint,
  type Checkpoint,
} from './checkpoint.ts';

const word = fc.string({ minLength: 1, maxLength: 12 });
const words = fc.dictionary(word, word, { maxKeys: 4 });
const checkpoints: fc.Arbitrary<Checkpoint> = fc.record(
  {
    owner: word,
    dataID: word,
    release: word,
    jobs: fc.dictionary(word, words, { maxKeys: 3 }),
    completed: words,
    digests: words,
    volumes: words,
    jobOutputs: words,
    entries: words,
    handledRequests: words,
  },
  { requiredKeys: ['jobs', 'completed', 'digests', 'volumes', 'jobOutputs', 'entries', 'handledRequests'] },
);

const recorded: Checkpoint = {
  owner: 'uid-1',
  dataID: 'data-1',
  release: '2025.1',
  jobs: { 'db-sync': { image: 'keystone:1', database: 'data-1' } },
  completed: { api: 'keystone:1' },
  digests: { 'db-password/password': digest('a') },
  volumes: { images: 'uid-2' },
  jobOutputs: { 'cell-setup': 'cell-1' },
  entries: { 'data/server-size': '3' },
  handledRequests: { retry: '1' },
};

describe('applyCheckpointPatches', () => {
  it('adds new entries, replaces existing ones and removes undefined ones', () => {
    const next = applyCheckpointPatches(
      recorded,
      { dataID: 'data-2', jobs: { 'db-sync': undefined, bootstrap: { url: 'u' } } },
      { handledRequests: { rotate: 'x=1' }, completed: { api: 'keystone:2' } },
    );
    expect(next).toEqual({
      ...recorded,
      dataID: 'data-2',
      jobs: { bootstrap: { url: 'u' } },
      completed: { api: 'keystone:2' },
      handledRequests: { retry: '1', rotate: 'x=1' },
    });
  });

  it('keeps top-level fields that the patch sets to undefined', () => {
    expect(applyCheckpointPatches(recorded, { owner: undefined, dataID: undefined, release: undefined })).toEqual(
      recorded,
    );
  });

  it('gives the same result for batched and sequential patches, and is idempotent', async () => {
    await fc.assert(
      fc.property(checkpoints, checkpoints, checkpoints, (a, b, c) => {
        expect(serializeCheckpoint(applyCheckpointPatches(a, b, c))).toBe(
          serializeCheckpoint(applyCheckpointPatches(applyCheckpointPatches(a, b), c)),
        );
        expect(serializeCheckpoint(applyCheckpointPatches(a, a))).toBe(serializeCheckpoint(a));
        expect(applyCheckpointPatches(a, b).jobs).toMatchObject(b.jobs);
      }),
    );
  });

  it('does not mutate its arguments', () => {
    const before = structuredClone(recorded);
    applyCheckpointPatches(recorded, { jobs: { 'db-sync': undefined }, digests: { a: 'b' } });
    expect(recorded).toEqual(before);
  });
});

describe('serializeCheckpoint', () => {
  it('round-trips through the annotation and through the status', async () => {
    await fc.assert(
      fc.property(checkpoints, (checkpoint) => {
        expect(serializeCheckpoint(readCheckpoint(serializeCheckpoint(checkpoint), undefined))).toBe(
          serializeCheckpoint(checkpoint),
        );
        expect(serializeCheckpoint(readCheckpoint(undefined, checkpoint))).toBe(serializeCheckpoint(checkpoint));
      }),
    );
  });

  it('does not depend on the order of the patches', () => {
    const a = applyCheckpointPatches(emptyCheckpoint, { jobs: { a: { x: '1', y: '2' }, b: {} } });
    const b = applyCheckpointPatches(emptyCheckpoint, { jobs: { b: {} } }, { jobs: { a: { y: '2', x: '1' } } });
    expect(serializeCheckpoint(a)).toBe(serializeCheckpoint(b));
  });
});

describe('readCheckpoint', () => {
  it.each([
    { description: 'missing input', annotation: undefined, statusCopy: undefined },
    { description: 'invalid JSON', annotation: '{"jobs":', statusCopy: 'text' },
    { description: 'JSON that is not an object', annotation: '[1]', statusCopy: null },
    {
      description: 'values of the wrong type',
      annotation: '{"jobs":[],"dataID":7,"handledRequests":"x"}',
      statusCopy: { jobs: 3, digests: [1] },
    },
  ])('returns an empty checkpoint for $description', ({ annotation, statusCopy }) => {
    expect(readCheckpoint(annotation, statusCopy)).toEqual(emptyCheckpoint);
  });

  it('keeps valid entries and drops invalid ones', () => {
    const text = JSON.stringify({ jobs: { a: { x: '1', y: 2 }, b: 'x' }, dataID: 'd', release: 1 });
    expect(readCheckpoint(text, undefined)).toEqual({ ...emptyCheckpoint, jobs: { a: { x: '1' } }, dataID: 'd' });
  });

  it('prefers the annotation for durable fields', () => {
    const stale = {
      ...recorded,
      dataID: 'data-0',
      jobs: { 'db-sync': { image: 'keystone:0' } },
      handledRequests: { retry: '0' },
    };
    expect(readCheckpoint(serializeCheckpoint(recorded), stale)).toMatchObject({
      dataID: 'data-1',
      jobs: recorded.jobs,
      handledRequests: { retry: '1' },
    });
  });

  it('prefers the status for owner, completed and digests', () => {
    const fresh = {
      owner: 'uid-2',
      completed: { api: 'keystone:2' },
      digests: { 'db-password/password': digest('b') },
    };
    expect(readCheckpoint(serializeCheckpoint(recorded), { ...recorded, ...fresh })).toMatchObject(fresh);
  });

  it('restores the whole checkpoint from the annotation when the status is lost', () => {
    expect(readCheckpoint(serializeCheckpoint(recorded), undefined)).toEqual(recorded);
  });
});

describe('needsPersisting', () => {
  it.each([
    { patch: { jobs: { bootstrap: { url: 'u' } } }, expected: true },
    { patch: { jobs: { 'db-sync': undefined } }, expected: true },
    { patch: { dataID: 'data-2' }, expected: true },
    { patch: { release: '2025.2' }, expected: true },
    { patch: { handledRequests: { rotate: 'x' } }, expected: true },
    { patch: { owner: 'uid-2' }, expected: false },
    { patch: { completed: { api: 'keystone:2' } }, expected: false },
    { patch: { digests: { a: 'b' } }, expected: false },
    { patch: {}, expected: false },
  ])('returns $expected for $patch', ({ patch, expected }) => {
    expect(needsPersisting(applyCheckpointPatches(recorded, patch), serializeCheckpoint(recorded))).toBe(expected);
  });

  it('returns true for a missing or invalid annotation unless the checkpoint is empty', () => {
    expect(needsPersisting(recorded, undefined)).toBe(true);
    expect(needsPersisting(recorded, '{')).toBe(true);
    expect(needsPersisting(emptyCheckpoint, undefined)).toBe(false);
  });
});

describe('changedJobInputs', () => {
  const before = { image: 'a', password: digest('one') };

  it.each([
    { after: before, changed: [] },
    { after: { ...before, image: 'b' }, changed: ['image'] },
    { after: { ...before, password: digest('two') }, changed: ['password'] },
    { after: { image: 'a' }, changed: ['password'] },
    { after: { ...before, region: 'r' }, changed: ['region'] },
    { after: { ...before, password: digestWithOtherKey('two') }, changed: [] },
    { after: { ...before, password: '' }, changed: ['password'] },
    { after: { image: 'c', password: digest('x'), url: 'u' }, changed: ['image', 'password', 'url'] },
  ])('returns $changed for $after', ({ after, changed }) => {
    expect(changedJobInputs(before, after)).toEqual(changed);
    expect(changedJobInputs(after, before)).toEqual(changed);
  });

  it('treats different values as equal only if both are digests from different keys', () => {
    expect(isSameInputValue(digest('a'), digestWithOtherKey('b'))).toBe(true);
    expect(isSameInputValue(digest('a'), digest('b'))).toBe(false);
    expect(isSameInputValue(digest('a'), 'something else')).toBe(false);
    expect(isSameInputValue('deadbeef:short', digestWithOtherKey('b'))).toBe(false);
    expect(isSameInputValue(undefined, digestWithOtherKey('b'))).toBe(false);
  });
});

describe('serializeJobInputs', () => {
  it('round-trips and does not depend on the order of the inputs', async () => {
    await fc.assert(
      fc.property(words, (key) => {
        const reversed = Object.fromEntries(Object.entries(key).reverse());
        expect(serializeJobInputs(reversed)).toBe(serializeJobInputs(key));
        expect(changedJobInputs(parseJobInputs(serializeJobInputs(key)) ?? { none: '' }, key)).toEqual([]);
      }),
    );
  });

  it.each([undefined, '', '[]', '"x"', 'null', '{'])('does not parse %j as Job inputs', (text) => {
    expect(parseJobInputs(text)).toBeUndefined();
  });
});

describe('a checkpoint', () => {
  const sign = (text: string): string => `signature of ${text}`;
  const checkpoint = { ...emptyCheckpoint, jobs: { sync: { image: 'a' } } };

  it('has a signature that covers all of its content', () => {
    const text = serializeCheckpoint(checkpoint, sign);
    expect(hasValidCheckpointSignature(text, sign)).toBe(true);
    expect(readCheckpoint(text, undefined)).toEqual(checkpoint);
    expect(hasValidCheckpointSignature(text.replace('"a"', '"b"'), sign)).toBe(false);
    expect(hasValidCheckpointSignature(text, (content) => `another ${content}`)).toBe(false);
    expect(hasValidCheckpointSignature(serializeCheckpoint(checkpoint), sign)).toBe(false);
    expect(hasValidCheckpointSignature('no record', sign)).toBe(false);
    expect(hasValidCheckpointSignature(undefined, sign)).toBe(false);
  });

  it('stays valid with fields that a later operator version adds', () => {
    const { signature: _, ...rest } = { ...JSON.parse(serializeCheckpoint(checkpoint)), more: 'x' } as Record<
      string,
      unknown
    >;
    const sorted = JSON.stringify(Object.fromEntries(Object.entries(rest).sort(([a], [b]) => (a < b ? -1 : 1))));
    expect(hasValidCheckpointSignature(JSON.stringify({ ...rest, signature: sign(sorted) }), sign)).toBe(true);
  });

  it('marks a Job run as invalidated when another run has started', () => {
    const key = invalidateJobRun({ image: 'a' });
    expect(isJobRunInvalidated(key)).toBe(true);
    expect(isJobRunInvalidated({ image: 'a' })).toBe(false);
    expect(stripInvalidationMarker(key)).toEqual({ image: 'a' });
    // The marker for a stale Job run must count as a changed Job input. The Job then reruns even under an operator
    // version that does not recognize the marker.
    expect(changedJobInputs(key, { image: 'a' })).toEqual(['invalidatedBy']);
    expect(containsPatch({ ...checkpoint, jobs: { sync: key } }, { jobs: { sync: key } })).toBe(true);
    expect(containsPatch(checkpoint, { jobs: { sync: key } })).toBe(false);
  });
});
