import type { KubeObject } from '../../../kube/object.ts';
import { valueAt } from '../json.ts';

/** Returns a reader for the field of a field selector, or undefined if the kind does not support the field. */
export function findFieldReader(kind: string, field: string): ((object: KubeObject) => string) | undefined {
  const isSupported = kind === 'Event' ? EVENT_FIELDS.test(field) : SELECTABLE_FIELDS[kind]?.includes(field);
  if (!isSupported && field !== 'metadata.name' && field !== 'metadata.namespace') return undefined;
  const paths = STORED_PATHS[field] ?? [field.replace(/^involvedObject\./, 'regarding.')];
  return (object) => String(paths.flatMap((path) => valueAt(object, path) ?? [])[0] ?? '');
}

const EVENT_FIELDS = /^(involvedObject\.\w+|regarding\.\w+|reason|source|type|reportingComponent|reportingController)$/;

const SELECTABLE_FIELDS: Readonly<Record<string, readonly string[]>> = {
  Pod: [
    'spec.nodeName',
    'spec.restartPolicy',
    'spec.schedulerName',
    'spec.serviceAccountName',
    'status.phase',
    'status.podIP',
    'status.nominatedNodeName',
  ],
  Node: ['spec.unschedulable'],
  Secret: ['type'],
  Namespace: ['status.phase'],
  ReplicaSet: ['status.replicas'],
  Job: ['status.successful'],
};

/** The fields that are stored under another name. The first path with a value applies. */
const STORED_PATHS: Readonly<Record<string, readonly string[]>> = {
  'status.successful': ['status.succeeded'],
  reportingComponent: ['reportingController'],
  source: ['deprecatedSource.component', 'reportingController'],
};
