import type { KubeClient } from '../../kube/client.ts';
import { ApiError } from '../../kube/errors.ts';

/**
 * Wraps a client so that it sends a write only if `canWrite` returns true at that moment. Reads are not affected.
 *
 * A write that passed the check can reach the server after this process has lost leadership, so the next leader must
 * tolerate such late writes.
 */
export function withWriteFence(client: KubeClient, canWrite: () => boolean): KubeClient {
  return {
    get: (type, ref, options) => client.get(type, ref, options),
    list: (type, options) => client.list(type, options),
    watch: (type, options) => client.watch(type, options),
    create: async (type, object, options) => requireWriteAccess().create(type, object, options),
    apply: async (type, object, options) => requireWriteAccess().apply(type, object, options),
    replace: async (type, object, options) => requireWriteAccess().replace(type, object, options),
    mergePatch: async (type, ref, patch, options) => requireWriteAccess().mergePatch(type, ref, patch, options),
    delete: async (type, ref, options) => requireWriteAccess().delete(type, ref, options),
  };

  function requireWriteAccess(): KubeClient {
    if (canWrite()) return client;
    throw new ApiError(
      'Forbidden',
      'This operator replica did not send a write request to the API server, because it is not the leader',
    );
  }
}
