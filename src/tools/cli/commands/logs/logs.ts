import { setMaxListeners } from 'node:events';
import { Argument, InvalidArgumentError, Option } from 'commander';
import { isControlledBy } from '../../../diagnosis/owned.ts';
import { sleep } from '../../../../kube/clock.ts';
import { ignoreApiError } from '../../../../kube/errors.ts';
import { Builtin, omitUndefined, type Pod } from '../../../../kube/object.ts';
import { listLogSources, type LogSource } from '../../../../kube/pod-log.ts';
import { Label } from '../../../../machines/engine/annotations.ts';
import { ownerReconcileKey, reconcileKey } from '../../../../runtime/controller/keys.ts';
import { UsageError } from '../../../../runtime/usage-error.ts';
import { CommandError, ExitCode, parseDurationMs, type CommandContext, type CommandDefinition } from '../../command.ts';
import type { CliEnvironment } from '../../environment.ts';
import type { ResourceEntry } from '../../resource-entries.ts';
import { loadResources, selectResources } from '../../resources.ts';
import { MergedLog } from './merged-log.ts';

interface Flags {
  readonly follow?: true;
  readonly previous?: true;
  readonly requestId?: string;
  readonly component?: string;
  readonly node?: string;
  /** In milliseconds. */
  readonly since?: number;
  readonly tail?: number;
}

const defaultTailLines = 50;
const podRefreshMs = 2000;

export const logsCommand: CommandDefinition<Flags> = {
  name: 'logs',
  summary: 'Print the merged logs of a service or a request',
  description:
    'Print the logs of all containers of a service in the order of their time. Each line starts with its Pod and container. The logs are not redacted.\n\n' +
    'Requires permission to list the custom resources and Pods, and to get pods/log.',
  arguments: [
    new Argument(
      '[resource...]',
      'Service, such as nova, or any custom resource as KIND/NAME. A control plane includes its services. Defaults to all services in the namespace.',
    ),
  ],
  options: [
    new Option('-f, --follow', 'Keep printing new lines, including those of new and restarted containers'),
    new Option('-p, --previous', 'Print the previous run of each container that has restarted').conflicts('follow'),
    new Option(
      '--request-id <id>',
      'Print only this OpenStack request and the requests that share its global request ID',
    ).argParser(parseRequestID),
    new Option('--component <name>', 'Read only the Pods of this component, such as api or scheduler'),
    new Option('--node <name>', 'Read only the Pods on this node'),
    new Option('--since <duration>', 'Read only the lines of this period, such as 30m').argParser(parseDurationMs),
    new Option(
      '--tail <lines>',
      `Number of lines to read from each container. Defaults to ${defaultTailLines}, or to all lines with --since or --request-id.`,
    ).argParser(parseLineCount),
  ],
  examples: {
    'Follow the logs of Nova': 'logs -n openstack nova --follow',
    'Find out why Keystone crashed': 'logs -n openstack keystone --previous',
    'Trace a request through all services': 'logs -n openstack --request-id req-3dccb8c4-08fe-4706-a91d-e843b8fe9ed2',
  },
  run: printLogs,
};

async function printLogs(context: CommandContext, flags: Flags): Promise<number> {
  const { cli } = context;
  const { since, requestId, previous } = flags;
  const { all } = await loadResources(context, 'file');
  const selected = selectResources(context, all);
  const owners = all.filter((entry) => selected.some((each) => each === entry || isControlledBy(entry.cr, each.cr)));
  const toSources = (pods: readonly Pod[]): LogSource[] =>
    pods.filter((pod) => matchesFlags(pod, flags)).flatMap((pod) => listLogSources(pod, previous && 'previous'));
  const pods = await listPods(context, owners);
  requireMatchingPod(pods, flags);
  const range = omitUndefined({
    sinceTime: since === undefined ? undefined : new Date(cli.clock.now() - since).toISOString(),
    tailLines: flags.tail ?? ((since ?? requestId) === undefined ? defaultTailLines : undefined),
  });
  const log = new MergedLog(cli, range, requestId);
  const sources = toSources(pods);
  const count = await log.printExisting(sources);
  if (flags.follow) return followLogs(cli, log, async () => toSources(await listPods(context, owners)));
  if (sources.length === 0)
    throw new CommandError(
      previous
        ? 'No selected container has restarted. To read the current logs, omit --previous.'
        : `No selected container has started. To find the cause, run: kubectl openstack why -n ${context.namespace}`,
      ExitCode.incomplete,
    );
  if (count === 0 && requestId !== undefined)
    throw new CommandError(
      `No log contains ${requestId}. Kubernetes does not serve rotated logs or the logs of deleted Pods. If a container has restarted, try --previous.`,
      ExitCode.incomplete,
    );
  return log.isComplete ? ExitCode.success : ExitCode.incomplete;
}

async function followLogs(cli: CliEnvironment, log: MergedLog, list: () => Promise<LogSource[]>): Promise<number> {
  const failed = new AbortController();
  const fail = (error: unknown): void => failed.abort(error);
  const signal = AbortSignal.any([cli.trapSignals(), failed.signal]);
  setMaxListeners(0, signal);
  while (!signal.aborted) {
    const sources = await ignoreApiError(list(), 'Network', 'Timeout', 'ServerError').catch(fail);
    for (const source of sources ?? []) log.follow(source, signal).catch(fail);
    await sleep(cli.clock, podRefreshMs, signal);
  }
  failed.signal.throwIfAborted();
  return ExitCode.success;
}

async function listPods(
  { cli, client, namespace = '' }: CommandContext,
  owners: readonly ResourceEntry[],
): Promise<Pod[]> {
  const keys = new Set(owners.map(({ cr }) => reconcileKey(cr.kind, cr)));
  const labelSelector = `${Label.name} in (${[...new Set(owners.map(({ cr }) => cr.kind.toLowerCase()))].join()})`;
  const { items } = await client.list(Builtin.Pod, { namespace, labelSelector });
  return items.filter((pod) => keys.has(ownerReconcileKey(cli.kinds, pod) ?? ''));
}

function matchesFlags({ metadata, spec }: Pod, { component, node }: Flags): boolean {
  return (
    (component === undefined || metadata.labels?.[Label.component] === component) &&
    (node === undefined || spec?.nodeName === node)
  );
}

function requireMatchingPod(pods: readonly Pod[], flags: Flags): void {
  if (pods.length === 0 || pods.some((pod) => matchesFlags(pod, flags))) return;
  const list = (get: (pod: Pod) => string | undefined): string =>
    [...new Set(pods.flatMap((pod) => get(pod) ?? []))].sort().join(', ');
  throw new UsageError(
    `No Pod matches --component and --node. The components are: ${list(({ metadata }) => metadata.labels?.[Label.component])}. The nodes are: ${list(({ spec }) => spec?.nodeName)}.`,
  );
}

function parseRequestID(text: string): string {
  if (/^req-[\da-f-]{36}$/.test(text)) return text;
  throw new InvalidArgumentError(
    "Specify 'req-' and a UUID. To list the requests of an instance, run 'openstack server event list INSTANCE'.",
  );
}

function parseLineCount(text: string): number {
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Specify a positive number.');
}
