import type { KubeClient, WatchEvent, WatchOptions } from '../../src/kube/client.ts';
import { qualifiedResourceName, type KubeObject, type ResourceType } from '../../src/kube/object.ts';
import { sleep } from '../../src/kube/clock.ts';
import { requestFailures, toApiError } from '../../src/tools/sandbox/faults/connection-faults.ts';
import { faultCatalog } from '../faults/catalog.ts';
import type { SimulatedNetwork } from './network.ts';
import type { SimulatedProcess } from './process.ts';

interface WatchConnection {
  readonly process: SimulatedProcess;
  readonly network: SimulatedNetwork;
  readonly server: KubeClient;
  /** Maps each watch stream to the oldest resourceVersion from which it can resume. */
  readonly oldestVersions: Map<string, number>;
}

/**
 * Watches a resource type through the simulated network. Events stay in order and a stream has no gaps. The injected
 * faults break, stall or delay the connection, duplicate an event, compact the server's history, or crash the process.
 */
export async function* watchWithFaults<T extends KubeObject>(
  { process, network, server, oldestVersions }: WatchConnection,
  type: ResourceType<T>,
  { signal, ...options }: WatchOptions,
): AsyncGenerator<WatchEvent<T>> {
  const resource = qualifiedResourceName(type);
  const stream = `${network.epoch} ${resource}?${options.labelSelector ?? ''}&${options.fieldSelector ?? ''}`;
  if (process.isDead) await hangForever();
  const { request, fault } = network.send({ process, verb: 'watch', type, namespace: '', name: '', body: undefined });
  await process.receive(sleep(process.clock, network.faultProfile?.latencyMs() ?? 1, signal));
  const effect = fault && faultCatalog[fault].effect;
  if (effect?.type === 'crash') {
    process.kill();
    await hangForever();
  }
  if (effect?.type === 'reject') throw toApiError(effect.failure, `watch ${resource} (${request.number})`);
  if (Number(options.resourceVersion) < (oldestVersions.get(stream) ?? 0))
    throw toApiError(requestFailures.expired, `watch ${resource}`);
  const abortController = new AbortController();
  const stop = (): void => abortController.abort();
  if (signal?.aborted === true) stop();
  else signal?.addEventListener('abort', stop, { once: true });
  const watch = server.watch(type, { ...options, signal: abortController.signal });
  const events = watch[Symbol.asyncIterator]();
  try {
    for (;;) {
      const next = await process.receive(events.next());
      if (next.done === true) return;
      const event = next.value;
      if (event.type === 'BOOKMARK') {
        yield event;
        continue;
      }
      const { name, resourceVersion } = event.object.metadata;
      const eventFault = network.deliver(process.identity, `${event.type} ${type.kind}/${name}`);
      const eventEffect = eventFault && faultCatalog[eventFault].effect;
      switch (eventEffect?.type) {
        case 'disconnect':
          throw toApiError(requestFailures.reset, `watch ${resource}`);
        case 'expire':
          oldestVersions.set(stream, Number(resourceVersion));
          return;
        case 'delay':
          await sleep(process.clock, eventEffect.ms, signal);
          break;
        case 'repeat':
          yield event;
          break;
        case 'silence':
          await new Promise<void>((resolve) => signal?.addEventListener('abort', () => resolve(), { once: true }));
          return;
        case 'crash':
          process.kill();
          await hangForever();
          break;
        case undefined:
      }
      yield event;
    }
  } finally {
    signal?.removeEventListener('abort', stop);
    stop();
  }
}

/** Returns a promise that never settles, because a dead process must not continue. */
function hangForever(): Promise<never> {
  return new Promise(() => {});
}
