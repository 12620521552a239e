import { randomBytes } from 'node:crypto';
import { Argument, Option } from 'commander';
import { isApiError } from '../../../../kube/errors.ts';
import { formatBytes } from '../../../../kube/quantity.ts';
import { Builtin, refOf } from '../../../../kube/object.ts';
import { Label } from '../../../../machines/engine/annotations.ts';
import type { StoredResource } from '../../../../machines/engine/status/stored-status.ts';
import type { BackupStorage } from '../../../../machines/openstack/backup/spec.ts';
import { Annotation, openStackOperator } from '../../../../machines/openstack/operator.ts';
import {
  archiveCommand,
  baseContainer,
  isReadingBackup,
  listReleases,
} from '../../../../machines/openstack/backup/archive.ts';
import { jobPodMetadata, restrictedPodSpec } from '../../../../machines/resources/pods/pod-spec.ts';
import {
  CommandError,
  ExitCode,
  outputOption,
  timeoutOption,
  toJson,
  requireConfirmation,
  yesOption,
  type CommandContext,
  type CommandDefinition,
} from '../../command.ts';
import { formatTable } from '../../format.ts';
import { listCustomResources, resolveKindName, type ResourceEntry } from '../../resource-entries.ts';
import { loadResources, requireCompatibleState } from '../../resources.ts';
import {
  createOperation,
  deleteOldOperations,
  followOperation,
  fromOption,
  operationError,
  readJobResults,
  selectSettings,
} from './operations.ts';
import { httpProxyOf } from '../../../../machines/resources/network/http-proxy.ts';
import { UsageError } from '../../../../runtime/usage-error.ts';
import { withPrograms } from '../../../../machines/resources/pods/program-volume.ts';
import { architectureLabel } from '../../../../kube/node-fit.ts';

interface Flags {
  readonly from?: string;
  readonly force?: boolean;
  readonly yes: boolean;
  readonly timeout: number;
  readonly output: 'text' | 'json';
}

/** The fields of a stored `manifest.json` that `list` shows. Any client of the storage can have written them. */
interface Manifest {
  readonly id: string;
  readonly createdAt: string;
  readonly releases?: Readonly<Record<string, string>>;
  readonly dumpBytes?: number;
  readonly writer?: string;
  readonly series?: string;
  readonly keysOnly?: boolean;
  readonly missingKeys?: object;
  readonly hmacSHA256?: string;
  /** Added by the Job. No other backup has all of its keys, or can decrypt as much data. */
  readonly isNeededForKey?: boolean;
}

/** Describes a manifest that the Job could not read. */
interface Warning {
  readonly warning: string;
}

const incompleteListError = () =>
  new CommandError(
    'The list of backups is incomplete. Check the storage and its read permissions, and try again.',
    ExitCode.incomplete,
  );

export const backupCommand: CommandDefinition<Flags> = {
  name: 'backup',
  summary: 'Create, list or delete backups',
  description:
    'Create an OpenStackBackup and show its progress. The backup has the storage and the key of an existing schedule, and no retention deletes it. ' +
    'With the argument list, read the storage and list its verified backups. With the argument delete, permanently delete one stored backup and its OpenStackBackup.\n\n' +
    'Requires permission to list the custom resources and to create and delete an OpenStackBackup. The arguments list and delete require permission to get Deployments, to create, list and delete Jobs, and to read Pod logs. The deletion of the newest backup also requires permission to patch the MariaDB.',
  arguments: [
    new Argument('[action]', 'Action to perform').choices(['create', 'list', 'delete']).default('create'),
    new Argument('[id]', 'ID of the backup to delete'),
  ],
  options: [
    fromOption,
    new Option(
      '--force',
      'Allow the deletion of the newest backup, of the last one with an encryption key, or of one of another installation',
    ),
    yesOption,
    timeoutOption,
    outputOption('text', 'json'),
  ],
  examples: {
    'Back up the cloud now': 'backup -n openstack',
    'List the backups in the storage of a schedule': 'backup list -n openstack --from osbackupschedule/nightly',
    'Delete a stored backup': 'backup delete -n openstack nightly-202701150200-1a2b3c4d',
  },
  async run(context, flags) {
    const [action, id] = context.args;
    if ((action === 'delete') !== (id !== undefined))
      throw new UsageError('Specify a backup ID with the action delete, and with no other action.');
    const { all } = await loadResources(context, flags.output);
    if (action !== 'list') all.forEach(requireCompatibleState);
    if (id !== undefined) await deleteBackup(context, all, flags, id);
    else await (action === 'list' ? listBackups : createBackup)(context, all, flags);
    return ExitCode.success;
  },
};

