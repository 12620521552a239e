import type { Request } from 'express';
import { expect, it } from 'vitest';
import { Builtin } from '../../kube/object.ts';
import type { HttpKubeClient } from '../../runtime/client/client.ts';
import { dryRunAsRequestUser } from './in-cluster.ts';

it('sends a dry run with the token of the request and closes the client if the request is rejected', async () => {
  const calls: unknown[] = [];
  const client = {
    withToken: (token: string) => ({
      mergePatch: (_type: unknown, _ref: unknown, _patch: unknown, { dryRun }: { dryRun: boolean }) => {
        calls.push(token, dryRun);
        return Promise.reject(new Error('refused'));
      },
      close: () => Promise.resolve(void calls.push('closed')),
    }),
  } as unknown as HttpKubeClient;
  const request = { get: () => 'Bearer theirs' } as unknown as Request;
  const result = dryRunAsRequestUser(client)(request)(Builtin.Service, { name: 'a' }, {}, new AbortController().signal);
  await expect(result).rejects.toThrow('refused');
  expect(calls).toEqual(['theirs', true, 'closed']);
});
