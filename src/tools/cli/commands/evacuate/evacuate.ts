import { Argument, Option } from 'commander';
import { sleep } from '../../../../kube/clock.ts';
import { ignoreApiError } from '../../../../kube/errors.ts';
import { Builtin, refOf, type KubeObject } from '../../../../kube/object.ts';
import { sanitizeForTerminal } from '../../../../kube/sanitize.ts';
import type { StoredResource } from '../../../../machines/engine/status/stored-status.ts';
import { nodeRoleLabel } from '../../../../machines/openstack/nodes/node-agent.ts';
import { CommandError, ExitCode, timeoutOption, type CommandContext, type CommandDefinition } from '../../command.ts';
import type { ResourceEntry } from '../../resource-entries.ts';
import { loadResources } from '../../resources.ts';
import { buildAdminJob, findStartBlocker, isJobRunning, podStartGraceMs, readJobLog } from '../verify/admin-job.ts';
import { pythonProgram } from '../../../../machines/engine/asset.ts';

interface Flags {
  readonly poweredOff?: boolean;
  readonly restartPaused?: boolean;
  /** The maximum time to wait for the evacuation, in milliseconds. */
  readonly timeout: number;
}

const computeLabel = 'openstack.k8s.io/compute';
/** The program that evacuates the instances of the host in `$HOST`. */
export const evacuateScript = pythonProgram(import.meta.url, 'scripts/evacuate.py');

export const evacuateCommand: CommandDefinition<Flags> = {
  name: 'evacuate',
  summary: 'Rebuild the instances of a failed compute node on other nodes',
  description:
    'Run a Job that evacuates all instances of a failed compute node. Each instance is rebuilt from its image, so the ' +
    'data on its local disks is lost. It keeps its ID and its IP addresses. The node must be powered off. To move the ' +
    'instances of a working node, use kubectl drain instead.\n\n' +
    'Requires permission to get the Node, to list the custom resources, to get Deployments, to create and get Jobs and to read Pods and their logs.',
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
    timeoutOption,
  ],
  examples: { 'Evacuate the instances of node7': 'evacuate node7 -n openstack' },
  async run(context, { poweredOff = false, restartPaused = false, timeout }) {
    const { cli, client, args } = context;
    const [name = ''] = args;
    // Continue if the Node has been deleted. Nova still has a record of the host, so its instances can be evacuated.
    const node = await ignoreApiError(client.get(Builtin.Node, { name }), 'NotFound');
    const cloud = node?.metadata.labels?.[computeLabel];
    const keystone = findKeystoneOfNode(name, cloud, (await loadResources(context, 'text')).all, context.namespace);
    if (node?.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') === true)
      throw new CommandError(
        cloud === undefined
          ? `Node/${name} is Ready and is not a compute node. If it still has instances, restore its label ${computeLabel} and drain it, or power it off and run this command again.`
          : `Node/${name} is Ready. To move its instances without losing data, run: kubectl drain ${name} --ignore-daemonsets --delete-emptydir-data`,
      );
    cli.print(
      `Warning: The instances of Node/${name} will be rebuilt from their images. All data on their local disks is lost, even if the node returns.\n` +
        'If the node is only disconnected, each instance will run twice with the same IP address.\n',
    );
    if (!poweredOff && !(await cli.prompt(`Have you confirmed that Node/${name} is powered off?`)))
      throw new CommandError(
        'The command made no changes, because you did not confirm that the node is powered off. To skip the prompt, use --powered-off.',
        ExitCode.incomplete,
      );
    const job = await buildAdminJob(client, keystone, {
      name: 'evacuate',
      script: evacuateScript,
      env: { HOST: name, RESTART_PAUSED: String(restartPaused), PYTHONUNBUFFERED: '1' },
      timeoutMs: timeout,
    });
    await client.create(Builtin.Job, job);
    cli.print(`Running Job/${job.metadata.name}. It waits until Nova reports the compute service as down.\n`);
    return followJob(context, job, timeout);
  },
};

/**
 * Finds the Nova resource that manages a compute node, and returns the Keystone resource that this Nova uses.
 *
 * `cloud` is the value of the node's compute label, `<namespace>.<Nova name>`. If it is undefined, the namespace must
 * contain exactly one Nova. Throws `CommandError` if no Nova or several match, or if the Keystone does not exist.
 */
function findKeystoneOfNode(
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
  const { spec }: StoredResource<{ keystoneRef: string }> = nova.cr;
  const keystone = all.find(({ summary }) => summary.kind === 'Keystone' && summary.name === spec?.keystoneRef);
  if (keystone === undefined)
    throw new CommandError(`Keystone/${spec?.keystoneRef}, which Nova/${nova.summary.name} uses, does not exist.`);
  return keystone;
}

/** Prints the Job's log until the Job finishes, and returns the exit code of the command. */
async function followJob(context: CommandContext, job: KubeObject, timeoutMs: number): Promise<number> {
  const { cli, client } = context;
  const { name } = job.metadata;
  const start = cli.clock.monotonic();
  let printedLines = 0;
  let startBlocker: string | undefined;
  while (cli.clock.monotonic() < start + timeoutMs) {
    const live = await client.get(Builtin.Job, refOf(job));
    const lines = (await readJobLog(context, live)) ?? [];
    for (const line of lines.slice(printedLines)) {
      cli.print(`${sanitizeForTerminal(line)}\n`);
      printedLines++;
    }
    if (!isJobRunning(live)) return (live.status?.succeeded ?? 0) > 0 ? ExitCode.success : ExitCode.failing;
    if (startBlocker === undefined && cli.clock.monotonic() > start + podStartGraceMs) {
      startBlocker = await findStartBlocker(client, live);
      if (startBlocker !== undefined)
        cli.printError(`The Job cannot start yet: ${sanitizeForTerminal(startBlocker)}\n`);
    }
    await sleep(cli.clock, 2000);
  }
  throw new CommandError(
    `Job/${name} timed out. Evacuations that have started continue in Nova. Run the command again to evacuate the remaining instances.`,
    ExitCode.incomplete,
  );
}