async function createBackup(context: CommandContext, all: readonly ResourceEntry[], { from, timeout, output }: Flags) {
  const {
    schedule: _,
    timeZone: __,
    suspend: ___,
    keep: ____,
    ...spec
  } = selectSettings(context, all, from, { needsKey: true });
  const cli = { ...context.cli, ...(output === 'json' && { print: context.cli.printError }) };
  const created = await createOperation(context, 'OpenStackBackup', 'manual', spec);
  cli.print(`Created OpenStackBackup/${created.metadata.name}.\n`);
  type Status = { backupID: string; release: string; sizeBytes: number; missingKeys: string[] };
  const backup = await followOperation<Status>({ ...context, cli }, created, timeout);
  await deleteOldOperations(context, all, created);
  if (backup.status?.state !== 'Succeeded') throw operationError(backup);
  const { backupID, release, sizeBytes = 0, missingKeys } = backup.status;
  context.cli.print(
    output === 'json'
      ? toJson({ name: created.metadata.name, backupID, release, sizeBytes, missingKeys })
      : `Backup ${backupID} is verified (release ${release}, ${formatBytes(sizeBytes)}).\n`,
  );
  if (missingKeys === undefined) return;
  const message = `The backup is stored, but its keys ${missingKeys.join(' and ')} cannot decrypt all of their data. Follow "Recover from missing keys" in the backup documentation.`;
  throw new CommandError(message, ExitCode.incomplete);
}

/** Returns the selected control plane, and a function that runs a command of `archive.py` on its storage. */
function openStorage(context: CommandContext, all: readonly ResourceEntry[], { from, timeout }: Flags) {
  const { cli, client } = context;
  const { controlPlaneRef, storage } = selectSettings(context, all, from);
  const find = (kind: string, name: string) => all.find(({ cr }) => cr.kind === kind && cr.metadata.name === name)?.cr;
  const run = async (command: 'list' | 'delete', id?: string) => {
    const request = { command, controlPlane: controlPlaneRef, id };
    const job = await client.create(Builtin.Job, await buildStorageJob(context, request, storage, find, timeout));
    const results = readJobResults<Manifest | Warning>(context, job.metadata.name, cli.clock.monotonic() + timeout);
    await Promise.allSettled([results]);
    await client.delete(Builtin.Job, refOf(job), { propagationPolicy: 'Background' });
    const lines = await results;
    const warnings = lines.flatMap((line) => ('id' in line ? [] : line.warning));
    for (const warning of warnings) cli.printError(`${warning}\n`);
    const items = lines.filter((line) => 'id' in line);
    return { items, isComplete: warnings.length === 0, startedAt: job.metadata.creationTimestamp };
  };
  const own = find('OpenStackControlPlane', controlPlaneRef)?.metadata.uid;
  return { controlPlaneRef, own, mariadb: find('MariaDB', `${controlPlaneRef}-mariadb`), run };
}

/** Returns the backups that count for the `BackedUp` condition, newest first. `own` is the UID of the control plane. */
function listCountedBackups(items: readonly Manifest[], own: string | undefined): Manifest[] {
  return items.filter(({ writer, series }) => writer === own && !series?.startsWith('OpenStackRestore/')).reverse();
}

/** Returns one sentence for each reason why the deletion of a backup needs `--force`. */
function listDeletionRisks(backup: Manifest, items: readonly Manifest[], own: string | undefined): string[] {
  const [newest] = listCountedBackups(items, own);
  return [
    backup.writer !== own && 'belongs to another installation',
    backup === newest && 'is the newest one, on which the BackedUp condition and upgrades rely',
    backup.isNeededForKey &&
      'may be the only way to recover encrypted data, because no other backup has all necessary encryption keys',
  ].flatMap((risk) => (risk ? `Backup ${backup.id} ${risk}.` : []));
}

async function deleteBackup(context: CommandContext, all: readonly ResourceEntry[], flags: Flags, id: string) {
  const { cli, client } = context;
  const { own, mariadb, run } = openStorage(context, all, flags);
  const { items, isComplete, startedAt } = await run('list');
  const backup = items.find((each) => each.id === id);
  if (backup === undefined && !isComplete) throw incompleteListError();
  if (backup === undefined)
    throw new UsageError(`The storage has no verified backup ${id}. Run: kubectl openstack backup list`);
  const risks = listDeletionRisks(backup, items, own);
  if (risks.length > 0 && !flags.force)
    throw new CommandError([...risks, 'To delete it anyway, add --force.'].join(' '), ExitCode.incomplete);
  for (const risk of risks) cli.printError(`Warning: ${risk}\n`);
  await requireConfirmation(cli, flags.yes, `Permanently delete backup ${id}?`);
  // A restore can have started during the prompt.
  const resources = (await listCustomResources(client, cli.kinds, context.namespace)).map(({ cr }) => cr);
  const restore = resources.find((each) => isUsedByRestore(id, each));
  if (restore !== undefined) {
    const message = `OpenStackRestore/${restore.metadata.name} may need backup ${id}. Wait until that restore has finished.`;
    throw new CommandError(message, ExitCode.incomplete);
  }
  const [newest, ...older] = listCountedBackups(items, own);
  // The annotation comes first, so that an interrupted command cannot leave a deleted backup on record.
  if (backup === newest && mariadb !== undefined) {
    const previous = older.find(({ keysOnly }) => keysOnly === backup.keysOnly);
    const times = [startedAt, ...(previous ? [`${previous.createdAt.slice(0, 19)}Z`] : [])];
    const annotations = { [Annotation.backupDeleted]: times.join() };
    await client.mergePatch(resolveKindName(cli.kinds, mariadb.kind).type, refOf(mariadb), {
      metadata: { annotations },
    });
  }
  await run('delete', id);
  const resource = resources.find(({ kind, status }) => kind === 'OpenStackBackup' && status?.['backupID'] === id);
  if (resource !== undefined) await client.delete(resolveKindName(cli.kinds, resource.kind).type, refOf(resource));
  cli.print(flags.output === 'json' ? toJson({ backupID: id }) : `Deleted backup ${id}.\n`);
}

