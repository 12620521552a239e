import type { KubeClient, WatchEvent } from '../../../src/kube/client.ts';
import { isApiError } from '../../../src/kube/errors.ts';
import type { KubeObject, ObjectRef, ResourceType } from '../../../src/kube/object.ts';
import { sleep, type Clock } from '../../../src/kube/clock.ts';
import { isNewerResourceVersion } from '../../../src/runtime/cache/store.ts';
import type { InjectedBug } from './bug.ts';

/** Bugs that have an effect only after an etcd restore. */
export const injectedEtcdRestoreBugs: readonly InjectedBug[] = [
  { name: 'a decreased resourceVersion is treated as a stale event', injection: { client: hideEtcdRestore } },
];

/**
 * Hides every sign of an etcd restore from the operator. A broken watch ends normally, a silent watch gets bookmarks, and
 * a resourceVersion never decreases.
 */
function hideEtcdRestore(client: KubeClient, clock: Clock): KubeClient {
  const versionsByUid = new Map<string, string>();
  let newest = '0';
  const recordVersion = (version: string): void => {
    if (isNewerResourceVersion(version, newest)) newest = version;
  };
  const clampVersion = <T extends KubeObject>(object: T): T => {
    const { uid = '', resourceVersion = '0' } = object.metadata;
    const before = versionsByUid.get(uid) ?? '0';
    if (isNewerResourceVersion(before, resourceVersion)) {
      return { ...object, metadata: { ...object.metadata, resourceVersion: before } };
    }
    versionsByUid.set(uid, resourceVersion);
    recordVersion(resourceVersion);
    return object;
  };
  return {
    ...client,
    get: async (type: ResourceType, ref: ObjectRef, options) =>
      clampVersion(await client.get(type, ref, options)) as never,
    apply: async (type, object, options) => clampVersion(await client.apply(type, object, options)),
    replace: async (type, object, options) => clampVersion(await client.replace(type, object, options)),
    mergePatch: async (type, ref, patch, options) =>
      clampVersion(await client.mergePatch(type, ref, patch, options)) as never,
    list: async (type, options) => {
      const page = await client.list(type, options);
      if (options?.limit === 1) return { ...page, metadata: { ...page.metadata, resourceVersion: newest } } as never;
      recordVersion(page.metadata.resourceVersion);
      page.items.forEach(clampVersion);
      return page as never;
    },
    watch: async function* (type, options) {
      let { resourceVersion } = options;
      const events = client.watch(type, options)[Symbol.asyncIterator]();
      try {
        for (let next = events.next(); ;) {
          const timerAbort = new AbortController();
          const timeout = sleep(clock, 60_000, timerAbort.signal).then(() => undefined);
          const result: IteratorResult<WatchEvent> | undefined = await Promise.race([next, timeout]);
          timerAbort.abort();
          if (result === undefined) {
            yield { type: 'BOOKMARK', resourceVersion } as never;
            continue;
          }
          if (result.done === true) return;
          const event = result.value;
          if (event.type === 'BOOKMARK') resourceVersion = event.resourceVersion;
          else resourceVersion = clampVersion(event.object).metadata.resourceVersion ?? resourceVersion;
          recordVersion(resourceVersion);
          yield event as never;
          next = events.next();
        }
      } catch (error) {
        if (isApiError(error, 'Expired')) throw error;
      } finally {
        await events.return?.();
      }
    },
  };
}
