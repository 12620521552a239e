import { type KubeObject, type ResourceType, omitUndefined } from '../../../kube/object.ts';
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
  return {
    apiVersion: 'v1',
    kind: 'Event',
    ...sharedFields(event),
    involvedObject: event['regarding'] ?? {},
    ...omitUndefined({ message: event['note'], count: event['deprecatedCount'] }),
    source: event['deprecatedSource'] ?? {},
    firstTimestamp: event['deprecatedFirstTimestamp'] ?? null,
    lastTimestamp: event['deprecatedLastTimestamp'] ?? null,
    reportingComponent: event['reportingController'] ?? '',
    reportingInstance: event['reportingInstance'] ?? '',
  };
}

/**
 * Converts a core/v1 Event to an events.k8s.io/v1 Event. Fields without a direct equivalent go into the `deprecated…`
 * fields.
 */
export function toEventsV1Event(event: KubeObject): KubeObject {
  return {
    apiVersion: 'events.k8s.io/v1',
    kind: 'Event',
    ...sharedFields(event),
    ...omitUndefined({
      reportingController: event['reportingComponent'] || undefined,
      reportingInstance: event['reportingInstance'] || undefined,
      note: event['message'],
      deprecatedCount: event['count'],
    }),
    regarding: event['involvedObject'] ?? {},
    deprecatedSource: event['source'] ?? {},
    deprecatedFirstTimestamp: event['firstTimestamp'] ?? null,
    deprecatedLastTimestamp: event['lastTimestamp'] ?? null,
  };
}

function sharedFields({ metadata, eventTime = null, reason, type, series, action, related }: KubeObject) {
  return { metadata, eventTime, ...omitUndefined({ reason, type, series, action, related }) };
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
