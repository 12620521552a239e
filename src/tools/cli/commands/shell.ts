import { Argument, Option } from 'commander';
import { sleep } from '../../../kube/clock.ts';
import { ignoreApiError } from '../../../kube/errors.ts';
import { Builtin, refOf, type KubeObject } from '../../../kube/object.ts';
import { listLogSources, type ContainerRef } from '../../../kube/pod-log.ts';
import { sanitizeForTerminal } from '../../../kube/sanitize.ts';
import { CommandError, parseDurationMs, type CommandContext, type CommandDefinition } from '../command.ts';
import { selectResourceOfKind } from '../resource-entries.ts';
import { loadResources } from '../resources.ts';
import { buildAdminJob, findStartBlocker, listJobPods, podStartGraceMs } from './verify/admin-job.ts';
import { pythonProgram } from '../../../machines/engine/asset.ts';

const waitScript = pythonProgram(import.meta.url, 'scripts/wait_for_signal.py');
interface Flags {
  readonly cloud?: string;
  /** In milliseconds. */
  readonly startTimeout: number;
}

/** The plugin keeps the Job's deadline this far ahead. If the plugin is killed, Kubernetes therefore deletes the Job. */
const leaseMs = 120_000;
const containerName = 'shell';

export const shellCommand: CommandDefinition<Flags> = {
  name: 'shell',
  summary: 'Run a shell or a command with the OpenStack client',
  description:
    'Start a temporary Pod in which the openstack client authenticates as the admin user, and run a shell or a command in it. The plugin passes on standard input and returns the exit code of the command. It deletes the Pod and its files afterwards. If the plugin is killed, Kubernetes deletes the Pod after two minutes.\n\n' +
    'Requires permission to list the custom resources, Pods and Events, to get Deployments, to create, patch and delete Jobs, and to get and create pods/exec.',
  arguments: [new Argument('[command...]', 'Command to run, after --. Defaults to bash.')],
  options: [
    new Option(
      '--cloud <resource>',
      'OpenStackControlPlane or Keystone resource, as KIND/NAME. Defaults to the only one in the namespace.',
    ),
    new Option('--start-timeout <duration>', 'Maximum time to wait for the Pod to start')
      .argParser(parseDurationMs)
      .default(300_000, '5m'),
  ],
  examples: {
    'Open a shell': 'shell -n openstack',
    'List the instances of all projects': 'shell -n openstack -- openstack server list --all-projects',
  },
  run: runShell,
};

async function runShell(context: CommandContext, { cloud, startTimeout }: Flags): Promise<number> {
  const { cli, client, args } = context;
  const { all } = await loadResources(context, 'file');
  if (cloud === undefined && all.filter(({ cr }) => cr.kind === 'Keystone').length > 1)
    throw new CommandError('The namespace has several clouds. Select one with --cloud KIND/NAME.');
  const keystone = selectResourceOfKind({ ...context, args: cloud === undefined ? [] : [cloud] }, all, 'Keystone');
  const { namespace, name, owner } = keystone.summary;
  const manifest = await buildAdminJob(client, keystone, {
    name: containerName,
    script: waitScript,
    env: {},
    timeoutMs: leaseMs,
    gracePeriodSeconds: 1,
    ttlSeconds: 0,
  });
  const command = args.length > 0 ? args : ['env', `PS1=${namespace}/${owner?.name ?? name} $ `, 'bash', '--norc'];
  const interrupted = cli.trapSignals();
  const finished = new AbortController();
  const signal = AbortSignal.any([interrupted, finished.signal]);
  const job = await client.create(Builtin.Job, manifest);
  extendDeadline(context, job, signal).catch((error: unknown) => finished.abort(error));
  try {
    const container = await waitForContainer(context, job, startTimeout, signal);
    // Only the home directory is writable.
    return await cli.exec(container, ['sh', '-c', 'cd && exec "$@"', 'sh', ...command], signal);
  } catch (error) {
    if (interrupted.aborted) return Number(interrupted.reason);
    finished.signal.throwIfAborted();
    throw error;
  } finally {
    finished.abort();
    await ignoreApiError(client.delete(Builtin.Job, refOf(job), { propagationPolicy: 'Background' }), 'NotFound').catch(
      ({ message }: Error) =>
        cli.printError(sanitizeForTerminal(`Warning: Kubernetes deletes the Pod in two minutes. Cannot ${message}\n`)),
    );
  }
}

/** The first update is immediate, so that a missing permission stops the plugin before the command starts. */
async function extendDeadline(
  { cli: { clock }, client }: CommandContext,
  job: KubeObject,
  signal: AbortSignal,
): Promise<void> {
  // Monotonic time would fall behind the Job's age while a laptop is suspended.
  const start = clock.now();
  while (!signal.aborted) {
    const spec = { activeDeadlineSeconds: Math.ceil((clock.now() - start + leaseMs) / 1000) };
    const update = client.mergePatch(Builtin.Job, refOf(job), { spec }, { signal });
    await ignoreApiError(update, 'Network', 'Timeout', 'ServerError', 'TooManyRequests', 'Unauthorized', 'NotFound');
    await sleep(clock, leaseMs / 6, signal);
  }
}

async function waitForContainer(
  { cli, client }: CommandContext,
  job: KubeObject,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<ContainerRef> {
  const start = cli.clock.monotonic();
  let blocker: string | undefined;
  while (cli.clock.monotonic() < start + timeoutMs) {
    const started = (await listJobPods(client, job)).flatMap((pod) => listLogSources(pod));
    const shell = started.find(({ container }) => container === containerName);
    signal.throwIfAborted();
    if (shell !== undefined) return shell;
    if (blocker === undefined && cli.clock.monotonic() > start + podStartGraceMs) {
      blocker = await findStartBlocker(client, job);
      if (blocker !== undefined) cli.printError(`The Pod cannot start yet: ${sanitizeForTerminal(blocker)}\n`);
    }
    await sleep(cli.clock, 300, signal);
  }
  throw new CommandError(`The Pod did not start in time. ${blocker ?? 'To wait longer, use --start-timeout.'}`);
}
