import type { KubeObject, ResourceType } from '../../../kube/object.ts';
import { recordAt } from '../json.ts';
import { badRequestError } from '../status-errors.ts';

/** The legacy core/v1 Event type. kubectl reads Events only through this API. */
export const CoreV1EventType: ResourceType = {
  group: '',
  version: 'v1',
  kind: 'Event',
  plural: 'events',
  namespaced: true,
};

/** Converts an events.k8s.io/v1 Event to a core/v1 Event. */
export function toCoreV1Event(event: KubeObject): KubeObject {
  const {
    metadata,
    regarding,
    reason,
    note,
    deprecatedSource,
    deprecatedFirstTimestamp,
    deprecatedLastTimestamp,
    deprecatedCount,
    type,
    eventTime,
    series,
    action,
    related,
    reportingController,
    reportingInstance,
  } = event;
  return withoutUndefined({
    apiVersion: 'v1',
    kind: 'Event',
    metadata,
    involvedObject: regarding ?? {},
    reason,
    message: note,
    source: deprecatedSource ?? {},
    firstTimestamp: deprecatedFirstTimestamp ?? null,
    lastTimestamp: deprecatedLastTimestamp ?? null,
    count: deprecatedCount,
    type,
    eventTime: eventTime ?? null,
    series,
    action,
    related,
    reportingComponent: reportingController ?? '',
    reportingInstance: reportingInstance ?? '',
  });
}

/**
 * Converts a core/v1 Event to an events.k8s.io/v1 Event. Fields without a direct equivalent go into the `deprecated…`
 * fields.
 */
export function toEventsV1Event(event: KubeObject): KubeObject {
  const { metadata, involvedObject, reason, message, source, firstTimestamp, lastTimestamp, count, type } = event;
  const { eventTime, series, action, related, reportingComponent, reportingInstance } = event;
  return withoutUndefined({
    apiVersion: 'events.k8s.io/v1',
    kind: 'Event',
    metadata,
    eventTime: eventTime ?? null,
    series,
    reportingController: reportingComponent || undefined,
    reportingInstance: reportingInstance || undefined,
    action,
    reason,
    regarding: involvedObject ?? {},
    related,
    note: message,
    type,
    deprecatedSource: source ?? {},
    deprecatedFirstTimestamp: firstTimestamp ?? null,
    deprecatedLastTimestamp: lastTimestamp ?? null,
    deprecatedCount: count,
  });
}

/**
 * Returns the fields of an Event that a field selector can match. The result includes the field names of both Event
 * APIs. It omits the metadata fields that all kinds support.
 */
export function eventSelectableFields(event: KubeObject): Readonly<Record<string, string>> {
  const { involvedObject, reason, source, reportingComponent, type } = toCoreV1Event(event);
  const involved = recordAt(involvedObject);
  const component = recordAt(source)['component'] ?? reportingComponent;
  const fields: Record<string, string> = {
    reason: stringOrEmpty(reason),
    source: stringOrEmpty(component),
    type: stringOrEmpty(type),
  };
  for (const name of OBJECT_REFERENCE_FIELDS) {
    fields[`involvedObject.${name}`] = stringOrEmpty(involved[name]);
    fields[`regarding.${name}`] = stringOrEmpty(involved[name]);
  }
  return {
    ...fields,
    reportingComponent: stringOrEmpty(reportingComponent),
    reportingController: stringOrEmpty(reportingComponent),
  };
}

/**
 * Throws the API server's error if an Event field selector uses an unsupported field. The supported fields depend on
 * `group`: the core group and events.k8s.io use different names.
 */
export function validateEventFieldSelector(group: string, fieldSelector: string): void {
  for (const term of fieldSelector.split(',')) {
    const field = /^[\w.]+/.exec(term)?.[0];
    if (field !== undefined && !isSelectableEventField(group, field))
      throw badRequestError(`field label not supported: ${field}`);
  }
}

function isSelectableEventField(group: string, field: string): boolean {
  if (['metadata.name', 'metadata.namespace', 'reason', 'type'].includes(field)) return true;
  const [prefix, name = ''] = field.split('.');
  if (OBJECT_REFERENCE_FIELDS.includes(name)) return prefix === (group === '' ? 'involvedObject' : 'regarding');
  return group === '' ? field === 'source' || field === 'reportingComponent' : field === 'reportingController';
}

const OBJECT_REFERENCE_FIELDS = ['kind', 'namespace', 'name', 'uid', 'apiVersion', 'resourceVersion', 'fieldPath'];

function stringOrEmpty(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

function withoutUndefined(object: object): KubeObject {
  return Object.fromEntries(Object.entries(object).filter(([, value]) => value !== undefined)) as KubeObject;
}