/** Other backups can be deleted during a restore, whose undo backup may need the space. */
function isUsedByRestore(id: string, resource: StoredResource): boolean {
  if (resource.kind !== 'OpenStackRestore' || !isReadingBackup(resource)) return false;
  return (resource.status?.['backupID'] ?? id) === id || id.startsWith(`${resource.metadata.name}-undo-`);
}

async function listBackups(context: CommandContext, all: readonly ResourceEntry[], flags: Flags) {
  const [{ cli }, { output }] = [context, flags];
  const { controlPlaneRef, own, run } = openStorage(context, all, flags);
  const { items, isComplete } = await run('list');
  if (output === 'json') cli.print(toJson({ items }));
  else if (items.length > 0) cli.print(formatBackups(items, own));
  else if (isComplete) cli.print(`The storage has no verified backup of ${controlPlaneRef}.\n`);
  if (!isComplete) throw incompleteListError();
}

function formatBackups(items: readonly Manifest[], own: string | undefined): string {
  const rows = items.map(({ id, createdAt, releases = {}, dumpBytes, writer, keysOnly, missingKeys, hmacSHA256 }) => [
    id,
    `${createdAt.slice(0, 19)}Z`,
    listReleases(releases).join(', '),
    dumpBytes === undefined ? '-' : formatBytes(dumpBytes),
    writer === own ? 'this installation' : `another installation (${writer})`,
    [keysOnly && 'keys only', missingKeys && 'missing keys', !hmacSHA256 && 'not authenticated']
      .filter(Boolean)
      .join(', '),
  ]);
  return formatTable([['ID', 'CREATED', 'RELEASE', 'SIZE', 'WRITTEN BY', 'NOTES'], ...rows]);
}

/** The Job runs in the image of the Glance API, which has the S3 client. It mounts no encryption key. */
async function buildStorageJob(
  { client, namespace = '' }: CommandContext,
  { command, ...request }: { command: string; controlPlane: string; id: string | undefined },
  storage: BackupStorage,
  find: (kind: string, name: string) => StoredResource | undefined,
  timeoutMs: number,
) {
  const { controlPlane } = request;
  const name = `${controlPlane}-glance-api`;
  const glance = await client.get(Builtin.Deployment, { namespace, name }).catch((error: unknown) => {
    if (!isApiError(error, 'NotFound')) throw error;
    const message = `The command uses the image of Deployment/${name}, which does not exist yet. Wait until the control plane has deployed Glance.`;
    throw new CommandError(message, ExitCode.incomplete);
  });
  const { containers, imagePullSecrets, nodeSelector } = glance.spec?.template.spec ?? {};
  const container = {
    ...baseContainer(find('MariaDB', `${controlPlane}-mariadb`), {}),
    ...archiveCommand(command, request, storage, {
      proxy: httpProxyOf(find('OpenStackControlPlane', controlPlane)),
      keystone: find('Keystone', `${controlPlane}-keystone`),
    }),
    image: containers?.[0]?.image ?? '',
  };
  const labels = { [Label.name]: `openstack-backup-${command}`, [Label.component]: command };
  const scope = {
    operator: openStackOperator,
    podDefaults: () => ({}),
    settings: { pullSecret: imagePullSecrets?.[0]?.name },
  };
  const pod = restrictedPodSpec(scope, container, 'Never');
  const architecture = nodeSelector?.[architectureLabel];
  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { namespace, name: `openstack-backup-${command}-${randomBytes(3).toString('hex')}`, labels },
    spec: {
      backoffLimit: 0,
      ttlSecondsAfterFinished: 600,
      activeDeadlineSeconds: Math.ceil(timeoutMs / 1000),
      template: withPrograms({
        metadata: jobPodMetadata(container.scheduling, { labels }),
        spec: {
          ...pod,
          ...(architecture && { nodeSelector: { ...pod.nodeSelector, [architectureLabel]: architecture } }),
        },
      }),
    },
  } as const;
}
