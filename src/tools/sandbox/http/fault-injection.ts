import { sleep } from '../../../kube/clock.ts';
import type { SandboxApi } from '../api/api.ts';
import type { RequestFailure, RequestType } from '../faults/connection-faults.ts';
import type { SandboxFaultInjector } from '../faults/injector.ts';
import { StatusError } from '../status-errors.ts';
import { isTrueQueryValue } from './options.ts';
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
  const fault = faults.pickRequestFault(requestTypeOf(call));
  if (fault?.effect.type === 'reject') return failRequest(call, fault.name, fault.effect.failure);
  const reply = await handleRequest();
  if (fault?.effect.type === 'lose response') return failRequest(call, fault.name, fault.effect.failure);
  return reply.events === undefined ? reply : { ...reply, events: injectWatchFaults(api, faults, call, reply.events) };
}

function requestTypeOf({ method, target, query }: ResourceRequest): RequestType {
  if (method !== 'GET') return 'write';
  if (isTrueQueryValue(query.get('watch'))) return 'watch';
  return target.name === undefined ? 'list' : 'get';
}

/** Returns the error response. If the failure has none, such as a timeout, the request stays unanswered. */
function failRequest(call: ResourceRequest, name: string, failure: RequestFailure): Promise<never> {
  const { reason, code, message, retryAfterMs } = failure;
  if (code === undefined) return hangUntilDisconnect(call);
  const details = retryAfterMs === undefined ? {} : { retryAfterSeconds: retryAfterMs / 1000 };
  return Promise.reject(new StatusError(reason, `${message} (sandbox fault ${name})`, code, details));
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
    while (!faults.hasWatchEffect('disconnect') && !signal.aborted && !finished.signal.aborted);
    return 'dropped';
  };
  const dropped = waitForWatchDrop();
  try {
    for (;;) {
      const next = await Promise.race([iterator.next(), dropped]);
      if (next === 'dropped' || next.done === true) return;
      if (faults.hasWatchEffect('silence')) return await hangUntilDisconnect({ signal });
      yield next.value as object;
      if (faults.hasWatchEffect('repeat')) yield next.value as object;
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
