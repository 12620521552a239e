/** Creates and follows backups, restores and their Jobs. */

import { Option } from 'commander';
import type { CachedJob } from '../../../../machines/engine/render-context.ts';
import { sleep } from '../../../../kube/clock.ts';
import { apiVersionOf, Builtin, refOf, type KubeObject } from '../../../../kube/object.ts';
import { sanitizeForTerminal } from '../../../../kube/sanitize.ts';
import type { StoredResource } from '../../../../machines/engine/status/stored-status.ts';
import { confirmationReason, type BackupStorage } from '../../../../machines/openstack/backup/spec.ts';
import { UsageError } from '../../../../runtime/usage-error.ts';
import { CommandError, ExitCode, type CommandContext } from '../../command.ts';
import { resolveKindName, selectResourceByArgs, type ResourceEntry } from '../../resource-entries.ts';
import { findStartBlocker, isJobRunning, readJobLog } from '../verify/admin-job.ts';
import { isApiError } from '../../../../kube/errors.ts';

export const fromOption = new Option(
  '--from <resource>',
  'OpenStackBackupSchedule or OpenStackBackup whose storage and key to use, as KIND/NAME. Defaults to the only schedule, or else to the only backup that no other resource owns.',
);

/** The spec of a schedule or a backup. */
interface BackupSettings {
  readonly controlPlaneRef: string;
  readonly storage: BackupStorage;
  readonly publicKeySecretName: string;
  readonly schedule?: string;
  readonly timeZone?: string;
  readonly suspend?: boolean;
  readonly keep?: number;
}

/** The kubelet returns this text as the log of a container that has been removed. */
const missingLog = 'unable to retrieve container logs';

const settingsKinds = ['OpenStackBackupSchedule', 'OpenStackBackup'];

/**
 * Returns the spec of the resource in `--from`, or of the default one.
 * @throws UsageError if there is no such resource, or if the candidates use different clouds or storage. With
 * `needsKey`, they must also use the same public key.
 */
export function selectSettings(
  { cli }: CommandContext,
  all: readonly ResourceEntry[],
  from?: string,
  { needsKey = false } = {},
): BackupSettings {
  const candidates = from
    ? [selectResourceByArgs(cli.kinds, all, [from])].filter(({ cr }) => settingsKinds.includes(cr.kind))
    : (settingsKinds
        .map((kind) => all.filter(({ cr, summary }) => cr.kind === kind && summary.owner === undefined))
        .find((entries) => entries.length > 0) ?? []);
  const specs = candidates.map(({ cr }) => cr.spec as unknown as BackupSettings);
  const locations = new Set(
    specs.map(({ controlPlaneRef, storage, publicKeySecretName }) =>
      JSON.stringify([controlPlaneRef, storage, needsKey && publicKeySecretName]),
    ),
  );
  if (locations.size === 1 && specs[0] !== undefined) return specs[0];
  const names = candidates.map(({ cr }) => `${cr.kind.toLowerCase()}/${cr.metadata.name}`).join(', ');
  throw new UsageError(
    locations.size === 0
      ? 'The command reads the location of the backups from an OpenStackBackupSchedule or an OpenStackBackup. Create one, as docs/operate/backup.md describes.'
      : `The backups use several locations or keys. Select one with --from: ${names}.`,
  );
}

/** Creates a custom resource whose name is `prefix` and the current time. */
export function createOperation(context: CommandContext, kind: string, prefix: string, spec: object) {
  const { cli, client, namespace = '' } = context;
  const { type } = resolveKindName(cli.kinds, kind);
  const name = `${prefix}-${new Date(cli.clock.now()).toISOString().replaceAll(/\D/g, '').slice(0, 14)}`;
  return client.create(type, { apiVersion: apiVersionOf(type), kind, metadata: { namespace, name }, spec });
}

const historyLimit = 10;

/** Deletes the finished resources that `createOperation` created before `latest`, except for the newest ones. */
export async function deleteOldOperations(
  { cli, client }: CommandContext,
  all: readonly ResourceEntry[],
  latest: KubeObject,
) {
  const pattern = new RegExp(`^${latest.metadata.name.slice(0, -14)}\\d{14}$`);
  const old = all
    .map(({ cr }) => cr)
    .filter(({ kind, metadata }) => kind === latest.kind && pattern.test(metadata.name))
    .filter(({ status }) => status?.state === 'Succeeded' || status?.state === 'Failed')
    .toSorted((a, b) => b.metadata.name.localeCompare(a.metadata.name, 'en'))
    .slice(historyLimit - 1);
  for (const each of old)
    await client.delete(resolveKindName(cli.kinds, each.kind).type, refOf(each)).catch((error: unknown) => {
      if (isApiError(error, 'Forbidden'))
        cli.printError(`You lack permission to delete the old ${each.kind}/${each.metadata.name}.\n`);
      else if (!isApiError(error, 'NotFound')) throw error;
    });
}

