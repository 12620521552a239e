import type { KubeClient } from '../../kube/client.ts';
import { Builtin, type KubeObject, type ObjectRef } from '../../kube/object.ts';

/** What is read of an Event of events.k8s.io/v1. Kubelets and older controllers write the fields that are called deprecated. */
export interface KubeEvent extends KubeObject {
  readonly eventTime?: string | null;
  readonly series?: { readonly count?: number; readonly lastObservedTime?: string };
  readonly type?: string;
  readonly reason?: string;
  readonly note?: string;
  readonly regarding?: { readonly kind?: string; readonly name?: string };
  readonly reportingController?: string;
  readonly deprecatedLastTimestamp?: string | null;
  readonly deprecatedCount?: number;
  readonly deprecatedSource?: { readonly component?: string };
}

/** As Kubernetes bounds a note today; under its older name an Event may say a megabyte. */
const maxStringLength = 1024;

/**
 * What was told of one object, asked of the API server, which keeps it for an hour. No more than a hundred Events, and of
 * each what is read, cut: whoever may write one chooses what it says. Nobody has looked for Secrets in it.
 */
export async function listEventsForObject(
  client: Pick<KubeClient, 'list'>,
  { uid, namespace }: { readonly uid: string } & Pick<ObjectRef, 'namespace'>,
  signal: AbortSignal,
): Promise<readonly KubeEvent[]> {
  const { items } = await client.list<KubeEvent>(Builtin.Event, {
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
