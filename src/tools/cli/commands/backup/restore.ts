import { Argument, Option } from 'commander';
import { refOf } from '../../../../kube/object.ts';
import { sanitizeForTerminal } from '../../../../kube/sanitize.ts';
import type { StoredResource } from '../../../../machines/engine/status/stored-status.ts';
import { confirmationReason, undoUnavailableReason } from '../../../../machines/openstack/backup/spec.ts';
import { Annotation } from '../../../../machines/openstack/operator.ts';
import { auditConditionType } from '../../../../machines/openstack/service/audit.ts';
import {
  CommandError,
  ExitCode,
  requireConfirmation,
  timeoutOption,
  yesOption,
  type CommandContext,
  type CommandDefinition,
} from '../../command.ts';
import { formatDuration } from '../../format.ts';
import { listCustomResources, resolveKindName, type ResourceEntry } from '../../resource-entries.ts';
import { loadResources, requireCompatibleState } from '../../resources.ts';
import {
  createOperation,
  deleteOldOperations,
  followOperation,
  fromOption,
  operationError,
  selectSettings,
} from './operations.ts';
import { externalServerOf } from '../../../../machines/openstack/clients/external-server.ts';

interface Flags {
  readonly from?: string;
  readonly privateKeySecret: string;
  readonly backup: boolean;
  readonly allowUnauthenticated?: boolean;
  readonly yes: boolean;
  readonly timeout: number;
}

interface Status {
  readonly backupID: string;
  readonly backupTime: string;
  readonly release: string;
  readonly isFromOtherInstallation?: boolean;
  readonly missingKeys?: readonly string[];
  readonly undoBackupID?: string;
}

const kind = 'OpenStackRestore';
const defaultKeySecret = 'backup-private-key';

export const restoreCommand: CommandDefinition<Flags> = {
  name: 'restore',
  summary: 'Replace the data of a control plane with a backup',
  description:
    'Create an OpenStackRestore, show what it will change, and start it after a confirmation. The operator first backs up the current data, so that you can undo the restore.\n\n' +
    'Requires permission to list the custom resources, and to create, patch and delete an OpenStackRestore.',
  arguments: [new Argument('<backup>', 'ID of a stored backup, or name of an OpenStackBackup')],
  options: [
    fromOption,
    new Option('--private-key-secret <name>', 'Secret whose key private.pem decrypts the backup').default(
      defaultKeySecret,
    ),
    new Option('--no-backup', 'Do not back up the current data first. You then cannot undo the restore.'),
    new Option(
      '--allow-unauthenticated',
      'Accept a backup that could be forged, such as one of version 0.1.0 or 0.2.0',
    ),
    yesOption,
    timeoutOption,
  ],
  examples: {
    'Restore a backup': 'restore -n openstack nightly-202701150200-1a2b3c4d',
    'Recover a cloud whose databases are lost': 'restore -n openstack --no-backup nightly-202701150200-1a2b3c4d',
  },
  async run(context, flags) {
    const { cli, client, namespace } = context;
    const { all } = await loadResources(context, 'text');
    all.forEach(requireCompatibleState);
    const spec = {
      ...selectBackup(context, all, flags.from),
      privateKeySecretName: flags.privateKeySecret,
      backupCurrentState: flags.backup,
      allowUnauthenticated: flags.allowUnauthenticated === true,
    };
    const created = await createOperation(context, kind, 'restore', spec);
    const [{ type }, ref] = [resolveKindName(cli.kinds, kind), refOf(created)];
    cli.print(`Created ${kind}/${ref.name}. It changes nothing until you confirm it.\n`);
    const needsUser = ({ status }: StoredResource) => ['UserAction', 'Retry'].includes(status?.cause?.needs ?? '');
    const cancel = async (error: unknown): Promise<never> => {
      await client.delete(type, ref);
      cli.print(`Deleted ${kind}/${ref.name}. The cloud is unchanged.\n`);
      throw error;
    };
    const confirm = async (): Promise<void> => {
      const checked = await followOperation<Status>(context, created, flags.timeout, needsUser);
      if (checked.status?.cause?.reason !== confirmationReason) throw operationError(checked);
      cli.print(describeImpact(context, all, spec, checked.status));
      await requireConfirmation(cli, flags.yes, `Replace the data of OpenStackControlPlane/${spec.controlPlaneRef}?`);
    };
    await confirm().catch(cancel);
    await client.mergePatch(type, ref, {
      metadata: { annotations: { [Annotation.confirmRestore]: created.metadata.uid } },
    });
    const restore = await followOperation<Status>(context, created, flags.timeout, isConfirmedAndStalled);
    // The confirmed restore would otherwise start unattended as soon as the undo backup succeeds.
    if (restore.status?.cause?.reason === undoUnavailableReason) await cancel(undoError(restore));
    if (restore.status?.state !== 'Succeeded') throw unfinishedError(restore);
    const { backupID, undoBackupID } = restore.status;
    const keyFlag =
      flags.privateKeySecret === defaultKeySecret ? '' : ` --private-key-secret ${flags.privateKeySecret}`;
    const lines = [
      `Restored backup ${backupID}. Delete Secret/${flags.privateKeySecret} when you no longer need it.`,
      ...(undoBackupID
        ? [`To undo the restore, run: kubectl openstack restore -n ${namespace}${keyFlag} ${undoBackupID}`]
        : []),
      ...listAuditProblems(await listCustomResources(client, cli.kinds, namespace)),
      'Passwords, users and permissions are as they were at the backup of the databases. See docs/operate/after-restore.md.',
    ];
    cli.print(sanitizeForTerminal(`${lines.join('\n')}\n`));
    await deleteOldOperations(context, all, created);
    return ExitCode.success;
  },
};

