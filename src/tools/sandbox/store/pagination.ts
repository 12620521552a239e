import type { KubeList, ListOptions } from '../../../kube/client.ts';
import type { ResourceType } from '../../../kube/object.ts';
import { badRequestError } from '../status-errors.ts';
import { parseListSelectors } from './selector.ts';
import { objectStoreKey, type ObjectStore } from './store.ts';

export interface ListPageOptions extends ListOptions {
  /** Lists the objects as they were at exactly this resourceVersion. */
  readonly exactResourceVersion?: string;
}

/** Returns one page of a list. All pages show the objects at the resourceVersion of the first page. */
export function listObjectsPage(store: ObjectStore, type: ResourceType, options: ListPageOptions): KubeList {
  const selector = parseListSelectors(type.kind, options);
  const cursor = options.continue === undefined || options.continue === '' ? undefined : decodeToken(options.continue);
  const version =
    cursor?.version ??
    (options.exactResourceVersion === undefined ? store.version : Number(options.exactResourceVersion));
  const isHistorical = cursor !== undefined || options.exactResourceVersion !== undefined;
  const all = isHistorical ? store.listAt(type, version, options.namespace) : store.list(type, options.namespace);
  const after = cursor?.after;
  const matching = all.filter(
    (object) => (after === undefined || objectStoreKey(object) > after) && (selector?.(object) ?? true),
  );
  const limit = options.limit ?? 0;
  const items = limit > 0 ? matching.slice(0, limit) : matching;
  const last = items.at(-1);
  const metadata = { resourceVersion: String(version) };
  if (last === undefined || items.length === matching.length) return { metadata, items };
  // The API server omits `remainingItemCount` if the request has a selector.
  const remaining = selector === undefined ? { remainingItemCount: matching.length - items.length } : {};
  return {
    metadata: { ...metadata, continue: encodeToken({ version, after: objectStoreKey(last) }), ...remaining },
    items,
  };
}

interface ContinueToken {
  readonly version: number;
  readonly after: string;
}

function encodeToken(cursor: ContinueToken): string {
  return Buffer.from(JSON.stringify(cursor)).toString('base64url');
}

function decodeToken(token: string): ContinueToken {
  try {
    return JSON.parse(Buffer.from(token, 'base64url').toString()) as ContinueToken;
  } catch {
    const [first = ''] = Buffer.from(token, 'base64').toString('latin1');
    const detail = `invalid character '${first}' looking for beginning of value`;
    throw badRequestError(`invalid continue token: continue key is not valid: ${detail}`);
  }
}
