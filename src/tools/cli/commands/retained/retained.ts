import { Argument, Option } from 'commander';
import type { KubeClient } from '../../../../kube/client.ts';
import { ignoreApiError } from '../../../../kube/errors.ts';
import { Builtin, type KubeObject, refOf, ofType } from '../../../../kube/object.ts';
import { sanitizeForTerminal } from '../../../../kube/sanitize.ts';
import type { KindDefinition } from '../../../../machines/engine/kind.ts';
import { UsageError } from '../../../../runtime/usage-error.ts';
import { resolveKindName, listCustomResources, type ResourceEntry } from '../../resource-entries.ts';
import {
  allNamespacesOption,
  CommandError,
  requireConfirmation,
  ExitCode,
  outputOption,
  toJson,
  yesOption,
  type CommandContext,
  type CommandDefinition,
} from '../../command.ts';
import { pluralize } from '../../format.ts';
import { listManagedObjects, getAnnotatedOwner } from '../../retained.ts';
import {
  formatNothingToDeleteError,
  type RetainedObject,
  formatRetainedObjectsTable,
  formatDataLossWarning,
  retainedObjectsHint,
} from './format.ts';
import { listDataConsumers, type DataConsumer } from './consumers.ts';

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
      'KIND/NAME of a deleted custom resource, such as glance/cloud-glance. The command selects only the Secrets and volumes that this custom resource left behind. This argument is required with --delete.',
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

async function listOrDelete(context: CommandContext, flags: Flags): Promise<number> {
  const { cli, namespace, args } = context;
  if (flags.delete && namespace === undefined)
    throw new UsageError('--delete cannot be combined with --all-namespaces. Use -n NAMESPACE.');
  const owners = args.map((arg) => parseOwnerArgument(cli.kinds, arg));
  const all = await listRetainedObjects(context);
  const selected = all.filter(({ formerOwner }) => owners.length === 0 || owners.includes(formerOwner ?? ''));
  if (flags.delete) return deleteRetainedObjects(context, flags.yes, owners, selected, all);
  const items = selected.map(({ object: { kind, metadata }, formerOwner, ...rest }) => ({
    namespace: metadata.namespace,
    kind,
    name: metadata.name,
    creationTimestamp: metadata.creationTimestamp,
    owner: formerOwner,
    ...rest,
  }));
  const text = (): string =>
    formatRetainedObjectsTable(selected, cli.clock.now(), namespace) +
    (selected.length === 0 ? '' : retainedObjectsHint);
  cli.print(flags.output === 'json' ? toJson({ items }) : text());
  return ExitCode.success;
}

/**
 * Prompts for confirmation, then deletes the unused retained Secrets and PVCs. The list is refreshed after the prompt,
 * because a new custom resource may have adopted some of them.
 */
async function deleteRetainedObjects(
  context: CommandContext,
  isConfirmed: boolean,
  owners: readonly string[],
  selected: readonly RetainedObject[],
  all: readonly RetainedObject[],
): Promise<number> {
  const { cli, client, namespace } = context;
  const missing = owners.filter((owner) => !selected.some(({ formerOwner }) => formerOwner === owner));
  if (owners.length === 0 || missing.length > 0) throw new UsageError(formatNothingToDeleteError(missing, all));
  const unused = selected.filter(({ usedBy }) => usedBy.length === 0);
  cli.print(formatRetainedObjectsTable(selected, cli.clock.now(), namespace));
  if (unused.length === 0)
    throw new CommandError(
      'Nothing was deleted, because all of the listed Secrets and PersistentVolumeClaims are still in use.',
      ExitCode.incomplete,
    );
  cli.print(formatDataLossWarning(unused));
  await requireConfirmation(cli, isConfirmed, `Permanently delete ${pluralize(unused.length, 'object')}?`);
  const stillUnusedUids = new Set(
    (await listRetainedObjects(context)).filter(({ usedBy }) => usedBy.length === 0).map(({ object }) => uidOf(object)),
  );
  const toDelete = unused.filter(({ object }) => stillUnusedUids.has(uidOf(object)));
  for (const { object } of toDelete) {
    await deleteObject(client, object);
    cli.print(sanitizeForTerminal(`${object.kind}/${object.metadata.name} deleted\n`));
  }
  const skippedCount = selected.length - toDelete.length;
  if (skippedCount > 0)
    throw new CommandError(`Skipped ${pluralize(skippedCount, 'object')} in use.`, ExitCode.incomplete);
  return ExitCode.success;
}

