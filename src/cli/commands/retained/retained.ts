import { Argument, Option } from 'commander';
import type { KubeClient } from '../../../kube/client.ts';
import { isApiError } from '../../../kube/errors.ts';
import { Builtin, type KubeObject, refOf } from '../../../kube/object.ts';
import { plain } from '../../../kube/plain.ts';
import type { Kind } from '../../../machines/engine/kind.ts';
import { Misuse } from '../../../misuse.ts';
import { kindNamed, readCloud, type Entry } from '../../cloud.ts';
import {
  allNamespacesOption,
  CommandError,
  confirm,
  ExitCode,
  outputOption,
  toJson,
  yesOption,
} from '../../command.ts';
import type { CommandContext, CommandDefinition } from '../../command.ts';
import { plural } from '../../text.ts';
import { listOurs, ownerOf } from '../../held.ts';
import { gapText, type Leftover, leftoversText, lossText, wayOut } from './text.ts';
import { usersIn } from './users.ts';

interface Flags {
  readonly output: 'text' | 'json';
  readonly delete?: true;
  readonly yes: boolean;
}

export const retainedCommand: CommandDefinition<Flags> = {
  name: 'retained',
  summary: 'List or delete the Secrets and volumes that deleted custom resources left behind',
  description:
    'List the Secrets and PersistentVolumeClaims that were kept when a custom resource with deletionPolicy: Retain was deleted. With --delete, permanently delete the Secrets and PersistentVolumeClaims of the custom resources that you specify. Objects that are still in use are skipped.\n\n' +
    'Requires permission to list the custom resources, Secrets, PersistentVolumeClaims, workloads and Pods. ' +
    '--delete also requires permission to delete Secrets and PersistentVolumeClaims.',
  arguments: [
    new Argument(
      '[owner...]',
      'Deleted custom resources whose retained Secrets and volumes you want to list or delete, such as glance/cloud-glance. If you use --delete, you must specify at least one.',
    ),
  ],
  options: [
    allNamespacesOption,
    outputOption('text', 'json'),
    new Option(
      '--delete',
      'Permanently delete the retained Secrets and PersistentVolumeClaims of the specified custom resources',
    ),
    yesOption,
  ],
  examples: {
    'List retained data': 'retained -n openstack',
    'Permanently delete the images that a deleted Glance resource left behind':
      'retained -n openstack --delete glance/cloud-glance',
  },
  run: listOrDelete,
};

async function listOrDelete(job: CommandContext, flags: Flags): Promise<number> {
  const { cli, namespace, args } = job;
  if (flags.delete && namespace === undefined)
    throw new Misuse('--delete cannot be combined with --all-namespaces. Use -n NAMESPACE.');
  const owners = args.map((word) => ownerIn(cli.kinds, word));
  const all = await read(job);
  const found = all.filter(({ of }) => owners.length === 0 || owners.includes(of ?? ''));
  if (flags.delete) return remove(job, flags.yes, owners, found, all);
  const items = found.map(({ object: { kind, metadata }, of, ...rest }) => ({
    namespace: metadata.namespace,
    kind,
    name: metadata.name,
    creationTimestamp: metadata.creationTimestamp,
    owner: of,
    ...rest,
  }));
  const text = (): string => leftoversText(found, cli.clock.now(), namespace) + (found.length === 0 ? '' : wayOut);
  cli.print(flags.output === 'json' ? toJson({ items }) : text());
  return ExitCode.success;
}

/** Deletes what is still left after it was agreed to: a resource that was made meanwhile has taken its own back. */
async function remove(
  job: CommandContext,
  isConfirmed: boolean,
  owners: readonly string[],
  found: readonly Leftover[],
  all: readonly Leftover[],
): Promise<number> {
  const { cli, client, namespace } = job;
  const missing = owners.filter((owner) => !found.some(({ of }) => of === owner));
  if (owners.length === 0 || missing.length > 0) throw new Misuse(gapText(missing, all));
  const free = found.filter(({ usedBy }) => usedBy.length === 0);
  cli.print(leftoversText(found, cli.clock.now(), namespace));
  if (free.length === 0)
    throw new CommandError(
      'Nothing was deleted, because all of the listed Secrets and PersistentVolumeClaims are still in use.',
      ExitCode.incomplete,
    );
  cli.print(lossText(free));
  await confirm(cli, isConfirmed, `Permanently delete ${plural(free.length, 'object')}?`);
  const still = new Set(
    (await read(job)).filter(({ usedBy }) => usedBy.length === 0).map(({ object }) => uidOf(object)),
  );
  const gone = free.filter(({ object }) => still.has(uidOf(object)));
  for (const { object } of gone) {
    await removeOne(client, object);
    cli.print(plain(`${object.kind}/${object.metadata.name} deleted\n`));
  }
  const kept = found.length - gone.length;
  if (kept > 0) throw new CommandError(`Skipped ${plural(kept, 'object')} in use.`, ExitCode.incomplete);
  return ExitCode.success;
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

async function read({ client, cli, namespace }: CommandContext): Promise<Leftover[]> {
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
  if (name === '')
    throw new Misuse(
      `'${word}' is not in the form KIND/NAME. Specify the deleted custom resource, such as glance/cloud-glance.`,
    );
  return `${kindNamed(kinds, kind).declaration.kind}/${name}`;
}

function uidOf({ metadata }: KubeObject): string {
  return metadata.uid ?? '';
}
