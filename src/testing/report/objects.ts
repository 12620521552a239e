/** Describes Kubernetes objects for a test report. No result contains a Secret value. */
import { isObject, mergeKeyOf } from '../../kube/difference.ts';
import { Builtin, ofType, type KubeObject } from '../../kube/object.ts';
import { truncateMessage } from '../../machines/engine/status/truncate.ts';
import type { OperatorDefinition } from '../../machines/engine/operator-definition.ts';
import { readStoredStatus } from '../../machines/engine/status/stored-status.ts';
import { listSecretValues } from '../../tools/plan/differences.ts';
import { redactSecrets } from '../../runtime/controller/redact-secrets.ts';
import { conditionOf, isReady } from '../test-cluster.ts';

/** Returns the text without Secret values. */
export type Redact = (text: string) => string;

/** A changed field. A side is undefined if the field does not exist there. */
export interface FieldChange {
  readonly path: string;
  readonly before: string | undefined;
  readonly after: string | undefined;
}

/** Returns a function that masks the credentials and private keys that any of the objects holds. */
export function createRedactor(operator: OperatorDefinition, objects: readonly KubeObject[]): Redact {
  const privateKeys = objects
    .flatMap((object) => Object.values(ofType(Builtin.Secret, object)?.data ?? {}))
    .map((data) => Buffer.from(data, 'base64').toString())
    .filter((value) => value.includes('PRIVATE KEY-----'));
  const values = [...listSecretValues(operator, objects), ...new Set(privateKeys)];
  const results = new Map<string, string>();
  return (text) => {
    const result = results.get(text) ?? redactSecrets(text, values);
    results.set(text, result);
    return result;
  };
}

/** Summarizes the state of an object in a few words, such as `Running, ready, web:2`. */
export function describeObject(object: KubeObject): string {
  const lifecycle = object.metadata.deletionTimestamp === undefined ? [] : ['terminating'];
  return [...listFacts(object), ...lifecycle].filter(Boolean).join(', ');
}

function listPodFacts(object: KubeObject): (string | undefined)[] {
  const { spec, status } = ofType(Builtin.Pod, object) ?? {};
  const readiness = isReady(object) ? 'ready' : 'not ready';
  const phase = status?.phase ?? 'Pending';
  return [phase, phase === 'Running' ? readiness : undefined, spec?.containers[0]?.image?.split('/').at(-1)];
}

function listFacts(object: KubeObject): (string | undefined)[] {
  if (object.kind === 'Pod') return listPodFacts(object);
  if (object.kind === 'Job')
    return [['Complete', 'Failed'].find((type) => conditionOf(object, type)?.status === 'True') ?? 'Active'];
  const workload = ofType(Builtin.Deployment, object) ?? ofType(Builtin.StatefulSet, object);
  if (workload !== undefined) return [`${workload.status?.readyReplicas ?? 0} of ${workload.spec?.replicas} ready`];
  const keys = Object.keys(ofType(Builtin.Secret, object)?.data ?? {});
  if (keys.length > 0) return [keys.length === 1 ? '1 key' : `${keys.length} keys`];
  return [ofType(Builtin.PersistentVolumeClaim, object)?.status?.phase, readStoredStatus(object)?.state];
}

const maxValueLength = 100;

/** Lists the changed fields outside the status. For the data of a Secret, it lists only the keys. */
export function compareWrittenFields(before: KubeObject, after: KubeObject, redact: Redact): FieldChange[] {
  const [old, current] = [listWrittenFields(before), listWrittenFields(after)];
  return [...new Set([...old.keys(), ...current.keys()])]
    .filter((path) => old.get(path) !== current.get(path))
    .map((path) => {
      // An annotation of a Secret can hold a copy of its data.
      const show = (value: string | undefined): string | undefined =>
        value && (after.kind === 'Secret' ? '***' : truncateMessage(redact(value), maxValueLength));
      return { path, before: show(old.get(path)), after: show(current.get(path)) };
    });
}

function listWrittenFields({ metadata, status: _status, ...content }: KubeObject): Map<string, string> {
  const { labels, annotations, finalizers } = metadata;
  return new Map(flatten({ ...content, metadata: { labels, annotations, finalizers } }, ''));
}

function flatten(value: unknown, path: string): [string, string][] {
  if (Array.isArray(value)) {
    const key = mergeKeyOf(path.slice(path.lastIndexOf('.') + 1), value);
    return value.flatMap((item: unknown, index) =>
      flatten(item, `${path}[${key !== undefined && isObject(item) ? item[key] : index}]`),
    );
  }
  if (isObject(value))
    return Object.entries(value).flatMap(([key, item]) => flatten(item, path ? `${path}.${key}` : key));
  return value === undefined ? [] : [[path, String(value)]];
}