async function deleteObject(client: KubeClient, object: KubeObject): Promise<void> {
  const type = dataTypes.find(({ kind }) => kind === object.kind);
  if (type === undefined) return;
  const deletion = client.delete(type, refOf(object), { preconditions: { uid: uidOf(object) } });
  // NotFound means that the object is already deleted. Conflict means that it was recreated and must be kept.
  await ignoreApiError(deletion, 'NotFound', 'Conflict');
}

const dataTypes = [Builtin.Secret, Builtin.PersistentVolumeClaim];

async function listRetainedObjects({ client, cli, namespace }: CommandContext): Promise<RetainedObject[]> {
  const entries = await listCustomResources(client, cli.kinds, namespace);
  const lists = await Promise.all(dataTypes.map((type) => listManagedObjects(client, type, namespace, describeSize)));
  const retained = lists.flat().filter((object) => isRetained(object, entries));
  const consumersByNamespace = new Map<string, DataConsumer[]>();
  for (const name of new Set(retained.map(({ metadata }) => metadata.namespace ?? '')))
    consumersByNamespace.set(name, await listDataConsumers(client, name, entries));
  // Group the objects by their former owner, because one owner's Secrets and PVCs are only useful together. If one
  // object is in use, its whole group counts as in use.
  const groupKey = (object: KubeObject): string => {
    const owner = getAnnotatedOwner(object);
    return owner === undefined ? uidOf(object) : `${object.metadata.namespace}/${owner}`;
  };
  const consumerNames = (object: KubeObject): string[] =>
    (consumersByNamespace.get(object.metadata.namespace ?? '') ?? [])
      .filter(({ usesObject }) => usesObject(object))
      .map(({ name }) => name);
  const usedBy = new Map(
    [...Map.groupBy(retained, groupKey)].map(([group, all]) => [group, [...new Set(all.flatMap(consumerNames))]]),
  );
  return retained.map((object) => ({
    object: { apiVersion: object.apiVersion, kind: object.kind, metadata: object.metadata },
    formerOwner: getAnnotatedOwner(object),
    size: String(object['size']),
    usedBy: usedBy.get(groupKey(object)) ?? [],
  }));
}

function isRetained(object: KubeObject, entries: readonly ResourceEntry[]): boolean {
  const { ownerReferences = [], namespace } = object.metadata;
  const owner = getAnnotatedOwner(object);
  return (
    ownerReferences.length === 0 &&
    !entries.some(({ summary }) => summary.namespace === namespace && `${summary.kind}/${summary.name}` === owner)
  );
}

/** Returns the capacity of a PVC, or the total size of the values in a Secret. */
function describeSize(object: KubeObject): { size: string } {
  const { status, spec } = ofType(Builtin.PersistentVolumeClaim, object) ?? {};
  if (spec !== undefined) return { size: status?.capacity?.['storage'] ?? spec.resources?.requests?.['storage'] ?? '' };
  const { data = {} } = ofType(Builtin.Secret, object) ?? {};
  const bytes = Object.values(data).reduce((sum, text) => sum + Buffer.byteLength(text, 'base64'), 0);
  return { size: `${bytes} B` };
}

/** Normalizes an argument such as `keystone/main` to `Keystone/main`. */
function parseOwnerArgument(kinds: readonly KindDefinition[], arg: string): string {
  const [kind = '', name = ''] = arg.split('/');
  if (name === '')
    throw new UsageError(
      `'${arg}' is not in the form KIND/NAME. Specify the deleted custom resource, such as glance/cloud-glance.`,
    );
  return `${resolveKindName(kinds, kind).declaration.kind}/${name}`;
}

function uidOf({ metadata }: KubeObject): string {
  return metadata.uid ?? '';
}
