import { isDeepStrictEqual } from 'node:util';
import { type KubeObject, type ResourceType, Builtin } from '../../src/kube/object.ts';
import type { SandboxApi } from '../../src/tools/sandbox/api/api.ts';
import { getPath } from './invariant-context.ts';
import { Annotation } from '../../src/machines/openstack/operator.ts';

/** The normalized final state of a run, with its creation and deletion counts. */
export interface RunOutcome {
  /** Maps `Kind/namespace/name` to the normalized JSON of the object. */
  readonly state: ReadonlyMap<string, string>;
  /** Maps a key such as `created Job/cloud/keystone-db-sync` to the number of occurrences. */
  readonly counts: ReadonlyMap<string, number>;
}

const comparedTypes: readonly ResourceType[] = [
  Builtin.Namespace,
  Builtin.Secret,
  Builtin.ConfigMap,
  Builtin.Service,
  Builtin.ServiceAccount,
  Builtin.PersistentVolumeClaim,
  Builtin.Deployment,
  Builtin.StatefulSet,
  Builtin.DaemonSet,
  Builtin.Job,
];

/**
 * Returns the normalized JSON of the objects to compare between runs. This covers every object that the operator
 * creates or could damage. Kubernetes Events are excluded because their delivery is best-effort.
 */
export function captureNormalizedState(
  api: SandboxApi,
  types: readonly ResourceType[],
  secrets: ReadonlyMap<string, string>,
  ignoreGenerations: boolean,
): Map<string, string> {
  const state = new Map<string, string>();
  for (const type of [...comparedTypes, ...types]) {
    for (const object of api.list(type).items) {
      const { namespace = '', name } = object.metadata;
      state.set(
        `${type.kind}/${namespace}/${name}`,
        normalizeObject(api, ignoreGenerations ? withoutGenerations(object) : object, secrets),
      );
    }
  }
  return state;
}

