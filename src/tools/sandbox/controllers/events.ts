import { Builtin, type KubeObject } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { recordAt } from '../json.ts';

/**
 * Records a Warning Event for `object`. A repeat with the same reason and note increments the count of the existing
 * Event.
 */
export function recordWarningEvent(
  api: SandboxApi,
  object: KubeObject,
  reason: string,
  note: string,
  reporter: string,
): void {
  const { name, namespace = 'default', uid = '' } = object.metadata;
  const eventRef = { name: `${name}.${nameSafeHash(`${uid}${reason}${note}`)}`, namespace };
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
    type: 'Warning',
    reason,
    note,
    action: reason,
    reportingController: reporter,
    reportingInstance: `${reporter}-sandbox`,
    regarding: { apiVersion: object.apiVersion, kind: object.kind, name, namespace, uid },
  });
}

/** Returns the 32-bit FNV-1a hash of `text`. The result uses the same characters as generated Kubernetes names. */
export function nameSafeHash(text: string): string {
  let value = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) value = Math.imul(value ^ text.charCodeAt(i), 0x01000193) >>> 0;
  return [...value.toString(10)].map((digit) => HASH_ALPHABET.charAt(Number(digit))).join('');
}

const HASH_ALPHABET = 'bcdf456789';
