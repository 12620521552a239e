import type { KubeClient } from '../../src/kube/client.ts';
import type { KubeObject, ResourceType } from '../../src/kube/object.ts';
import type { RequestVerb, SimulatedNetwork, SimulatedRequest } from './network.ts';
import type { SimulatedProcess } from './process.ts';
import { watchWithFaults } from './watch-faults.ts';

/** Returns the API client of one process. All requests and responses pass through the simulated network. */
export function createFaultyClient(
  process: SimulatedProcess,
  network: SimulatedNetwork,
  server: KubeClient,
): KubeClient {
  const oldestVersions = new Map<string, number>();
  const send = async <T>(
    request: Omit<SimulatedRequest, 'number' | 'process'>,
    signal: AbortSignal | undefined,
    run: () => Promise<T>,
  ): Promise<T> => {
    if (process.isDead) return new Promise(() => {});
    return network.execute({ process, ...request }, run, signal);
  };
  const objectRequest = (
    verb: RequestVerb,
    type: ResourceType,
    object: KubeObject,
    subresource: string | undefined,
  ) => ({
    verb,
    type,
    namespace: object.metadata.namespace ?? '',
    name: object.metadata.name + (subresource === undefined ? '' : `/${subresource}`),
    body: object,
  });
  const refRequest = (
    verb: RequestVerb,
    type: ResourceType,
    ref: { namespace?: string; name: string },
    body: unknown,
  ) => ({
    verb,
    type,
    namespace: ref.namespace ?? '',
    name: ref.name,
    body,
  });
  return {
    get: (type, ref, { signal, ...rest } = {}) =>
      send(refRequest('get', type, ref, undefined), signal, () => server.get(type, ref, rest)),
    list: (type, { signal, ...rest } = {}) =>
      send(refRequest('list', type, { name: '' }, undefined), signal, () => server.list(type, rest)),
    watch: (type, options) => watchWithFaults({ process, network, server, oldestVersions }, type, options),
    create: (type, object, { signal, ...rest } = {}) =>
      // A dry run stores nothing, so the invariants treat it as a read.
      send(objectRequest(rest.dryRun === true ? 'get' : 'create', type, object, rest.subresource), signal, () =>
        server.create(type, object, rest),
      ),
    apply: (type, object, { signal, ...rest } = {}) =>
      send(objectRequest('apply', type, object, rest.subresource), signal, () => server.apply(type, object, rest)),
    replace: (type, object, { signal, ...rest } = {}) =>
      send(objectRequest('replace', type, object, rest.subresource), signal, () => server.replace(type, object, rest)),
    mergePatch: (type, ref, patch, { signal, ...rest } = {}) =>
      send(refRequest('mergePatch', type, ref, patch), signal, () => server.mergePatch(type, ref, patch, rest)),
    delete: (type, ref, { signal, ...rest } = {}) =>
      send(refRequest('delete', type, ref, rest), signal, () => server.delete(type, ref, rest)),
  };
}