/** Serializes an object without timestamps and versions. Random values are replaced with stable placeholders. */
function normalizeObject(api: SandboxApi, object: KubeObject, secrets: ReadonlyMap<string, string>): string {
  const { resourceVersion: _1, uid: _2, creationTimestamp: _3, managedFields: _4, ...metadata } = object.metadata;
  const copy = structuredClone({ ...object, metadata }) as KubeObject & { status?: Record<string, unknown> };
  const { annotations } = copy.metadata;
  const checkpoint = annotations?.[Annotation.record];
  if (annotations !== undefined && checkpoint !== undefined) {
    // Omits three fields of the checkpoint (the operator's persisted record of completed Jobs) from the comparison.
    // Their values depend on timing, because the operator saves them only along with other changes.
    const { completed: _5, digests: _6, owner: _7, ...rest } = JSON.parse(checkpoint) as Record<string, unknown>;
    omitFirstStart(rest);
    annotations[Annotation.record] = JSON.stringify(rest);
  }
  // Omits the history and its IDs from the comparison. Injected faults and recoveries add entries to it.
  delete annotations?.[Annotation.change];
  const machine = getPath(copy, 'status', 'machine') as Record<string, unknown> | undefined;
  if (machine !== undefined) delete machine['recorder'];
  omitFirstStart(machine?.['checkpoint']);
  // The certificates in a spec are replaced below, which needs their unescaped text.
  const revision = machine?.['revision'] as { spec: unknown } | undefined;
  if (revision !== undefined) revision.spec = JSON.parse(String(revision.spec));
  delete copy.status?.['incident'];
  delete copy.status?.['run'];
  if (object.kind === 'Secret') decodeSecretData(copy, secrets);
  // Omits values that vary between runs. Deployment conditions contain the hashed name of a ReplicaSet, and cluster IPs
  // depend on the allocation order.
  if (object.kind === 'Deployment') delete copy.status?.['conditions'];
  if (object.kind === 'StatefulSet') {
    delete copy.status?.['currentRevision'];
    delete copy.status?.['updateRevision'];
  }
  if (object.kind === 'Service') {
    const spec = copy['spec'] as Record<string, unknown>;
    if (spec['clusterIP'] !== 'None') {
      delete spec['clusterIP'];
      delete spec['clusterIPs'];
    }
  }
  let text = JSON.stringify(copy, sortKeys);
  // A certificate contains line breaks, which JSON escapes.
  for (const [value, name] of secrets) text = text.replaceAll(JSON.stringify(value).slice(1, -1), `<${name}>`);
  return (
    text
      .replaceAll(/\b(reload:[-\w]+):[0-9a-f]{12}/g, '$1:<ca ID>')
      .replaceAll(/[0-9a-f]{8}:[0-9a-f]{32}/g, '<digest>')
      .replaceAll(/\b(ca|leaf):[0-9a-f]{12}(:[0-9a-f]{12}:\d+:\d+)?/g, '<$1 ID>')
      .replaceAll(/\d{4}-\d\d-\d\dT[0-9:.]+Z/g, '<time>')
      // The name of a credential contains its creation time.
      .replaceAll(/\d{8}T\d{6}Z/g, '<time>')
      .replaceAll(/pvc-[0-9a-f-]{36}/g, '<volume>')
      .replaceAll(/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, (uid) => nameOfUid(api, uid))
      // The data ID of RabbitMQ consists of the last digits of its PVCs' UIDs.
      .replaceAll(
        /("data(?:ID)?\W+)([0-9a-f]{8}(?:-[0-9a-f]{8})*)\b/g,
        (_, key: string, id: string) => key + nameOfVolumes(api, id),
      )
      // Replaces the UID of the db-create Job with a fixed placeholder. The result is the same whether the Job exists
      // or was replaced.
      .replaceAll(
        /(database-instance|dataID)(\W+)<uid of (Job\/[^>]*-db-create|a deleted object)>/g,
        '$1$2<uid of its Job>',
      )
      .replaceAll(/\b10(\.\d{1,3}){3}\b/g, (address) => nameOfAddress(api, address))
  );
}

/** Returns a copy without the fields that count spec changes. */
function withoutGenerations(object: KubeObject): KubeObject {
  const copy = structuredClone(object) as KubeObject & { status?: Record<string, unknown> };
  delete copy.metadata.generation;
  delete copy.metadata.annotations?.['deployment.kubernetes.io/revision'];
  delete copy.status?.['observedGeneration'];
  for (const condition of (getPath(copy, 'status', 'conditions') ?? []) as { observedGeneration?: number }[])
    delete condition.observedGeneration;
  return copy;
}

/** A `JSON.stringify` replacer that sorts keys, so that equal objects produce equal text. */
function sortKeys(_: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  // Omits the last-retry annotation from the comparison. It only shows that Pod creation was temporarily rejected.
  const fields = Object.entries(value).filter(([name]) => name !== Annotation.askedAgain);
  return Object.fromEntries(fields.sort(([a], [b]) => (a < b ? -1 : 1)));
}

function nameOfUid(api: SandboxApi, uid: string): string {
  const found = api.store.byUid(uid);
  if (found === undefined) return '<uid of a deleted object>';
  // Pod names are random, so a Pod is identified by its owner.
  const { kind, name } = found.metadata.ownerReferences?.[0] ?? {};
  return found.kind === 'Pod' ? `<uid of a Pod of ${kind}/${name}>` : `<uid of ${found.kind}/${found.metadata.name}>`;
}

function nameOfVolumes(api: SandboxApi, dataID: string): string {
  const claims = api.list(Builtin.PersistentVolumeClaim).items;
  const nameOf = (suffix: string) =>
    claims.find(({ metadata }) => metadata.uid?.endsWith(suffix))?.metadata.name ?? 'a deleted object';
  return `<data of ${dataID.split('-').map(nameOf).toSorted().join(', ')}>`;
}

/** Returns a placeholder with the name of the Service, because cluster IPs depend on the allocation order. */
function nameOfAddress(api: SandboxApi, address: string): string {
  const found = api.list(Builtin.Service).items.find((service) => getPath(service, 'spec', 'clusterIP') === address);
  return `<address of ${found?.metadata.name ?? 'a deleted object'}>`;
}

function decodeSecretData(secret: KubeObject, secrets: ReadonlyMap<string, string>): void {
  const data = Object.entries((secret['data'] ?? {}) as Record<string, string>).map(([key, value]) => {
    const text = Buffer.from(value, 'base64').toString('latin1');
    const name = secrets.get(text);
    return [key, name === undefined ? text : `<${name}>`];
  });
  secret['data'] = Object.fromEntries(data) as Record<string, string>;
}

/** One difference between a run with faults and the fault-free run of the same test scenario. */
export interface RunDifference {
  /**
   * Identifies the difference in one of three forms:
   *
   * - `created Job/cloud/nova-db-sync`, `deleted a Pod of Job/nova-db-sync`: a count differs.
   * - `Job/cloud/nova-db-sync exists`: only one of the runs ends with the object.
   * - `Nova/cloud/nova status.release`: a field differs. The path continues into strings that contain a JSON object.
   */
  readonly id: string;
  readonly expected: unknown;
  readonly actual: unknown;
}

/**
 * Compares a run with the fault-free run. The comparison covers the final state and the creation and deletion counts.
 */
export function findRunDifferences(baseline: RunOutcome, run: RunOutcome): RunDifference[] {
  const found: RunDifference[] = [];
  for (const key of new Set([...baseline.state.keys(), ...run.state.keys()])) {
    const [expected, actual] = [baseline.state.get(key), run.state.get(key)];
    if (expected === undefined || actual === undefined)
      found.push({ id: `${key} exists`, expected: expected !== undefined, actual: actual !== undefined });
    else found.push(...fieldDifferences(key, [], expected, actual));
  }
  for (const id of new Set([...baseline.counts.keys(), ...run.counts.keys()])) {
    const [expected = 0, actual = 0] = [baseline.counts.get(id), run.counts.get(id)];
    if (expected !== actual) found.push({ id, expected, actual });
  }
  return found;
}

function fieldDifferences(key: string, path: readonly string[], expected: unknown, actual: unknown): RunDifference[] {
  if (isDeepStrictEqual(expected, actual)) return [];
  const [left, right] = [fieldsOf(expected), fieldsOf(actual)];
  const names = left === undefined || right === undefined ? [] : Object.keys({ ...left, ...right });
  const nested = names.flatMap((name) => fieldDifferences(key, [...path, name], left?.[name], right?.[name]));
  // Reports the whole value if no nested field differs. That happens when two values have the same fields in a
  // different order.
  return nested.length > 0 ? nested : [{ id: `${key} ${path.join('.')}`, expected, actual }];
}

/**
 * Returns the fields of an object, an array or a JSON string that contains an object. Returns undefined for any other
 * value. Status conditions are keyed by their type instead of their index.
 */
function fieldsOf(value: unknown): Record<string, unknown> | undefined {
  if (typeof value === 'string' && value.startsWith('{"')) return JSON.parse(value) as Record<string, unknown>;
  if (Array.isArray(value) && value.every((item) => getPath(item, 'lastTransitionTime') !== undefined))
    return Object.fromEntries(value.map((condition) => [String(getPath(condition, 'type')), condition]));
  return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : undefined;
}

/** The record of the first start is history too. It has the spec of that moment, and is missing after a lost status. */
function omitFirstStart(checkpoint: unknown): void {
  const entries = (getPath(checkpoint, 'entries') ?? {}) as Record<string, string>;
  for (const key of Object.keys(entries)) if (key.endsWith('-first-start')) delete entries[key];
}
