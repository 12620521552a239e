import { randomBytes } from 'node:crypto';
import { Argument, Option } from 'commander';
import { sleep } from '../../../../kube/clock.ts';
import { ignoreApiError } from '../../../../kube/errors.ts';
import { Builtin, refOf } from '../../../../kube/object.ts';
import { sanitizeForTerminal } from '../../../../kube/sanitize.ts';
import { parseJobInputs } from '../../../../machines/engine/checkpoint.ts';
import { managedResourceName } from '../../../../machines/engine/render-context.ts';
import { readStatusCheckpoint } from '../../../../machines/engine/status/stored-status.ts';
import {
  formatRequest,
  getOutage,
  parseRequest,
  recordsEntry,
  recoveryJobId,
  type EvacuationRequest,
} from '../../../../machines/openstack/nodes/recovery-records.ts';
import { describeReport } from '../../../../machines/openstack/nodes/recovery-report.ts';
import { nodeRoleLabel } from '../../../../machines/openstack/nodes/node-agent.ts';
import { Annotation } from '../../../../machines/openstack/operator.ts';
import { CommandError, ExitCode, timeoutOption, type CommandContext, type CommandDefinition } from '../../command.ts';
import type { ResourceEntry } from '../../resource-entries.ts';
import { annotateResource, loadResources } from '../../resources.ts';
import { findStartBlocker, podStartGraceMs, readJobLog } from '../verify/admin-job.ts';

interface Flags {
  readonly poweredOff?: boolean;
  readonly restartPaused?: boolean;
  readonly sharedOnly?: boolean;
  /** The maximum time to wait for the evacuation, in milliseconds. */
  readonly timeout: number;
}

const computeLabel = 'openstack.k8s.io/compute';

export const evacuateCommand: CommandDefinition<Flags> = {
  name: 'evacuate',
  summary: 'Rebuild the instances of a failed compute node on other nodes',
  description:
    'Confirm that a failed compute node is powered off, and follow the recovery of all its instances. An instance with ' +
    'local disks is rebuilt from its image, so the data on those disks is lost. It keeps its ID and its IP addresses. ' +
    'To move the instances of a working node, use kubectl drain instead.\n\n' +
    'Requires permission to get the Node, to list and patch the custom resources, to get Jobs and to read Pods and their logs.',
  arguments: [new Argument('<node>', 'Name of the failed compute node')],
  options: [
    new Option(
      '--powered-off',
      'Confirm that the node is powered off and that its local disks may be lost, instead of prompting',
    ),
    new Option(
      '--restart-paused',
      'Also evacuate paused and suspended instances, which then boot and lose the contents of their memory',
    ),
    new Option(
      '--shared-only',
      'Leave the instances that have local disks, and those whose owners have opted out of the recovery',
    ).conflicts('restartPaused'),
    timeoutOption,
  ],
  examples: { 'Evacuate the instances of node7': 'evacuate node7 -n openstack' },
  async run(context, { poweredOff = false, restartPaused = false, sharedOnly = false, timeout }) {
    const { cli, client, args } = context;
    const [name = ''] = args;
    // Continue if the Node has been deleted. Nova still has a record of the host, so its instances can be evacuated.
    const node = await ignoreApiError(client.get(Builtin.Node, { name }), 'NotFound');
    const cloud = node?.metadata.labels?.[computeLabel];
    const nova = findNovaOfNode(name, cloud, (await loadResources(context, 'text')).all, context.namespace);
    const outage = getOutage(node);
    if (outage === undefined)
      throw new CommandError(
        cloud === undefined
          ? `Node/${name} is Ready and is not a compute node. If it still has instances, restore its label ${computeLabel} and drain it, or power it off and run this command again.`
          : `Node/${name} is Ready. To move its instances without losing data, run: kubectl drain ${name} --ignore-daemonsets --delete-emptydir-data`,
      );
    if (nova.summary.paused)
      throw new CommandError(
        `Nova/${nova.summary.name} is paused, so the operator cannot evacuate. To resume it, run: kubectl openstack resume -n ${nova.summary.namespace} nova/${nova.summary.name}`,
      );
    const scope = sharedOnly ? 'shared' : restartPaused ? 'paused' : 'all';
    const request = { host: name, outage, scope, id: randomBytes(4).toString('hex') } as const;
    if (parseRequest(formatRequest(request)) === undefined) throw new CommandError(`'${name}' is not a node name.`);
    if (!sharedOnly)
      cli.print(
        `Warning: The instances of Node/${name} will be rebuilt from their images. All data on their local disks is lost, even if the node returns.\n`,
      );
    cli.print('If the node is only disconnected, an instance can run twice and corrupt its disks.\n');
    if (!poweredOff && !(await cli.prompt(`Have you confirmed that Node/${name} is powered off?`)))
      throw new CommandError(
        'The command made no changes, because you did not confirm that the node is powered off. To skip the prompt, use --powered-off.',
        ExitCode.incomplete,
      );
    cli.print(`Requesting the evacuation. The operator waits until Nova reports the compute service as down.\n`);
    return followRecovery(context, nova, request, timeout);
  },
};

