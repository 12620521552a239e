import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import { buildLiveSyncJob, finishedJobStatus, observeSyncJob } from '../../../../test/support/job-fixture.ts';
import { buildComponentPod, now } from '../../../../test/support/render-context.ts';
import { Annotation } from '../../openstack/operator.ts';
import { defineResult } from './result.ts';

it.each([
  z.string(),
  z.string().max(8).optional(),
  z.unknown(),
  z.array(z.string()),
  z.tuple([z.int(), z.string()]),
  z.union([z.int(), z.string()]),
  z.record(z.string(), z.int()),
  z.looseObject({}),
  z.object({ name: z.string().nullable() }),
])('refuses a result whose schema admits free text (%$)', (field) => {
  expect(() => defineResult({ field })).toThrow('needs a pattern');
});

describe('a Job whose program reports a problem', () => {
  const observe = (result: object, { isWithheld = false, annotations = {} } = {}) => {
    const terminated = { exitCode: 1, message: JSON.stringify({ message: 'too long', ...result }), isWithheld };
    const pod = buildComponentPod('sync', {
      phase: 'Failed',
      containerStatuses: [{ name: 'sync', state: { terminated } }],
    });
    const objects = [buildLiveSyncJob('new', finishedJobStatus('Failed')), pod];
    return observeSyncJob({ objects, annotations, now: now + 3_600_000 });
  };
  const rejection = { outcome: 'rejected', code: 'badWord' };

  it('is not retried after a rejection, until a user requests it', () => {
    const { action, requeueAt, ...observation } = observe(rejection);
    expect([action, requeueAt]).toEqual([undefined, undefined]);
    expect(observation).toMatchObject({ health: 'failed', stalled: true, reason: 'WordInvalid', message: 'too long' });
    expect(observe(rejection, { annotations: { [Annotation.retry]: '1' } }).action?.verb).toBe('delete');
  });

  it.each([
    { result: { outcome: 'failed', code: 'badWord' } },
    { result: { outcome: 'rejected', code: 'constructor' } },
    { result: rejection, isWithheld: true },
  ])('is retried after %j', ({ result, isWithheld }) => {
    expect(observe(result, { isWithheld })).toMatchObject({ reason: 'JobFailed', action: { verb: 'delete' } });
  });

  it('quotes only the message of the result', () => {
    const { message } = observe({ outcome: 'failed', code: 'other', params: { password: 'hunter2' } });
    expect(message).toContain('exited with code 1: "too long";');
    expect(message).not.toContain('hunter2');
  });
});
