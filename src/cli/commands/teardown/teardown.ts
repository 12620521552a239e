import type { KubeClient } from '../../../kube/client.ts';
import { isApiError } from '../../../kube/errors.ts';
import { refOf } from '../../../kube/object.ts';
import { plain } from '../../../kube/plain.ts';
import { sleep } from '../../../kube/ports.ts';
import { keyFor } from '../../../web/keys.ts';
import { readCloud, type Entry } from '../../cloud.ts';
import { ownerlessIn } from '../../held.ts';
import { firstToGo, groupsOf, type Group } from './order.ts';
import { allNamespacesOption, confirm, ExitCode, timeoutOption, yesOption } from '../../command.ts';
import type { CommandContext, CommandDefinition } from '../../command.ts';
import { changesText, plural } from '../../text.ts';
import { heldText, leftText, planText, removalText } from './text.ts';

interface Flags {
  readonly yes: boolean;
  /** In milliseconds. */
  readonly timeout: number;
}

export const teardownCommand: CommandDefinition<Flags> = {
  name: 'teardown',
  summary: 'Delete all OpenStack resources in dependency order',
  description:
    'Delete all OpenStack custom resources in dependency order. The command first shows which data will be deleted and which will be retained, and prompts for confirmation. The operator and the CRDs are not deleted. You can interrupt the command and run it again. To delete a single custom resource, use kubectl delete.\n\n' +
    'Requires permission to list and delete the custom resources.',
  options: [allNamespacesOption, yesOption, timeoutOption],
  examples: {
    'Delete the OpenStack custom resources in one namespace': 'teardown -n openstack',
    'Prepare to uninstall the operator': 'teardown --all-namespaces',
  },
  run: tearDown,
};

async function tearDown(job: CommandContext, { yes, timeout }: Flags): Promise<number> {
  const { cli, client, namespace } = job;
  const entries = await readCloud(client, cli.kinds, namespace);
  if (entries.length > 0) {
    const ownerless = await ownerlessIn(client, namespace);
    cli.print(planText(groupsOf(entries), ownerless, namespace));
    await confirm(cli, yes, `Delete ${plural(entries.length, 'resource')}?`);
    const left = await clear(job, entries, timeout);
    if (left.length > 0) {
      cli.print(left.map(heldText).join(''));
      return left.some(({ summary }) => summary.stalled) ? ExitCode.failing : ExitCode.incomplete;
    }
  }
  cli.print(leftText(await ownerlessIn(client, namespace), namespace));
  cli.print(removalText(await others(job)));
  return ExitCode.success;
}

/** Deletes, and tells of each change until all are gone or it has taken too long; resolves to those that are still there. */
async function clear(job: CommandContext, first: readonly Entry[], limitMs: number): Promise<readonly Entry[]> {
  const { cli, client, namespace } = job;
  const wanted = new Set(groupsOf(first).map(({ root }) => root.cr.metadata.uid));
  const end = cli.clock.monotonic() + limitMs;
  let before = first;
  for (let now = first; ;) {
    // What was made since is not what the person was shown.
    const groups = groupsOf(now);
    const open = groups.filter(({ root }) => wanted.has(root.cr.metadata.uid));
    if (open.length === 0) return [];
    if (cli.clock.monotonic() > end) return open.flatMap(({ members }) => members);
    for (const { root } of firstToGo(open).filter(isUntouched)) await remove(client, root);
    await sleep(cli.clock, 1000);
    now = await readCloud(client, cli.kinds, namespace);
    cli.print(changesText(before, now, cli.clock.now(), namespace === undefined));
    before = now;
  }
}

function isUntouched({ root }: Group): boolean {
  return root.cr.metadata.deletionTimestamp === undefined;
}

/** In the background: in the foreground Kubernetes takes away the Jobs that clean up. */
async function remove(client: KubeClient, { kind, cr }: Entry): Promise<void> {
  const { uid } = cr.metadata;
  const preconditions = uid === undefined ? {} : { preconditions: { uid } };
  try {
    await client.delete(kind.type, refOf(cr), { propagationPolicy: 'Background', ...preconditions });
  } catch (error) {
    // Somebody was quicker; one that has been made anew was not meant.
    if (!isApiError(error, 'NotFound', 'Conflict')) throw error;
  }
}

/** Resources anywhere on the cluster, as `namespace Kind/name`; undefined where they may not be listed. */
async function others({ client, cli }: CommandContext): Promise<readonly string[] | undefined> {
  try {
    const all = await readCloud(client, cli.kinds, undefined);
    return all.map(({ summary }) => plain(keyFor(summary)));
  } catch (error) {
    if (isApiError(error, 'Forbidden')) return undefined;
    throw error;
  }
}
