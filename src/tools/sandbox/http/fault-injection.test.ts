import { expect, it } from 'vitest';
import { isApiError } from '../../../kube/errors.ts';
import { createTestCluster } from '../test-fixtures.ts';
import { handleWithApiFaults } from './fault-injection.ts';
import { parseResourcePath } from './request.ts';

const operator = 'openstack-operator/1';

/** Sends one request during a fault. The client disconnects after ten seconds. A watch has one event. */
async function send(fault: string, method: string, query = '', userAgent = operator) {
  const { api, faults, clock } = createTestCluster({});
  faults.inject(fault);
  const client = new AbortController();
  clock.after(10_000, () => client.abort());
  const call = {
    method,
    target: parseResourcePath('/api/v1/namespaces/default/secrets')!,
    query: new URLSearchParams(query),
    accept: undefined,
    userAgent,
    body: { contentType: undefined, text: '' },
    signal: client.signal,
    warn: () => {},
  };
  async function* watch(): AsyncGenerator<object> {
    yield await Promise.resolve({ type: 'ADDED' });
  }
  let isExecuted = false;
  const outcome = handleWithApiFaults(api, faults, call, () => {
    isExecuted = true;
    return Promise.resolve({ code: 200, body: {}, ...(query !== '' && { events: watch() }) });
  })
    .then(async ({ code, events }) =>
      events === undefined ? code : `${(await Array.fromAsync(events)).length} events`,
    )
    .catch((error: unknown) => (isApiError(error) ? error.reason : error));
  await clock.advance(10_000);
  return [await outcome, isExecuted];
}

it.each([
  ['api-409:1', 'PATCH', '', 'Conflict', false],
  ['api-409:1', 'GET', '', 200, true],
  ['api-429:1', 'GET', '', 'TooManyRequests', false],
  ['api-500:1', 'POST', '', 'ServerError', false],
  ['api-500:0', 'POST', '', 200, true],
  ['api-timeout-before:1', 'POST', '', 'Timeout', false],
  ['api-timeout-after:1', 'POST', '', 'Timeout', true],
  ['api-timeout-after:1', 'GET', 'watch=true', '1 events', true],
  ['watch-repeat', 'GET', 'watch=true', '2 events', true],
  ['watch-stop', 'GET', 'watch=true', 'Timeout', true],
])('during %s, %s %s of the operator ends with %s', async (fault, method, query, outcome, isExecuted) => {
  expect(await send(fault, method, query)).toEqual([outcome, isExecuted]);
});

it('a request fault does not affect other clients', async () => {
  expect(await send('api-500:1', 'GET', '', 'kubectl/1')).toEqual([200, true]);
});
