/** Finds out which fields of a custom resource changed, and who changed them. */

import { isObject } from '../../kube/difference.ts';
import { omitUndefined, type KubeObject } from '../../kube/object.ts';
import { sortKeysDeep } from '../../machines/engine/checkpoint.ts';
import { unkeyedHash } from '../../machines/engine/digest.ts';
import type { OperatorDefinition } from '../../machines/engine/operator-definition.ts';
import type { Change, RecorderState } from '../../machines/engine/status/run.ts';

/** The summary of an entry of `metadata.managedFields`. `fields` is a list of paths, separated by spaces. */
interface FieldWriter {
  readonly manager: string;
  readonly time: string;
  readonly fields: string;
}

/** A cached custom resource. The cache replaces `metadata.managedFields` with `fieldWriters`. */
export interface WithFieldWriters extends KubeObject {
  readonly fieldWriters?: readonly FieldWriter[];
}

/** Returns a cached custom resource in the form that the API server accepts. */
export function withoutFieldWriters({ fieldWriters: _, ...cr }: WithFieldWriters): KubeObject {
  return cr;
}

const maxWriters = 4;
const maxFieldsPerChange = 12;
/** If the paths of nested fields are longer than this in total, only the top-level spec fields are tracked. */
const maxPathsLength = 6000;
/** The time that a write normally takes to reach the status, including the rounding of its time to seconds. */
const writeLatencyMs = 2000;

/** Returns the annotations with which users request work. */
function listRequestAnnotations({ annotations }: OperatorDefinition): string[] {
  const { rotate, paused, retry, acceptData, skipChecks, adopt } = annotations;
  return [rotate, paused, retry, acceptData, skipChecks, adopt];
}

/** Returns the paths and values of the first two levels of a spec. */
function flattenSpec(spec: unknown, entriesOf: (value: object) => [string, unknown][]): [string, unknown][] {
  const below = (path: string, value: unknown): [string, unknown][] =>
    (isObject(value) ? entriesOf(value) : []).map(([key, each]) => [
      `${path}.${key.replaceAll(/[^\w./-]/g, '_').slice(0, 64)}`,
      each,
    ]);
  const topLevel = below('spec', spec);
  const all = topLevel.flatMap((entry) => [entry, ...below(...entry)]);
  return all.reduce((sum, [path]) => sum + path.length, 0) > maxPathsLength ? topLevel : all;
}

/** Returns the field managers that last wrote the spec or a request annotation, oldest first. */
export function listFieldWriters(operator: OperatorDefinition, { metadata }: KubeObject): FieldWriter[] {
  const entriesOf = (value: object): [string, unknown][] =>
    Object.entries(value).flatMap(([key, each]) => (key.startsWith('f:') ? [[key.slice(2), each]] : []));
  const writers = (metadata.managedFields ?? []).flatMap(({ manager = '', time, subresource, fieldsV1 = {} }) => {
    if (time === undefined || subresource === 'status') return [];
    const fields = [
      ...flattenSpec(fieldsV1['f:spec'], entriesOf).map(([path]) => path),
      ...listRequestAnnotations(operator).filter(
        (key) => `f:${key}` in (fieldsV1['f:metadata']?.['f:annotations'] ?? {}),
      ),
    ];
    return fields.length === 0 ? [] : { manager, time, fields: fields.join(' ').slice(0, maxPathsLength) };
  });
  return writers.sort((a, b) => a.time.localeCompare(b.time)).slice(-maxWriters);
}

/** Returns `PATH=HASH` for each tracked field, separated by spaces. */
export function hashFields(operator: OperatorDefinition, cr: KubeObject): string {
  const annotations = listRequestAnnotations(operator).map((key) => [key, cr.metadata.annotations?.[key]] as const);
  return [['spec', cr['spec'] ?? {}] as const, ...flattenSpec(cr['spec'], Object.entries), ...annotations]
    .flatMap(([path, value]) =>
      value === undefined ? [] : `${path}=${unkeyedHash(JSON.stringify(sortKeysDeep(value)))}`,
    )
    .sort()
    .join(' ');
}

function parseHashes(fields: string): Map<string, string | undefined> {
  return new Map(fields.split(' ').map((entry) => entry.split('=') as [string, string]));
}

/** Returns the hash of the whole spec from a result of `hashFields`. */
export function getSpecHash(fields: string): string | undefined {
  return /\bspec=(\w+)/.exec(fields)?.[1];
}

/** Returns the most specific paths that differ. A section that was added or removed counts as one field. */
function listChangedPaths(oldFields: string, newFields: string): string[] {
  const [before, after] = [parseHashes(oldFields), parseHashes(newFields)];
  const differs = (path: string): boolean => before.get(path) !== after.get(path);
  const changed = [...new Set([...before.keys(), ...after.keys()])].filter(differs).sort();
  const sectionOf = (path: string): string => (path.startsWith('spec.') ? path.split('.', 2).join('.') : path);
  return [...Map.groupBy(changed, sectionOf)].flatMap(([section, paths]) => {
    if (section === 'spec' || !differs(section)) return [];
    const nested = paths.filter((path) => path !== section);
    return before.has(section) && after.has(section) && nested.length > 0 ? nested : section;
  });
}

/**
 * Returns the edits since the last status, grouped by field manager.
 *
 * @param isNewGeneration If false, a difference in the spec comes from a new default in the CRD, and is ignored.
 */
export function findChanges(
  { fieldWriters = [] }: WithFieldWriters,
  { fields: oldFields, lastWriteTime = '' }: RecorderState,
  fields: string,
  isNewGeneration: boolean,
  now: number,
): Change[] {
  if (fields === oldFields) return [];
  const isCurrent = ({ time }: FieldWriter): boolean => now - Date.parse(time) <= writeLatencyMs;
  const writers = fieldWriters.filter((writer) => writer.time > lastWriteTime || isCurrent(writer));
  // A removed field has no owner, so only the time of a write can identify its manager.
  const [remover, ...others] = writers.filter((writer) => isCurrent(writer) && writer.time > lastWriteTime);
  const findWriter = (path: string): FieldWriter | undefined =>
    writers.findLast((writer) => writer.fields.split(' ').includes(path)) ??
    (others.length === 0 ? remover : undefined);
  const paths = listChangedPaths(oldFields, fields).filter((path) => isNewGeneration || !path.startsWith('spec.'));
  const changes = [...Map.groupBy(paths, findWriter)].map(([writer, all]) => ({
    time: writer === undefined || isCurrent(writer) ? new Date(now).toISOString() : writer.time,
    fields:
      all.length > maxFieldsPerChange
        ? [...all.slice(0, maxFieldsPerChange), `${all.length - maxFieldsPerChange} more`]
        : all,
    ...omitUndefined({ manager: writer?.manager }),
  }));
  return changes.sort((a, b) => Date.parse(a.time) - Date.parse(b.time));
}
