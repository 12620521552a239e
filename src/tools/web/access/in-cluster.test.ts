import type { Request } from 'express';
import { expect, it, onTestFinished } from 'vitest';
import { StubApiServer } from '../../../../test/support/stub-api-server.ts';
import { Builtin } from '../../../kube/object.ts';
import type { HttpKubeClient } from '../../../runtime/client/client.ts';
import { dryRunAsRequestUser, readLogsAsRequestUser } from './in-cluster.ts';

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

it.each(['Bearer theirs', undefined])(
  "reads a log with the header %s, not with the operator's token",
  async (header) => {
    const api = await StubApiServer.start();
    onTestFinished(() => api.stop());
    const client = api.clientFor({}, () => ({ Authorization: 'Bearer operator' }));
    const readLog = readLogsAsRequestUser(client)({ get: () => header } as unknown as Request);
    await Array.fromAsync(readLog({ namespace: 'n', pod: 'p', container: 'c' }, {}));
    expect(api.received.map(({ headers }) => headers.authorization)).toEqual([header]);
  },
);
