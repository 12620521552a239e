import type { KubeObject } from '../../../kube/object.ts';
import { eventSelectableFields } from '../http/events.ts';
import { recordAt } from '../json.ts';

/**
 * Returns the value of a kind-specific field, for matching a field selector. Returns undefined if the kind does not
 * support the field. The caller handles the name and namespace.
 */
export function getSelectableFieldValue(object: KubeObject, field: string): string | undefined {
  const kindFields = SELECTABLE_FIELDS[object.kind];
  if (kindFields === undefined) return undefined;
  const value =
    typeof kindFields === 'function'
      ? kindFields(object)[field]
      : kindFields[field]?.reduce<unknown>(getProperty, object);
  if (typeof kindFields !== 'function' && kindFields[field] === undefined) return undefined;
  return value === undefined || value === null ? '' : typeof value === 'string' ? value : JSON.stringify(value);
}

/** Returns true if field selectors support this kind-specific field. */
export function isSelectableField(kind: string, field: string): boolean {
  const kindFields = SELECTABLE_FIELDS[kind];
  if (kindFields === undefined) return false;
  return typeof kindFields === 'function' ? EVENT_FIELDS.test(field) : field in kindFields;
}

type Paths = Readonly<Record<string, readonly string[]>>;

const path = (...names: string[]): readonly string[] => names;
const EVENT_FIELDS = /^(involvedObject\.\w+|regarding\.\w+|reason|source|type|reportingComponent|reportingController)$/;

const SELECTABLE_FIELDS: Readonly<Record<string, Paths | ((object: KubeObject) => Readonly<Record<string, string>>)>> =
  {
    Pod: {
      'spec.nodeName': path('spec', 'nodeName'),
      'spec.restartPolicy': path('spec', 'restartPolicy'),
      'spec.schedulerName': path('spec', 'schedulerName'),
      'spec.serviceAccountName': path('spec', 'serviceAccountName'),
      'status.phase': path('status', 'phase'),
      'status.podIP': path('status', 'podIP'),
      'status.nominatedNodeName': path('status', 'nominatedNodeName'),
    },
    Node: { 'spec.unschedulable': path('spec', 'unschedulable') },
    Secret: { type: path('type') },
    Namespace: { 'status.phase': path('status', 'phase') },
    ReplicaSet: { 'status.replicas': path('status', 'replicas') },
    Job: { 'status.successful': path('status', 'succeeded') },
    Event: eventSelectableFields,
  };

function getProperty(value: unknown, name: string): unknown {
  return recordAt({ value }, 'value')[name];
}
