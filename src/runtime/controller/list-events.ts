import type { KubeClient } from '../../kube/client.ts';
import { Builtin, type KubeEvent, type KubeObject, type ObjectRef } from '../../kube/object.ts';

/**
 * The length to which the strings of an Event are truncated. It equals the events.k8s.io limit for `note`. An Event
 * created through the core API can have a message of a megabyte.
 */
const maxStringLength = 1024;

/**
 * Lists up to 100 Events about one object from the API server, which retains them for an hour. Strings are truncated,
 * because any client that can create Events controls their content. Secret values are not redacted.
 */
export async function listEventsForObject(
  client: Pick<KubeClient, 'list'>,
  { uid, namespace }: { readonly uid: string } & Pick<ObjectRef, 'namespace'>,
  signal: AbortSignal,
): Promise<readonly KubeEvent[]> {
  const { items } = await client.list(Builtin.Event, {
    ...(namespace === undefined ? {} : { namespace }),
    fieldSelector: `regarding.uid=${uid}`,
    limit: 100,
    transformItem: trimEvent,
    signal,
  });
  return items;
}

const retainedFields: readonly (keyof KubeEvent)[] = [
  'apiVersion',
  'kind',
  'eventTime',
  'series',
  'type',
  'reason',
  'note',
  'regarding',
  'reportingController',
  'deprecatedFirstTimestamp',
  'deprecatedLastTimestamp',
  'deprecatedCount',
  'deprecatedSource',
];

function trimEvent(event: KubeEvent): KubeObject {
  const { name, namespace, creationTimestamp } = event.metadata;
  const fields = Object.fromEntries(retainedFields.map((field) => [field, event[field]]));
  const truncate = (_: string, value: unknown): unknown =>
    typeof value === 'string' ? value.slice(0, maxStringLength) : value;
  return JSON.parse(
    JSON.stringify({ ...fields, metadata: { name, namespace, creationTimestamp } }, truncate),
  ) as KubeObject;
}

/** Returns the time of an Event's last occurrence, in milliseconds since the epoch. */
export function lastObservedAt({ series, deprecatedLastTimestamp, eventTime, metadata }: KubeEvent): number {
  const text = series?.lastObservedTime ?? deprecatedLastTimestamp ?? eventTime ?? metadata.creationTimestamp;
  return Date.parse(text ?? '') || 0;
}

export function firstObservedAt({ deprecatedFirstTimestamp, eventTime, metadata }: KubeEvent): number {
  return Date.parse(deprecatedFirstTimestamp ?? eventTime ?? metadata.creationTimestamp ?? '') || 0;
}
