import type { ApplyOptions, KubeClient } from '../../../kube/client.ts';
import { ApiError } from '../../../kube/errors.ts';
import type { SandboxApi } from './api.ts';
import { WatchStream } from './watch.ts';

export interface SandboxClientOptions {
  /** The delay between a write and its watch event. Events stay in order. */
  watchLagMs?: number | (() => number);
  /** The field manager name for this client's writes. */
  manager?: string;
}

/** Returns a `KubeClient` backed by the sandbox API. Each request takes effect synchronously when it is called. */
export function createSandboxClient(
  api: SandboxApi,
  { watchLagMs = 0, manager = 'openstack-operator' }: SandboxClientOptions = {},
): KubeClient {
  const lagMs = typeof watchLagMs === 'function' ? watchLagMs : () => watchLagMs;
  const request = async (signal: AbortSignal | undefined, run: () => unknown): Promise<never> => {
    if (signal?.aborted === true) throw new ApiError('Network', 'the request was aborted', { cause: signal.reason });
    return run() as never;
  };
  const toWriteOptions = (options: ApplyOptions | undefined) => ({
    manager: options?.fieldManager ?? manager,
    force: options?.force ?? true,
    subresource: options?.subresource,
    dryRun: options?.dryRun,
  });
  return {
    get: (type, ref, options) => request(options?.signal, () => api.get(type, ref)),
    list: (type, options) =>
      request(options?.signal, () => {
        const list = api.list(type, options);
        const { transformItem } = options ?? {};
        return transformItem === undefined
          ? list
          : { ...list, items: list.items.flatMap((item) => transformItem(item) ?? []) };
      }),
    watch: (type, options) => new WatchStream(api, type, options, lagMs) as never,
    create: (type, object, options) =>
      request(options?.signal, () => api.create(type, object, toWriteOptions(options))),
    apply: (type, object, options) => request(options?.signal, () => api.apply(type, object, toWriteOptions(options))),
    replace: (type, object, options) =>
      request(options?.signal, () => api.replace(type, object, toWriteOptions(options))),
    mergePatch: (type, ref, patch, options) =>
      request(options?.signal, () => api.mergePatch(type, ref, patch, toWriteOptions(options))),
    delete: (type, ref, options) => request(options?.signal, () => api.delete(type, ref, options)),
  };
}
