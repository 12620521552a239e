import { expect, it } from 'vitest';
import { notEmulatedError } from '../../../sandbox/status-errors.ts';
import { runChecks } from './result.ts';

it('reports a check that the sandbox cannot answer as not checked', async () => {
  expect(await runChecks({ StorageClass: () => Promise.reject(notEmulatedError('persistentvolumes')) })).toMatchObject([
    { status: 'unknown' },
  ]);
});
