import type { KubeClient, WatchEvent } from '../../../src/kube/client.ts';
import { isApiError } from '../../../src/kube/errors.ts';
import type { KubeObject, ObjectRef, ResourceType } from '../../../src/kube/object.ts';
import { sleep, type Clock } from '../../../src/kube/ports.ts';
import { isNewer } from '../../../src/runtime/caches/store.ts';
import type { Bug } from './bug.ts';

/** Bugs that have an effect only after an etcd restore. */
export const etcdRestoreBugs: readonly Bug[] = [
  { name: 'a version smaller than one before is believed to be old news', defect: { client: withoutThePast } },
];

/**
 * Hides every sign of an etcd restore from the operator. A broken watch ends normally, a silent watch gets bookmarks, and
 * a resourceVersion never decreases.
 */
function withoutThePast(client: KubeClient, clock: Clock): KubeClient {
  const known = new Map<string, string>();
  let newest = '0';
  const reached = (version: string): void => {
    if (isNewer(version, newest)) newest = version;
  };
  const took = <T extends KubeObject>(object: T): T => {
    const { uid = '', resourceVersion = '0' } = object.metadata;
    const before = known.get(uid) ?? '0';
    if (isNewer(before, resourceVersion)) {
      return { ...object, metadata: { ...object.metadata, resourceVersion: before } };
    }
    known.set(uid, resourceVersion);
    reached(resourceVersion);
    return object;
  };
  return {
    ...client,
    get: async (type: ResourceType, ref: ObjectRef, options) => took(await client.get(type, ref, options)) as never,
    apply: async (type, object, options) => took(await client.apply(type, object, options)),
    replace: async (type, object, options) => took(await client.replace(type, object, options)),
    mergePatch: async (type, ref, patch, options) => took(await client.mergePatch(type, ref, patch, options)) as never,
    list: async (type, options) => {
      const page = await client.list(type, options);
      if (options?.limit === 1) return { ...page, metadata: { ...page.metadata, resourceVersion: newest } } as never;
      reached(page.metadata.resourceVersion);
      page.items.forEach(took);
      return page as never;
    },
    watch: async function* (type, options) {
      let { resourceVersion } = options;
      const events = client.watch(type, options)[Symbol.asyncIterator]();
      try {
        for (let next = events.next(); ;) {
          const pause = new AbortController();
          const silence = sleep(clock, 60_000, pause.signal).then(() => undefined);
          const heard: IteratorResult<WatchEvent> | undefined = await Promise.race([next, silence]);
          pause.abort();
          if (heard === undefined) {
            yield { type: 'BOOKMARK', resourceVersion } as never;
            continue;
          }
          if (heard.done === true) return;
          const event = heard.value;
          if (event.type === 'BOOKMARK') resourceVersion = event.resourceVersion;
          else resourceVersion = took(event.object).metadata.resourceVersion ?? resourceVersion;
          reached(resourceVersion);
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
