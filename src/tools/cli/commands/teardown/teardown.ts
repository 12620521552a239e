import type { KubeClient } from '../../../../kube/client.ts';
import { isApiError, ignoreApiError } from '../../../../kube/errors.ts';
import { refOf, type KubeObject } from '../../../../kube/object.ts';
import { sanitizeForTerminal } from '../../../../kube/sanitize.ts';
import { sleep } from '../../../../kube/clock.ts';
import { formatResourceKey } from '../../../diagnosis/keys.ts';
import { listCustomResources, type ResourceEntry } from '../../resource-entries.ts';
import { listOwnerlessManagedObjects } from '../../retained.ts';
import { selectDeletableGroups, groupByRootResource, type TeardownGroup } from './order.ts';
import {
  allNamespacesOption,
  requireConfirmation,
  ExitCode,
  timeoutOption,
  yesOption,
  type CommandContext,
  type CommandDefinition,
} from '../../command.ts';
import { formatStatusChanges, pluralize } from '../../format.ts';
import {
  formatBlockedDeletion,
  formatRetainedAfterTeardown,
  formatTeardownPlan,
  formatUninstallInstructions,
} from './format.ts';
import { printInstances } from './instances.ts';
import type { StoredResource } from '../../../../machines/engine/status/stored-status.ts';
import { Annotation } from '../../../../machines/openstack/operator.ts';
import { requireCompatibleState } from '../../resources.ts';

interface Flags {
  readonly yes: boolean;
  /** The maximum time to wait for the teardown, in milliseconds. */
  readonly timeout: number;
}

export const teardownCommand: CommandDefinition<Flags> = {
  name: 'teardown',
  summary: 'Delete all OpenStack custom resources in dependency order',
  description:
    'Delete all OpenStack custom resources in dependency order. The command first shows which data will be deleted and which will be retained, lists the instances on real compute nodes, and prompts for confirmation. It then unlocks the resources that are protected from deletion. The operator and the CRDs are not deleted. You can interrupt the command and run it again. To delete a single custom resource, use kubectl delete.\n\n' +
    'Requires permission to list, patch and delete the custom resources. To list the instances, it needs permission to get Deployments, to create, get and delete Jobs, and to read Pods and their logs.',
  options: [allNamespacesOption, yesOption, timeoutOption],
  examples: {
    'Delete the OpenStack custom resources in one namespace': 'teardown -n openstack',
    'Delete the OpenStack custom resources in all namespaces before you uninstall the operator':
      'teardown --all-namespaces',
  },
  run: tearDown,
};

async function tearDown(context: CommandContext, { yes, timeout }: Flags): Promise<number> {
  const { cli, client, namespace } = context;
  const entries = await listCustomResources(client, cli.kinds, namespace);
  entries.forEach(requireCompatibleState);
  if (entries.length > 0) {
    const ownerless = await listOwnerlessManagedObjects(client, namespace);
    cli.print(formatTeardownPlan(groupByRootResource(entries), ownerless, namespace));
    await printInstances(context, entries);
    await requireConfirmation(cli, yes, `Delete ${pluralize(entries.length, 'resource')}?`);
    const remaining = await deleteInOrder(context, entries, timeout);
    if (remaining.length > 0) {
      cli.print(remaining.map(formatBlockedDeletion).join(''));
      return remaining.some(({ summary }) => summary.stalled) ? ExitCode.failing : ExitCode.incomplete;
    }
  }
  cli.print(formatRetainedAfterTeardown(await listOwnerlessManagedObjects(client, namespace), namespace));
  cli.print(formatUninstallInstructions(await listRemainingResources(context)));
  return ExitCode.success;
}

/**
 * Deletes the resources in dependency order and prints each status change. Resolves to the resources that remain at the
 * timeout, if any.
 */
async function deleteInOrder(
  context: CommandContext,
  confirmed: readonly ResourceEntry[],
  timeoutMs: number,
): Promise<readonly ResourceEntry[]> {
  const { cli, client, namespace } = context;
  const confirmedUids = new Set(groupByRootResource(confirmed).map(({ root }) => root.cr.metadata.uid));
  const deadline = cli.clock.monotonic() + timeoutMs;
  let previous = confirmed;
  for (let current = confirmed; ;) {
    // Delete only the resources that the user confirmed. This excludes resources created after the prompt.
    const groups = groupByRootResource(current);
    const pending = groups.filter(({ root }) => confirmedUids.has(root.cr.metadata.uid));
    if (pending.length === 0) return [];
    if (cli.clock.monotonic() > deadline) return pending.flatMap(({ members }) => members);
    for (const { root } of selectDeletableGroups(pending).filter(isNotTerminating)) await deleteResource(client, root);
    await sleep(cli.clock, 1000);
    current = await listCustomResources(client, cli.kinds, namespace);
    cli.print(formatStatusChanges(previous, current, cli.clock.now(), namespace === undefined));
    previous = current;
  }
}

function isNotTerminating({ root }: TeardownGroup): boolean {
  return root.cr.metadata.deletionTimestamp === undefined;
}

/** Returns true for the top-level resources that `config/admission/deletion.yaml` protects. */
function isProtected(cr: KubeObject): boolean {
  const { spec }: StoredResource<{ virtType: string; nova: { virtType: string } }> = cr;
  if (cr.kind === 'Nova') return spec?.virtType !== 'fake';
  return cr.kind === 'OpenStackControlPlane' && spec?.nova?.virtType !== 'fake';
}

/**
 * Unlocks a custom resource and deletes it with background propagation. Foreground propagation would also delete the cleanup Jobs that
 * the operator runs during the deletion.
 */
async function deleteResource(client: KubeClient, { kind, cr }: ResourceEntry): Promise<void> {
  const { uid } = cr.metadata;
  const preconditions = uid === undefined ? {} : { preconditions: { uid } };
  try {
    if (isProtected(cr)) {
      const metadata = { uid, annotations: { [Annotation.allowDeletion]: uid } };
      await client.mergePatch(kind.type, refOf(cr), { metadata });
    }
    await client.delete(kind.type, refOf(cr), { propagationPolicy: 'Background', ...preconditions });
  } catch (error) {
    // NotFound means that the resource is already deleted. Conflict means that it was recreated and must be kept.
    if (!isApiError(error, 'NotFound', 'Conflict')) throw error;
  }
}

/**
 * Lists the custom resources in all namespaces as `Kind/namespace/name`. Returns undefined if the user lacks
 * permission.
 */
async function listRemainingResources({ client, cli }: CommandContext): Promise<readonly string[] | undefined> {
  const all = await ignoreApiError(listCustomResources(client, cli.kinds, undefined), 'Forbidden');
  return all?.map(({ summary }) => sanitizeForTerminal(formatResourceKey(summary)));
}