function undoError({ status }: StoredResource): CommandError {
  const advice = 'The restore is canceled. Fix the cause and repeat the command, or add --no-backup';
  return new CommandError(`${advice}. Its last status was: ${status?.waitingFor}`, ExitCode.failing);
}

function unfinishedError(restore: StoredResource): CommandError {
  if (restore.status?.state === 'Failed') return operationError(restore);
  const message = `${kind}/${restore.metadata.name} is stalled, and continues when you fix the cause: ${restore.status?.waitingFor}`;
  return new CommandError(message, ExitCode.failing);
}

function isConfirmedAndStalled({ status }: StoredResource): boolean {
  return status?.cause?.needs === 'UserAction' && status.cause.reason !== confirmationReason;
}

/** Returns the fields of a restore that select the backup in the arguments. */
function selectBackup(context: CommandContext, all: readonly ResourceEntry[], from: string | undefined) {
  const [backupID = ''] = context.args;
  const backup: StoredResource<{ controlPlaneRef: string }> | undefined = all.find(
    ({ cr }) => cr.kind === 'OpenStackBackup' && [cr.metadata.name, cr.status?.['backupID']].includes(backupID),
  )?.cr;
  if (backup !== undefined && from === undefined)
    return { controlPlaneRef: backup.spec?.controlPlaneRef ?? '', backupRef: backup.metadata.name };
  const { controlPlaneRef, storage } = selectSettings(context, all, from);
  return { controlPlaneRef, storage, backupID };
}

function describeImpact(
  { cli }: CommandContext,
  all: readonly ResourceEntry[],
  { controlPlaneRef, backupCurrentState }: { controlPlaneRef: string; backupCurrentState: boolean },
  { backupID, backupTime = '', release, isFromOtherInstallation, missingKeys }: Partial<Status>,
): string {
  const services: StoredResource<{ mariadbRef?: string; virtType?: string }>[] = all.map(({ cr }) => cr);
  const restored = services.filter(({ spec }) => spec?.mariadbRef === `${controlPlaneRef}-mariadb`);
  const hasInstances = restored.some((each) => each.kind === 'Nova' && each.spec?.virtType !== 'fake');
  const mariadb = services.find(
    (each) => each.kind === 'MariaDB' && each.metadata.name === `${controlPlaneRef}-mariadb`,
  );
  const facts = {
    Backup: `${backupID}, release ${release}${isFromOtherInstallation ? ', written by ANOTHER INSTALLATION' : ''}`,
    ...(missingKeys && {
      Keys: `MISSING, because ${missingKeys.join(' and ')} cannot decrypt all data of this backup`,
    }),
    Lost: `Every change since ${backupTime} (${formatDuration(cli.clock.now() - Date.parse(backupTime))} ago), such as new instances, volumes and users`,
    Stopped: `${restored.map((each) => each.kind).join(', ')}, for several minutes. All tokens become invalid`,
    Instances: hasInstances
      ? 'Keep running. Each is locked until its node confirms it'
      : 'None, because Nova uses the fake driver',
    Traffic: hasInstances ? 'INTERRUPTED while the operator rebuilds OVN' : 'Not affected',
    Undo: backupCurrentState ? 'Possible. The current data is backed up first' : 'IMPOSSIBLE, because of --no-backup',
    ...(externalServerOf(mariadb) && {
      Lost: `The encryption keys that were created since ${backupTime}. The external database is NOT restored`,
      Instances: 'Not locked',
    }),
  };
  const lines = Object.entries(facts).map(([name, text]) => `  ${`${name}:`.padEnd(11)}${text}\n`);
  return sanitizeForTerminal(`\n${lines.join('')}\n`);
}

function listAuditProblems(all: readonly ResourceEntry[]): string[] {
  return all
    .filter(({ cr }) => cr.kind !== 'OpenStackControlPlane')
    .flatMap(({ cr }) => cr.status?.conditions ?? [])
    .flatMap(({ type, reason, message }) => (type === auditConditionType && reason !== 'NoDifferences' ? message : []));
}
