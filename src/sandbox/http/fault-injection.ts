import { sleep } from '../../kube/clock.ts';
import type { SandboxApi } from '../api/api.ts';
import type { FaultName } from '../faults/fault-spec.ts';
import type { SandboxFaultInjector } from '../faults/faults.ts';
import { StatusError } from '../status-errors.ts';
import type { ResourceRequest, ResourceResponse } from './resource-handlers.ts';

/** API faults affect only clients whose User-Agent has this prefix, so kubectl keeps working. */
const FAULT_TARGET_USER_AGENT = 'openstack-operator/';

/** Handles a request and injects the active API faults: errors, timeouts and broken watches. */
export async function handleWithApiFaults(
  api: SandboxApi,
  faults: SandboxFaultInjector,
  call: ResourceRequest,
  handleRequest: () => Promise<ResourceResponse>,
): Promise<ResourceResponse> {
  if (call.userAgent?.startsWith(FAULT_TARGET_USER_AGENT) !== true) return handleRequest();
  const shouldInject = (name: FaultName): boolean => api.random.fraction() < faults.rateOf(name);
  if (shouldInject('api-timeout-before')) return hangUntilDisconnect(call);
  if (shouldInject('api-500'))
    throw new StatusError('ServerError', 'Internal error occurred: simulated error (sandbox fault api-500)', 500);
  if (shouldInject('api-429')) {
    const message = 'Simulated rate limit (sandbox fault api-429)';
    throw new StatusError('TooManyRequests', message, 429, { retryAfterSeconds: 1 });
  }
  const isWrite = call.method === 'PUT' || call.method === 'PATCH' || call.method === 'POST';
  if (isWrite && shouldInject('api-409')) {
    throw new StatusError(
      'Conflict',
      'Operation cannot be fulfilled: simulated conflict (sandbox fault api-409)',
      409,
      {},
    );
  }
  const reply = await handleRequest();
  if (reply.events !== undefined) return { ...reply, events: injectWatchFaults(api, faults, call, reply.events) };
  return shouldInject('api-timeout-after') ? hangUntilDisconnect(call) : reply;
}

async function* injectWatchFaults(
  api: SandboxApi,
  faults: SandboxFaultInjector,
  { signal }: ResourceRequest,
  events: AsyncIterable<object>,
): AsyncGenerator<object, void> {
  const iterator = events[Symbol.asyncIterator]();
  const finished = new AbortController();
  const waitForWatchDrop = async (): Promise<'dropped'> => {
    do await sleep(api.clock, 2000, AbortSignal.any([signal, finished.signal]));
    while (faults.rateOf('watch-drop') === 0 && !signal.aborted && !finished.signal.aborted);
    return 'dropped';
  };
  const dropped = waitForWatchDrop();
  try {
    for (;;) {
      const next = await Promise.race([iterator.next(), dropped]);
      if (next === 'dropped' || next.done === true) return;
      // The `watch-stop` fault silences the watch: it stays open until the client disconnects, but delivers no more
      // events.
      if (faults.rateOf('watch-stop') > 0) return await hangUntilDisconnect({ signal });
      yield next.value as object;
      if (faults.rateOf('watch-repeat') > 0) yield next.value as object;
    }
  } finally {
    finished.abort();
    await iterator.return?.();
  }
}

/** Stays pending until the client disconnects, and then rejects. */
function hangUntilDisconnect({ signal }: Pick<ResourceRequest, 'signal'>): Promise<never> {
  return new Promise((_, reject) => {
    const onDisconnect = (): void => reject(new StatusError('Timeout', 'The client disconnected', 504));
    if (signal.aborted) onDisconnect();
    else signal.addEventListener('abort', onDisconnect, { once: true });
  });
}
