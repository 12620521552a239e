import type { StoredResource } from '../../machines/engine/status/stored-status.ts';
import type { KubeClient } from '../../kube/client.ts';
import { ignoreApiError } from '../../kube/errors.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import type { KindOutline } from '../../machines/engine/kind-outline.ts';
import { UsageError } from '../../runtime/usage-error.ts';
import { formatResourceKey } from '../diagnosis/keys.ts';
import { summarizeResource, type ResourceSummary } from '../diagnosis/summary.ts';
import { isControlledBy } from '../diagnosis/owned.ts';
import type { CommandContext } from './command.ts';
import { listPaginated } from './pagination.ts';
import { maskIncompatibleStatus } from '../../machines/engine/state-version.ts';
import { omitUndefined } from '../../kube/object.ts';

/** A custom resource that was read from the cluster, with its kind definition and a summary of its status. */
export interface ResourceEntry<Kind extends KindOutline = KindDefinition> {
  readonly kind: Kind;
  readonly cr: StoredResource;
  readonly summary: ResourceSummary;
}

/** Lists the custom resources of all installed kinds. An undefined `namespace` selects all namespaces. */
export async function listCustomResources<Kind extends KindOutline>(
  client: KubeClient,
  kinds: readonly Kind[],
  namespace: string | undefined,
): Promise<ResourceEntry<Kind>[]> {
  const lists = kinds.map(async (kind) => {
    const pages = listPaginated(client, kind.type, { limit: 500, ...omitUndefined({ namespace }) });
    const stored = (await ignoreApiError(Array.fromAsync(pages), 'NotFound')) ?? [];
    return stored
      .map((cr) => maskIncompatibleStatus(kind.operator, cr))
      .map((cr) => ({ kind, cr, summary: summarizeResource(kind, cr) }))
      .sort((a, b) => (formatResourceKey(a.summary) < formatResourceKey(b.summary) ? -1 : 1));
  });
  return (await Promise.all(lists)).flat();
}

/**
 * Returns the custom resource that the command-line arguments identify. Accepted forms are `keystone/main`, `Keystone
 * main`, `keystones/main`, `ks/main` and `main`.
 *
 * @throws UsageError if the arguments match no resource or more than one.
 */
export function selectResourceByArgs<Kind extends KindOutline>(
  kinds: readonly Kind[],
  entries: readonly ResourceEntry<Kind>[],
  args: readonly string[],
): ResourceEntry<Kind> {
  const [kindOrName = '', name = ''] = args.length === 1 ? (args[0] ?? '').split('/') : args;
  if (kindOrName === '' || args.length > 2) throw new UsageError('Specify one custom resource as KIND/NAME.');
  const isNameOnly = name === '' && !isKindName(kinds, kindOrName);
  const kind = isNameOnly ? undefined : resolveKindName(kinds, kindOrName);
  const candidates = entries.filter((entry) => kind === undefined || entry.kind === kind);
  const resourceName = isNameOnly ? kindOrName : name;
  const matches = candidates.filter(({ summary }) => resourceName === '' || summary.name === resourceName);
  if (matches.length === 1 && matches[0] !== undefined) return matches[0];

  const formatNames = (subset: readonly ResourceEntry<Kind>[]): string =>
    subset.map(({ summary }) => `${summary.kind.toLowerCase()}/${summary.name}`).join(', ');
  const resourceArgument = args.join(' ');
  if (new Set(matches.map(({ summary }) => summary.namespace)).size > 1)
    throw new UsageError(
      `'${resourceArgument}' matches custom resources in several namespaces. Select a namespace with -n NAMESPACE.`,
    );
  if (matches.length > 1)
    throw new UsageError(`'${kindOrName}' matches several custom resources. Specify one of: ${formatNames(matches)}.`);
  const requestedResource = `${kind?.declaration.kind ?? 'resource'}${resourceName === '' ? '' : ` named '${resourceName}'`}`;
  const hint = candidates.length === 0 ? '' : ` The namespace contains: ${formatNames(candidates)}.`;
  throw new UsageError(
    `This namespace has no ${requestedResource}. To select another namespace, use -n NAMESPACE.${hint}`,
  );
}

/**
 * Selects one custom resource of the given kind. The command-line arguments may name the resource or its control plane.
 * Without arguments, selects the only resource of that kind.
 *
 * @throws UsageError if there is no such resource, or more than one.
 */
export function selectResourceOfKind(
  { cli: { kinds }, args }: CommandContext,
  entries: readonly ResourceEntry[],
  kind: string,
): ResourceEntry {
  const entriesOfKind = entries.filter(({ summary }) => summary.kind === kind);
  const named = entriesOfKind.find(({ summary }) => args.length === 1 && summary.name === args[0]);
  const entry = named ?? selectResourceByArgs(kinds, entries, args.length === 0 ? [kind] : args);
  const found = entriesOfKind.find((candidate) => candidate === entry || isControlledBy(candidate.cr, entry.cr));
  if (found !== undefined) return found;
  throw new UsageError(
    `This command cannot be used with ${entry.summary.kind}/${entry.summary.name}. Specify a ${kind} resource, or an OpenStackControlPlane whose ${kind} resource already exists.`,
  );
}

/**
 * Resolves a kind name such as `Keystone`, `keystone` or `keystones` to its definition. Throws `UsageError` for an
 * unknown kind.
 */
export function resolveKindName<Kind extends KindOutline>(kinds: readonly Kind[], kindOrName: string): Kind {
  const found = kinds.find((kind) => isKindName([kind], kindOrName));
  if (found !== undefined) return found;
  const validKinds = kinds.map(({ declaration }) => declaration.kind.toLowerCase()).join(', ');
  throw new UsageError(`Unknown kind '${kindOrName}'. Valid kinds are: ${validKinds}.`);
}

function isKindName(kinds: readonly KindOutline[], kindOrName: string): boolean {
  return kinds.some(({ declaration: { kind, plural, shortNames = [] } }) =>
    [kind.toLowerCase(), plural, ...shortNames].includes(kindOrName.toLowerCase()),
  );
}