/**
 * Prints each new state and problem of a backup or restore. Resolves to the resource once it is final or `isDone`
 * returns true.
 *
 * @throws CommandError after `timeoutMs`. The operation continues in that case.
 */
export async function followOperation<Status>(
  { cli, client }: CommandContext,
  { kind, metadata: { namespace = '', name } }: KubeObject,
  timeoutMs: number,
  isDone: (live: StoredResource) => boolean = () => false,
): Promise<StoredResource<unknown, Status>> {
  const { type } = resolveKindName(cli.kinds, kind);
  const start = cli.clock.monotonic();
  let previous = '';
  for (;;) {
    const live = (await client.get(type, { namespace, name })) as StoredResource<unknown, Status>;
    const { state = 'Pending', waitingFor, cause } = live.status ?? {};
    if (state === 'Succeeded' || state === 'Failed' || isDone(live)) return live;
    const key = `${state} ${cause?.needs === 'Retry' || cause?.needs === 'UserAction' ? cause.reason : ''}`;
    const seconds = Math.round((cli.clock.monotonic() - start) / 1000);
    // The status can still ask for a confirmation that the command has just given.
    if (key !== previous && waitingFor !== undefined && cause?.reason !== confirmationReason)
      cli.print(sanitizeForTerminal(`${`${seconds} s`.padStart(7)}  ${state.padEnd(15)}  ${waitingFor}\n`));
    if (waitingFor !== undefined) previous = key;
    if (seconds * 1000 > timeoutMs) {
      const message = `${kind}/${name} has not finished in time, and continues. To follow it, run: kubectl openstack why -n ${namespace} ${kind.toLowerCase()}/${name}`;
      throw new CommandError(message, ExitCode.incomplete);
    }
    await sleep(cli.clock, 1000);
  }
}

/** Returns the error for a backup or restore that has not succeeded. */
export function operationError({ kind, metadata, status }: StoredResource): CommandError {
  return new CommandError(`${kind}/${metadata.name} did not succeed: ${status?.waitingFor}`, ExitCode.failing);
}

/**
 * Waits until the Job `name` exists, matches and has finished. Returns the JSON objects in its log, one per line.
 * @throws CommandError if the Job fails, if its log is unreadable, or at the monotonic time `deadline`.
 */
export async function readJobResults<Item>(
  context: CommandContext,
  name: string,
  deadline: number,
  matches: (job: KubeObject) => boolean = () => true,
): Promise<Item[]> {
  const { cli, client, namespace = '' } = context;
  for (;;) {
    const { items } = await client.list(Builtin.Job, { namespace, fieldSelector: `metadata.name=${name}` });
    const job = items.find(matches);
    if (job !== undefined && !isJobRunning(job)) return parseJobResults(context, job);
    if (cli.clock.monotonic() > deadline) {
      const cause = (job && (await findStartBlocker(client, job))) ?? `Run: kubectl openstack why -n ${namespace}`;
      throw new CommandError(`Job/${name} has not finished in time. ${cause}`, ExitCode.incomplete);
    }
    await sleep(cli.clock, 1000);
  }
}

async function parseJobResults<Item>(context: CommandContext, job: CachedJob): Promise<Item[]> {
  const { name } = job.metadata;
  // An unreadable log must not count as an empty result.
  const failAsUnreadable = (cause: string): never => {
    throw new CommandError(`The log of Job/${name} is unreadable: ${cause}`, ExitCode.incomplete);
  };
  const lines = await readJobLog(context, job).catch(({ message }: Error) => failAsUnreadable(message));
  if (!job.status?.succeeded)
    throw new CommandError(
      `Job/${name} has failed: ${lines?.findLast(Boolean) ?? 'it has no log'}`,
      ExitCode.incomplete,
    );
  if (lines === undefined) return failAsUnreadable('its Pod no longer exists');
  if (lines[0]?.startsWith(missingLog)) return failAsUnreadable(lines[0]);
  return lines.flatMap((line) => (line.startsWith('{"') ? [JSON.parse(line) as Item] : []));
}
