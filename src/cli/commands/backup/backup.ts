import { randomBytes } from 'node:crypto';
import { Argument } from 'commander';
import { isApiError } from '../../../kube/errors.ts';
import { formatBytes } from '../../../kube/quantity.ts';
import { Builtin, refOf } from '../../../kube/object.ts';
import { Label } from '../../../machines/engine/annotations.ts';
import type { StoredResource } from '../../../machines/engine/status/stored-status.ts';
import type { BackupStorage } from '../../../machines/openstack/backup/spec.ts';
import { openStackOperator } from '../../../machines/openstack/operator.ts';
import { archiveCommand, baseContainer, listReleases } from '../../../machines/openstack/backup/archive.ts';
import { jobPodMetadata, restrictedPodSpec } from '../../../machines/resources/pods/pod-spec.ts';
import {
  CommandError,
  ExitCode,
  outputOption,
  timeoutOption,
  toJson,
  type CommandContext,
  type CommandDefinition,
} from '../../command.ts';
import { formatTable } from '../../format.ts';
import type { ResourceEntry } from '../../resource-entries.ts';
import { loadResources, requireCompatibleState } from '../../resources.ts';
import {
  createOperation,
  followOperation,
  fromOption,
  operationError,
  readJobResults,
  selectSettings,
} from './operations.ts';
import { httpProxyOf } from '../../../machines/resources/network/http-proxy.ts';

interface Flags {
  readonly from?: string;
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
}

export const backupCommand: CommandDefinition<Flags> = {
  name: 'backup',
  summary: 'Create a backup, or list the stored backups',
  description:
    'Create an OpenStackBackup and show its progress. The backup has the storage and the key of an existing schedule, and no retention deletes it. ' +
    'With the argument list, read the storage and list its verified backups.\n\n' +
    'Requires permission to list the custom resources and to create an OpenStackBackup. The argument list requires permission to get Deployments, to create, list and delete Jobs, and to read Pod logs.',
  arguments: [new Argument('[action]', 'Action to perform').choices(['create', 'list']).default('create')],
  options: [fromOption, timeoutOption, outputOption('text', 'json')],
  examples: {
    'Back up the cloud now': 'backup -n openstack',
    'List the backups in the storage of a schedule': 'backup list -n openstack --from osbackupschedule/nightly',
  },
  async run(context, flags) {
    const { all } = await loadResources(context, flags.output);
    if (context.args[0] !== 'list') all.forEach(requireCompatibleState);
    await (context.args[0] === 'list' ? listBackups : createBackup)(context, all, flags);
    return ExitCode.success;
  },
};

async function createBackup(context: CommandContext, all: readonly ResourceEntry[], { from, timeout, output }: Flags) {
  const { schedule: _, suspend: __, keep: ___, ...spec } = selectSettings(context, all, from, { needsKey: true });
  const cli = { ...context.cli, ...(output === 'json' && { print: context.cli.printError }) };
  const created = await createOperation(context, 'OpenStackBackup', 'manual', spec);
  cli.print(`Created OpenStackBackup/${created.metadata.name}.\n`);
  type Status = { backupID: string; release: string; sizeBytes: number };
  const backup = await followOperation<Status>({ ...context, cli }, created, timeout);
  if (backup.status?.state !== 'Succeeded') throw operationError(backup);
  const { backupID, release, sizeBytes = 0 } = backup.status;
  context.cli.print(
    output === 'json'
      ? toJson({ name: created.metadata.name, backupID, release, sizeBytes })
      : `Backup ${backupID} is verified (release ${release}, ${formatBytes(sizeBytes)}).\n`,
  );
}

async function listBackups(context: CommandContext, all: readonly ResourceEntry[], { from, timeout, output }: Flags) {
  const { cli, client } = context;
  const { controlPlaneRef, storage } = selectSettings(context, all, from);
  const find = (kind: string, name: string) => all.find(({ cr }) => cr.kind === kind && cr.metadata.name === name)?.cr;
  const job = await client.create(Builtin.Job, await buildListJob(context, controlPlaneRef, storage, find, timeout));
  const results = readJobResults<Manifest>(context, job.metadata.name, cli.clock.monotonic() + timeout);
  await Promise.allSettled([results]);
  await client.delete(Builtin.Job, refOf(job), { propagationPolicy: 'Background' });
  const items = await results;
  if (output === 'json') return cli.print(toJson({ items }));
  if (items.length === 0) return cli.print(`The storage has no verified backup of ${controlPlaneRef}.\n`);
  const own = find('OpenStackControlPlane', controlPlaneRef)?.metadata.uid;
  const rows = items.map(({ id, createdAt, releases = {}, dumpBytes, writer }) => [
    id,
    `${createdAt.slice(0, 19)}Z`,
    listReleases(releases).join(', '),
    dumpBytes === undefined ? '-' : formatBytes(dumpBytes),
    writer === own ? 'this installation' : `another installation (${writer})`,
  ]);
  cli.print(formatTable([['ID', 'CREATED', 'RELEASE', 'SIZE', 'WRITTEN BY'], ...rows]));
}

/** The Job runs in the image of the Glance API, which has the S3 client. It mounts no encryption key. */
async function buildListJob(
  { client, namespace = '' }: CommandContext,
  controlPlane: string,
  storage: BackupStorage,
  find: (kind: string, name: string) => StoredResource | undefined,
  timeoutMs: number,
) {
  const name = `${controlPlane}-glance-api`;
  const glance = await client.get(Builtin.Deployment, { namespace, name }).catch((error: unknown) => {
    if (!isApiError(error, 'NotFound')) throw error;
    const message = `The command uses the image of Deployment/${name}, which does not exist yet. Wait until the control plane has deployed Glance.`;
    throw new CommandError(message, ExitCode.incomplete);
  });
  const { containers, imagePullSecrets } = glance.spec?.template.spec ?? {};
  const container = {
    ...baseContainer(find('MariaDB', `${controlPlane}-mariadb`), {}),
    ...archiveCommand('list', { controlPlane }, storage, {
      proxy: httpProxyOf(find('OpenStackControlPlane', controlPlane)),
    }),
    image: containers?.[0]?.image ?? '',
  };
  const labels = { [Label.name]: 'openstack-backup-list', [Label.component]: 'list' };
  const scope = {
    operator: openStackOperator,
    podDefaults: () => ({}),
    settings: { pullSecret: imagePullSecrets?.[0]?.name },
  };
  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { namespace, name: `openstack-backup-list-${randomBytes(3).toString('hex')}`, labels },
    spec: {
      backoffLimit: 0,
      ttlSecondsAfterFinished: 600,
      activeDeadlineSeconds: Math.ceil(timeoutMs / 1000),
      template: {
        metadata: jobPodMetadata(container.scheduling, { labels }),
        spec: restrictedPodSpec(scope, container, 'Never'),
      },
    },
  } as const;
}
