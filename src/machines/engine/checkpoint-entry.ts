/** Typed entries of the checkpoint, in which a kind stores progress that the cluster does not show (ADR 3). */

import * as z from 'zod';
import { parseJson, type Checkpoint, type CheckpointPatch } from './checkpoint.ts';

/**
 * How long an entry exists unless its writer removes it.
 *
 * - `resource`: until the custom resource is deleted. A new custom resource with the same name does not see the entry.
 * - `data`: as long as the retained data. A custom resource that adopts the data also adopts the entry.
 */
export type EntryLifetime = 'resource' | 'data';

/** Serialized entries by key, for the field `entries` of a `CheckpointPatch`. `undefined` removes an entry. */
export type EntryUpdates = NonNullable<CheckpointPatch['entries']>;

/** Reads and writes one entry. */
export interface CheckpointEntry<Value> {
  /** Returns the stored value, or undefined if there is none or if it does not match the schema. */
  readonly read: (checkpoint: Checkpoint | undefined) => Value | undefined;
  /** Returns the update that stores `value`. `undefined` removes the entry. */
  readonly write: (value: Readonly<Value> | undefined) => EntryUpdates;
}

/** Declares an entry. `name` must be unique within a kind. A value must be JSON, and must contain no secret. */
export function defineEntry<Value>(
  name: string,
  lifetime: EntryLifetime,
  schema: z.ZodType<Value>,
): CheckpointEntry<Value> {
  const key = `${lifetime}/${name}`;
  return {
    read: (checkpoint) => {
      const text = checkpoint?.entries[key];
      return text === undefined ? undefined : schema.safeParse(parseJson(text)).data;
    },
    write: (value) => ({ [key]: value === undefined ? undefined : JSON.stringify(value) }),
  };
}

/** Declares an entry that exists once for each managed resource. The result takes the ID of that resource. */
export function defineEntryPerResource<Value>(name: string, lifetime: EntryLifetime, schema: z.ZodType<Value>) {
  return (id: string): CheckpointEntry<Value> => defineEntry(`${id}-${name}`, lifetime, schema);
}

/** Returns the updates that remove all entries with the lifetime `resource`. */
export function clearResourceEntries({ entries }: Checkpoint): EntryUpdates {
  return Object.fromEntries(
    Object.keys(entries).flatMap((key) => (key.startsWith('resource/') ? [[key, undefined]] : [])),
  );
}

/** The writes of other clients to generated Secrets that the engine has handled, each as `<Secret ID> <time>`. */
export const restoredSecretsEntry = defineEntry('restored-secrets', 'data', z.array(z.string()));
