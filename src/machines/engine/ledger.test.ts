import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { digest, digestWithOtherKey } from '../../../test/support/scope.ts';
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
  applyPatch,
  serializeCheckpoint,
  invalidateJobRun,
  parseJobInputs,
  readCheckpoint,
  type Checkpoint,
} from './ledger.ts';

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
    handledRequests: words,
  },
  { requiredKeys: ['jobs', 'completed', 'digests', 'volumes', 'jobOutputs', 'handledRequests'] },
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
  handledRequests: { retry: '1' },
};

describe('learn', () => {
  it('adds what is new, replaces what is known otherwise, and takes out what is undefined', () => {
    const next = applyPatch(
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

  it('does not forget what a lesson leaves undefined at the top', () => {
    expect(applyPatch(recorded, { owner: undefined, dataID: undefined, release: undefined })).toEqual(recorded);
  });

  it('comes to the same by lessons one after the other, and learns nothing from what it knows', () => {
    fc.assert(
      fc.property(checkpoints, checkpoints, checkpoints, (a, b, c) => {
        expect(serializeCheckpoint(applyPatch(a, b, c))).toBe(serializeCheckpoint(applyPatch(applyPatch(a, b), c)));
        expect(serializeCheckpoint(applyPatch(a, a))).toBe(serializeCheckpoint(a));
        expect(applyPatch(a, b).jobs).toMatchObject(b.jobs);
      }),
    );
  });

  it('changes neither argument', () => {
    const before = structuredClone(recorded);
    applyPatch(recorded, { jobs: { 'db-sync': undefined }, digests: { a: 'b' } });
    expect(recorded).toEqual(before);
  });
});

describe('ledgerText', () => {
  it('is read back as it was, from either place', () => {
    fc.assert(
      fc.property(checkpoints, (checkpoint) => {
        expect(serializeCheckpoint(readCheckpoint(serializeCheckpoint(checkpoint), undefined))).toBe(
          serializeCheckpoint(checkpoint),
        );
        expect(serializeCheckpoint(readCheckpoint(undefined, checkpoint))).toBe(serializeCheckpoint(checkpoint));
      }),
    );
  });

  it('does not depend on the order in which things were learned', () => {
    const a = applyPatch(emptyCheckpoint, { jobs: { a: { x: '1', y: '2' }, b: {} } });
    const b = applyPatch(emptyCheckpoint, { jobs: { b: {} } }, { jobs: { a: { y: '2', x: '1' } } });
    expect(serializeCheckpoint(a)).toBe(serializeCheckpoint(b));
  });
});

describe('readLedger', () => {
  it.each([
    { what: 'nothing', annotation: undefined, statusCopy: undefined },
    { what: 'no JSON', annotation: '{"jobs":', statusCopy: 'text' },
    { what: 'JSON that is no object', annotation: '[1]', statusCopy: null },
    {
      what: 'values of other types',
      annotation: '{"jobs":[],"dataID":7,"handledRequests":"x"}',
      statusCopy: { jobs: 3, digests: [1] },
    },
  ])('knows nothing where it finds $what', ({ annotation, statusCopy }) => {
    expect(readCheckpoint(annotation, statusCopy)).toEqual(emptyCheckpoint);
  });

  it('keeps what can be read beside what cannot', () => {
    const text = JSON.stringify({ jobs: { a: { x: '1', y: 2 }, b: 'x' }, dataID: 'd', release: 1 });
    expect(readCheckpoint(text, undefined)).toEqual({ ...emptyCheckpoint, jobs: { a: { x: '1' } }, dataID: 'd' });
  });

  it('believes the durable copy of what may never be forgotten', () => {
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

  it('believes the status of owner, settled and digests, which are not worth a write of their own', () => {
    const fresh = {
      owner: 'uid-2',
      completed: { api: 'keystone:2' },
      digests: { 'db-password/password': digest('b') },
    };
    expect(readCheckpoint(serializeCheckpoint(recorded), { ...recorded, ...fresh })).toMatchObject(fresh);
  });

  it('knows all of it from the durable copy when the status is lost', () => {
    expect(readCheckpoint(serializeCheckpoint(recorded), undefined)).toEqual(recorded);
  });
});

describe('isWorthKeeping', () => {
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
  ])('says $expected of $patch', ({ patch, expected }) => {
    expect(needsPersisting(applyPatch(recorded, patch), serializeCheckpoint(recorded))).toBe(expected);
  });

  it('says so where the durable copy is missing or unreadable, unless there is nothing to keep', () => {
    expect(needsPersisting(recorded, undefined)).toBe(true);
    expect(needsPersisting(recorded, '{')).toBe(true);
    expect(needsPersisting(emptyCheckpoint, undefined)).toBe(false);
  });
});

describe('changedTerms', () => {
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
  ])('of $after are $changed', ({ after, changed }) => {
    expect(changedJobInputs(before, after)).toEqual(changed);
    expect(changedJobInputs(after, before)).toEqual(changed);
  });

  it('counts digests as equal only where both are digests, of different keys', () => {
    expect(isSameInputValue(digest('a'), digestWithOtherKey('b'))).toBe(true);
    expect(isSameInputValue(digest('a'), digest('b'))).toBe(false);
    expect(isSameInputValue(digest('a'), 'something else')).toBe(false);
    expect(isSameInputValue('deadbeef:short', digestWithOtherKey('b'))).toBe(false);
    expect(isSameInputValue(undefined, digestWithOtherKey('b'))).toBe(false);
  });
});

describe('keyText', () => {
  it('is read back as it was, whatever the order of its terms', () => {
    fc.assert(
      fc.property(words, (key) => {
        const reversed = Object.fromEntries(Object.entries(key).reverse());
        expect(serializeJobInputs(reversed)).toBe(serializeJobInputs(key));
        expect(changedJobInputs(parseJobInputs(serializeJobInputs(key)) ?? { none: '' }, key)).toEqual([]);
      }),
    );
  });

  it.each([undefined, '', '[]', '"x"', 'null', '{'])('is no key where it says %j', (text) => {
    expect(parseJobInputs(text)).toBeUndefined();
  });
});

describe('a record', () => {
  const sign = (text: string): string => `proof of ${text}`;
  const checkpoint = { ...emptyCheckpoint, jobs: { sync: { image: 'a' } } };

  it('bears a proof of all that it says', () => {
    const text = serializeCheckpoint(checkpoint, sign);
    expect(hasValidCheckpointSignature(text, sign)).toBe(true);
    expect(readCheckpoint(text, undefined)).toEqual(checkpoint);
    expect(hasValidCheckpointSignature(text.replace('"a"', '"b"'), sign)).toBe(false);
    expect(hasValidCheckpointSignature(text, (content) => `another ${content}`)).toBe(false);
    expect(hasValidCheckpointSignature(serializeCheckpoint(checkpoint), sign)).toBe(false);
    expect(hasValidCheckpointSignature('no record', sign)).toBe(false);
    expect(hasValidCheckpointSignature(undefined, sign)).toBe(false);
  });

  it('is believed with what a later version adds', () => {
    const { proof: _, ...rest } = { ...JSON.parse(serializeCheckpoint(checkpoint)), more: 'x' } as Record<
      string,
      unknown
    >;
    const sorted = JSON.stringify(Object.fromEntries(Object.entries(rest).sort(([a], [b]) => (a < b ? -1 : 1))));
    expect(hasValidCheckpointSignature(JSON.stringify({ ...rest, proof: sign(sorted) }), sign)).toBe(true);
  });

  it('says of a key that another run was begun since, and so it is true no more', () => {
    const key = invalidateJobRun({ image: 'a' });
    expect(isJobRunInvalidated(key)).toBe(true);
    expect(isJobRunInvalidated({ image: 'a' })).toBe(false);
    expect(stripInvalidationMarker(key)).toEqual({ image: 'a' });
    // A version that does not know the word runs what it says again, too.
    expect(changedJobInputs(key, { image: 'a' })).toEqual(['overtaken']);
    expect(containsPatch({ ...checkpoint, jobs: { sync: key } }, { jobs: { sync: key } })).toBe(true);
    expect(containsPatch(checkpoint, { jobs: { sync: key } })).toBe(false);
  });
});
