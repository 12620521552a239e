import type { KubeObject, ResourceType } from '../../kube/object.ts';
import { recordAt } from '../json.ts';
import { badRequestError } from '../refusal.ts';

/** The older form in which the API serves Events; kubectl reads this one only. */
export const CoreV1EventType: ResourceType = {
  group: '',
  version: 'v1',
  kind: 'Event',
  plural: 'events',
  namespaced: true,
};

/** The core form of an Event of events.k8s.io/v1. */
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

/** The form of events.k8s.io/v1 of a core Event. What the one cannot say is in its `deprecated…` fields. */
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

/** The fields that a selector on an Event may name, in either form; the metadata's are those of every object. */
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

/** Each of the two forms selects by fields of its own; throws the server's words for one of the other. */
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