/**
 * Finds the Nova resource that manages a compute node.
 *
 * `cloud` is the value of the node's compute label, `<namespace>.<Nova name>`. If it is undefined, the namespace must
 * contain exactly one Nova. Throws `CommandError` if no Nova or several match.
 */
function findNovaOfNode(
  name: string,
  cloud: string | undefined,
  all: readonly ResourceEntry[],
  namespace = '',
): ResourceEntry {
  const [nova, ...others] = all.filter(
    ({ summary }) =>
      summary.kind === 'Nova' &&
      (cloud === undefined || nodeRoleLabel('compute', namespace, summary.name)[computeLabel] === cloud),
  );
  if (nova === undefined)
    throw new CommandError(
      `Node/${name} is not a compute node of a Nova in namespace ${namespace}. To see its cloud, run: kubectl get node ${name} -L ${computeLabel}`,
    );
  if (others.length > 0)
    throw new CommandError(
      `Namespace ${namespace} has several Nova resources, and Node/${name} has no label ${computeLabel} that selects one. Restore the label, or use 'openstack server evacuate'.`,
    );
  return nova;
}

/** Sends the request, prints the log of the Jobs that work on it, and returns the exit code of the command. */
async function followRecovery(
  context: CommandContext,
  nova: ResourceEntry,
  request: EvacuationRequest,
  timeoutMs: number,
): Promise<number> {
  const { cli, client } = context;
  const [start, value] = [cli.clock.monotonic(), formatRequest(request)];
  const printProgress = createJobPrinter(context, nova, request);
  let isAccepted = false;
  for (; cli.clock.monotonic() < start + timeoutMs; await sleep(cli.clock, 2000)) {
    const cr = await client.get(nova.kind.type, refOf(nova.cr));
    const checkpoint = readStatusCheckpoint(cr);
    const record = recordsEntry.read(checkpoint)?.find(({ host }) => host === request.host);
    const [current, handled] = [
      cr.metadata.annotations?.[Annotation.evacuate],
      checkpoint?.handledRequests['evacuate'],
    ];
    const hasFailed = await printProgress();
    const isRecorded = record?.request === request.id;
    if (isRecorded && record.report !== undefined) {
      if (record.report.causes.length === 0) return ExitCode.success;
      cli.printError(`${describeReport(request.host, record.report)}.\n`);
      return ExitCode.failing;
    }
    if (hasFailed) throw new CommandError('The Job has failed. The operator retries it.', ExitCode.failing);
    isAccepted ||= isRecorded || handled === value;
    const node = await ignoreApiError(client.get(Builtin.Node, { name: request.host }), 'NotFound');
    if (getOutage(node) !== request.outage)
      throw new CommandError(
        `The state of Node/${request.host} has changed, so the evacuation stops.`,
        ExitCode.incomplete,
      );
    if (isAccepted && !isRecorded)
      throw new CommandError(
        'The operator has dropped the request, because another one has replaced it, or too many nodes are out of service.',
        ExitCode.incomplete,
      );
    // The annotation holds one request, so wait for that of another node.
    if (!isAccepted && (current === handled || parseRequest(current) === undefined))
      await annotateResource(context, nova, { [Annotation.evacuate]: value });
  }
  throw new CommandError(
    isAccepted
      ? 'Timed out. The operator continues the evacuation.'
      : `Timed out, because the operator has not started the evacuation. Check that it is running. To withdraw the request, remove the annotation ${Annotation.evacuate} from Nova/${nova.summary.name}.`,
    ExitCode.incomplete,
  );
}

/** Returns a function that prints the new log lines of the Job for a request, and returns true if that Job has failed. */
function createJobPrinter(context: CommandContext, { summary }: ResourceEntry, { id }: EvacuationRequest) {
  const { cli, client } = context;
  const ref = { namespace: summary.namespace, name: managedResourceName(summary, recoveryJobId) };
  const printedLines = new Map<string | undefined, number>();
  const reportBlockerAt = cli.clock.monotonic() + podStartGraceMs;
  let startBlocker: string | undefined;
  return async (): Promise<boolean> => {
    const job = await ignoreApiError(client.get(Builtin.Job, ref), 'NotFound');
    const inputs = parseJobInputs(job?.metadata.annotations?.[Annotation.key]);
    if (job === undefined || inputs?.['requests']?.split(',').includes(id) !== true) return false;
    const { uid, deletionTimestamp } = job.metadata;
    const lines = (await ignoreApiError(readJobLog(context, job), 'NotFound')) ?? [];
    for (const line of lines.slice(printedLines.get(uid))) cli.print(`${sanitizeForTerminal(line)}\n`);
    printedLines.set(uid, Math.max(lines.length, printedLines.get(uid) ?? 0));
    if (deletionTimestamp !== undefined) return false;
    if (startBlocker === undefined && lines.length === 0 && cli.clock.monotonic() > reportBlockerAt) {
      startBlocker = await findStartBlocker(client, job);
      if (startBlocker !== undefined)
        cli.printError(`The Job cannot start yet: ${sanitizeForTerminal(startBlocker)}\n`);
    }
    return (job.status?.failed ?? 0) > 0;
  };
}
