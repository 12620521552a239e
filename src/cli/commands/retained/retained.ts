import type { KubeClient } from '../../../kube/client.ts';
import { isApiError } from '../../../kube/errors.ts';
import { Builtin, type KubeObject, refOf } from '../../../kube/object.ts';
import { plain } from '../../../kube/plain.ts';
import type { Kind } from '../../../machines/engine/kind.ts';
import { Misuse } from '../../../misuse.ts';
import type { Cli } from '../../cli.ts';
import { kindNamed, readCloud, type Entry } from '../../cloud.ts';
import { listOurs, ownerOf } from '../../held.ts';
import { gapText, type Leftover, leftoversText, lossText, wayOut } from './text.ts';
import { usersIn } from './users.ts';

export interface Leftovers {
  readonly cli: Cli;
  readonly client: KubeClient;
  /** Undefined: all. */
  readonly namespace: string | undefined;
  /** Of these resources, `kind/name`; of all where there is none. */
  readonly words: readonly string[];
  readonly format: string;
  readonly isToGo: boolean;
  /** A person has said that it is to be done. */
  readonly isSure: boolean;
}

/** Shows what resources with `deletionPolicy: Retain` have left, and deletes what was of those that are named. */
export async function leftovers(job: Leftovers): Promise<number> {
  const { cli, namespace, words, format, isToGo } = job;
  if (isToGo && namespace === undefined) throw new Misuse('--delete is of one namespace: -n NAMESPACE');
  const owners = words.map((word) => ownerIn(cli.kinds, word));
  const all = await read(job);
  const found = all.filter(({ of }) => owners.length === 0 || owners.includes(of ?? ''));
  if (isToGo) return remove(job, owners, found, all);
  const items = found.map(({ object: { kind, metadata }, ...rest }) => ({
    namespace: metadata.namespace,
    kind,
    name: metadata.name,
    made: metadata.creationTimestamp,
    ...rest,
  }));
  const text = (): string => leftoversText(found, cli.clock.now(), namespace) + (found.length === 0 ? '' : wayOut);
  cli.print(format === 'json' ? `${JSON.stringify({ items }, undefined, 2)}\n` : text());
  return 0;
}

/** Deletes what is still left after it was agreed to: a resource that was made meanwhile has taken its own back. */
async function remove(
  job: Leftovers,
  owners: readonly string[],
  found: readonly Leftover[],
  all: readonly Leftover[],
): Promise<number> {
  const { cli, client, isSure, namespace } = job;
  const missing = owners.filter((owner) => !found.some(({ of }) => of === owner));
  if (owners.length === 0 || missing.length > 0) throw new Misuse(gapText(missing, all));
  const free = found.filter(({ usedBy }) => usedBy.length === 0);
  cli.print(leftoversText(found, cli.clock.now(), namespace));
  if (free.length === 0) {
    cli.complain('nothing was deleted: all of it is in use\n');
    return 1;
  }
  cli.print(lossText(free));
  if (!isSure && !(await cli.ask(plain(`delete ${free.length === 1 ? 'it' : `these ${free.length}`} for good?`)))) {
    cli.complain('nothing was deleted; --yes says that it is to be done\n');
    return 1;
  }
  const still = new Set(
    (await read(job)).filter(({ usedBy }) => usedBy.length === 0).map(({ object }) => uidOf(object)),
  );
  const gone = free.filter(({ object }) => still.has(uidOf(object)));
  for (const { object } of gone) {
    await removeOne(client, object);
    cli.print(plain(`${object.kind}/${object.metadata.name} is deleted\n`));
  }
  const kept = found.length - gone.length;
  if (kept > 0) cli.complain(`${kept} of them stayed: in use\n`);
  return kept > 0 ? 1 : 0;
}

async function removeOne(client: KubeClient, object: KubeObject): Promise<void> {
  const type = dataTypes.find(({ kind }) => kind === object.kind);
  if (type === undefined) return;
  try {
    await client.delete(type, refOf(object), { preconditions: { uid: uidOf(object) } });
  } catch (error) {
    // Somebody was quicker; one that has been made anew was not meant.
    if (!isApiError(error, 'NotFound', 'Conflict')) throw error;
  }
}

const dataTypes = [Builtin.Secret, Builtin.PersistentVolumeClaim];

async function read({ client, cli, namespace }: Leftovers): Promise<Leftover[]> {
  const entries = await readCloud(client, cli.kinds, namespace);
  const lists = await Promise.all(dataTypes.map((type) => listOurs(client, type, namespace, sizeOf)));
  const left = lists.flat().filter((object) => isLeft(object, entries));
  const places = [...new Set(left.map(({ metadata }) => metadata.namespace ?? ''))];
  const users = new Map(
    await Promise.all(places.map(async (place) => [place, await usersIn(client, place, entries)] as const)),
  );
  // Passwords, keys and volumes of one resource are of no use without each other.
  const groupOf = (object: KubeObject): string => {
    const of = ownerOf(object);
    return of === undefined ? uidOf(object) : `${object.metadata.namespace}/${of}`;
  };
  const usersOf = (object: KubeObject): string[] =>
    (users.get(object.metadata.namespace ?? '') ?? []).filter(({ has }) => has(object)).map(({ name }) => name);
  const usedBy = new Map(
    [...Map.groupBy(left, groupOf)].map(([group, all]) => [group, [...new Set(all.flatMap(usersOf))]]),
  );
  return left.map((object) => ({
    object: { apiVersion: object.apiVersion, kind: object.kind, metadata: object.metadata },
    of: ownerOf(object),
    size: String(object['size']),
    usedBy: usedBy.get(groupOf(object)) ?? [],
  }));
}

function isLeft(object: KubeObject, entries: readonly Entry[]): boolean {
  const { ownerReferences = [], namespace } = object.metadata;
  const owner = ownerOf(object);
  return (
    ownerReferences.length === 0 &&
    !entries.some(({ summary }) => summary.namespace === namespace && `${summary.kind}/${summary.name}` === owner)
  );
}

/** Of a claim what its volume has, of a Secret what is in it. */
function sizeOf(object: KubeObject): { size: string } {
  const { status, spec, data = {} } = object as Sized;
  if (object.kind !== 'Secret' && data !== undefined && spec !== undefined) {
    return { size: status?.capacity?.storage ?? spec.resources?.requests?.storage ?? '' };
  }
  const bytes = Object.values(data).reduce((sum, text) => sum + Buffer.byteLength(text, 'base64'), 0);
  return { size: `${bytes} B` };
}

interface Sized {
  readonly data?: Readonly<Record<string, string>>;
  readonly spec?: { readonly resources?: { readonly requests?: { readonly storage?: string } } };
  readonly status?: { readonly capacity?: { readonly storage?: string } };
}

/** `keystone/main` as `Keystone/main`. */
function ownerIn(kinds: readonly Kind[], word: string): string {
  const [kind = '', name = ''] = word.split('/');
  if (name === '') throw new Misuse(`say whose, as KIND/NAME, not '${word}'`);
  return `${kindNamed(kinds, kind).declaration.kind}/${name}`;
}

function uidOf({ metadata }: KubeObject): string {
  return metadata.uid ?? '';
}
