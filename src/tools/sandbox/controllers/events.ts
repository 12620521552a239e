import { Builtin, type KubeObject } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { recordAt } from '../json.ts';

export function recordWarningEvent(
  api: SandboxApi,
  object: KubeObject,
  reason: string,
  note: string,
  reporter: string,
): void {
  recordEvent(api, object, { type: 'Warning', reason, note, reporter });
}

interface SimulatedEvent {
  readonly type: 'Normal' | 'Warning';
  readonly reason: string;
  readonly note: string;
  readonly reporter: string;
  /** The affected part of the object, such as `spec.containers{api}`. */
  readonly fieldPath?: string;
}

/** Records an Event for `object`. A repeat increments the count of the existing Event. */
export function recordEvent(api: SandboxApi, object: KubeObject, event: SimulatedEvent): void {
  const { type, reason, note, reporter, fieldPath = '' } = event;
  const { name, namespace = 'default', uid = '' } = object.metadata;
  const eventRef = { name: `${name}.${nameSafeHash(`${uid}${reason}${note}${fieldPath}`)}`, namespace };
  const now = new Date(api.clock.now()).toISOString().replace('Z', '000Z');
  const existing = api.find(Builtin.Event, eventRef);
  if (existing !== undefined) {
    const count = Number(recordAt(existing, 'series')['count'] ?? 1) + 1;
    api.update(Builtin.Event, eventRef, (live) => ({ ...live, series: { count, lastObservedTime: now } }));
    return;
  }
  const namespaceObject = api.find(Builtin.Namespace, { name: namespace });
  if (namespaceObject === undefined || namespaceObject.metadata.deletionTimestamp !== undefined) return;
  api.create(Builtin.Event, {
    apiVersion: 'events.k8s.io/v1',
    kind: 'Event',
    metadata: eventRef,
    eventTime: now,
    type,
    reason,
    note,
    action: reason,
    reportingController: reporter,
    reportingInstance: `${reporter}-sandbox`,
    regarding: {
      apiVersion: object.apiVersion,
      kind: object.kind,
      name,
      namespace,
      uid,
      ...(fieldPath && { fieldPath }),
    },
  });
}

/** Returns the 32-bit FNV-1a hash of `text`. The result uses the same characters as generated Kubernetes names. */
export function nameSafeHash(text: string): string {
  let value = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) value = Math.imul(value ^ text.charCodeAt(i), 0x01000193) >>> 0;
  return [...value.toString(10)].map((digit) => HASH_ALPHABET.charAt(Number(digit))).join('');
}

const HASH_ALPHABET = 'bcdf456789';
