import type { WatchEvent } from '../../../kube/client.ts';
import { apiVersionOf, type KubeObject, type ResourceType } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { WatchStream } from '../api/watch.ts';
import type { ServedResourceType } from '../store/registry.ts';
import { parseListSelectors } from '../store/selector.ts';
import { CoreV1EventType, toCoreV1Event } from './events.ts';
import type { ResponseFormat } from './negotiation.ts';
import { type ListParameters, parseListParameters, parseSelection } from './options.ts';
import { formatObjectResponse } from './response-format.ts';
import { errorToStatusResponse } from './status.ts';

export interface WatchRequestOptions {
  readonly api: SandboxApi;
  readonly served: ServedResourceType;
  readonly requestedType: ResourceType;
  readonly form: ResponseFormat;
  readonly query: URLSearchParams;
  readonly namespace: string | undefined;
  readonly signal: AbortSignal;
}

/**
 * Returns the events of a watch in wire format.
 *
 * If the resourceVersion is unset or `0`, the stream starts with the existing objects. With `sendInitialEvents`, a
 * bookmark marks the end of these initial events. Invalid parameters throw immediately. A later failure ends the stream
 * with an ERROR event.
 */
export function streamWatchEvents(options: WatchRequestOptions): AsyncGenerator<object, void> {
  const { served, query } = options;
  const parameters = parseListParameters(query, true);
  parseListSelectors(served.type.kind, parseSelection(query, options.namespace));
  return generateEvents(options, parameters);
}

async function* generateEvents(options: WatchRequestOptions, parameters: ListParameters): AsyncGenerator<object, void> {
  const { api, served, requestedType, form, query, namespace, signal } = options;
  const selection = parseSelection(query, namespace);
  const allowsBookmarks = query.get('allowWatchBookmarks') === 'true';
  let isFirst = true;
  const formatEvent = (event: WatchEvent): object => {
    if (event.type === 'BOOKMARK') return bookmarkEvent(served, requestedType, event.resourceVersion);
    const object = requestedType === CoreV1EventType ? toCoreV1Event(event.object) : event.object;
    const formatted = formatObjectResponse(served, object, form, query, api.clock.now(), !isFirst);
    isFirst = false;
    return { type: event.type, object: formatted };
  };
  const { resourceVersion: version = '', sendInitialEvents } = parameters;
  const isFromNow = version === '' || version === '0';
  let startVersion = version;
  if (sendInitialEvents === true || (sendInitialEvents === undefined && isFromNow)) {
    const list = api.list(served.type, selection);
    startVersion = list.metadata.resourceVersion;
    for (const object of list.items) yield formatEvent({ type: 'ADDED', object });
    if (allowsBookmarks && version !== '0') {
      yield bookmarkEvent(served, requestedType, startVersion, { 'k8s.io/initial-events-end': 'true' });
    }
  } else if (isFromNow) {
    startVersion = String(api.store.version);
  }
  const seconds = Number(query.get('timeoutSeconds') ?? Number.NaN);
  const stream = new WatchStream(
    api,
    served.type,
    { ...selection, resourceVersion: startVersion, signal, ...(seconds > 0 ? { timeoutSeconds: seconds } : {}) },
    () => 0,
  );
  try {
    for await (const event of stream) if (event.type !== 'BOOKMARK' || allowsBookmarks) yield formatEvent(event);
  } catch (error) {
    yield { type: 'ERROR', object: errorToStatusResponse(error).body };
  }
}

function bookmarkEvent(
  { emptyObject }: ServedResourceType,
  type: ResourceType,
  resourceVersion: string,
  annotations?: Record<string, string>,
): object {
  const metadata = { resourceVersion, ...(annotations === undefined ? {} : { annotations }) };
  const object = { kind: type.kind, apiVersion: apiVersionOf(type), metadata, ...emptyObject } as KubeObject | object;
  return { type: 'BOOKMARK', object };
}
