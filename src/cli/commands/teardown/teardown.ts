import type { KubeClient } from '../../../kube/client.ts';
import { isApiError } from '../../../kube/errors.ts';
import { refOf } from '../../../kube/object.ts';
import { plain } from '../../../kube/plain.ts';
import { sleep } from '../../../kube/ports.ts';
import { keyFor } from '../../../web/keys.ts';
import type { Cli } from '../../cli.ts';
import { readCloud, type Entry } from '../../cloud.ts';
import { ownerlessIn } from '../../held.ts';
import { firstToGo, groupsOf, type Group } from './order.ts';
import { changesText } from '../../text.ts';
import { heldText, leftText, planText, removalText } from './text.ts';

export interface Uninstall {
  readonly cli: Cli;
  readonly client: KubeClient;
  /** Undefined: all. */
  readonly namespace: string | undefined;
  /** A person has said that it is to be done. */
  readonly isSure: boolean;
  /** How long it waits for all to be gone. */
  readonly limitMs: number;
}

/**
 * Says what goes and what stays, asks, and deletes what refers to others before those; then what is left, and how the
 * operator goes. Stopping it anywhere is safe: beginning again goes on from there. Resolves to the exit code.
 */
export async function uninstall(job: Uninstall): Promise<number> {
  const { cli, client, namespace } = job;
  const entries = await readCloud(client, cli.kinds, namespace);
  if (entries.length > 0) {
    const ownerless = await ownerlessIn(client, namespace);
    cli.print(planText(groupsOf(entries), ownerless, namespace));
    const isAgreed = job.isSure || (await cli.ask(`delete ${countOf(entries)}?`));
    if (!isAgreed) {
      cli.complain('nothing was deleted; --yes says that it is to be done\n');
      return 1;
    }
    const left = await clear(job, entries);
    if (left.length > 0) {
      cli.print(left.map(heldText).join(''));
      return left.some(({ summary }) => summary.stalled) ? 2 : 1;
    }
  }
  cli.print(leftText(await ownerlessIn(client, namespace), namespace));
  cli.print(removalText(await others(job)));
  return 0;
}

/** Deletes, and tells of each change until all are gone or it has taken too long; resolves to those that are still there. */
async function clear(job: Uninstall, first: readonly Entry[]): Promise<readonly Entry[]> {
  const { cli, client, namespace, limitMs } = job;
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
async function others({ client, cli }: Uninstall): Promise<readonly string[] | undefined> {
  try {
    const all = await readCloud(client, cli.kinds, undefined);
    return all.map(({ summary }) => plain(keyFor(summary)));
  } catch (error) {
    if (isApiError(error, 'Forbidden')) return undefined;
    throw error;
  }
}

function countOf(entries: readonly Entry[]): string {
  return entries.length === 1 ? 'this one resource' : `these ${entries.length} resources`;
}
