import { Argument, Option } from 'commander';
import { extractCertificates } from '../../../../kube/pem.ts';
import type { StoredResource } from '../../../../machines/engine/status/stored-status.ts';
import { Builtin, type KubeObject } from '../../../../kube/object.ts';
import { sanitizeForTerminal } from '../../../../kube/sanitize.ts';
import { sleep } from '../../../../kube/clock.ts';
import type { ObjectStoreSpec } from '../../../../machines/openstack/service/object-store-spec.ts';
import { keystoneAdminPasswordRef, type KeystoneSpec } from '../../../../machines/openstack/clients/identity.ts';
import { isOpenStackService } from '../../../../machines/openstack/service/service-descriptor.ts';
import { selectResourceOfKind, type ResourceEntry } from '../../resource-entries.ts';
import {
  CommandError,
  ExitCode,
  outputOption,
  timeoutOption,
  toJson,
  type CommandContext,
  type CommandDefinition,
} from '../../command.ts';
import { toLine } from '../../format.ts';
import { loadResources } from '../../resources.ts';
import { buildAdminJob, findStartBlocker, isJobRunning, podStartGraceMs, readJobLog } from './admin-job.ts';
import { adviseOnStep, isHop, type Subject } from './advice.ts';
import { readSite } from './site.ts';
import { pythonProgram } from '../../../../machines/engine/asset.ts';

interface Flags {
  readonly output: 'text' | 'json';
  /** The maximum time to wait for the smoke test, in milliseconds. */
  readonly timeout: number;
  readonly ssh?: true;
  readonly image?: string;
  readonly network?: string;
}

export const verifyCommand: CommandDefinition<Flags> = {
  name: 'verify',
  summary: 'Run an end-to-end smoke test of the cloud',
  description:
    'Run a Job that creates a temporary project and a user with the role member. As that user, the Job uploads an image, creates a network and boots an instance. If ' +
    'an external network exists, it also checks that a router gets a gateway. It then uses each optional service of the cloud. For example, it attaches a volume to the instance, stores an object and signs in to the dashboard. Finally, the Job deletes everything that it created, even if you interrupt this command. If the Job is killed or a service is down, the next run completes the cleanup.\n\n' +
    'With --ssh, the Job instead boots a public image with a floating IP, and runs a command in it over SSH. It stops at the first hop that fails, and prints what to check next. The image must run shell scripts from user data, as CirrOS and images with cloud-init do. Pods must be able to reach the external network.\n\n' +
    'Requires permission to list the custom resources, to get Deployments, to create and list Jobs and to read Pods and their logs. With permission to list Nodes, the command also reports missing node labels.',
  arguments: [
    new Argument(
      '[resource...]',
      'Cloud to connect to. Specify its OpenStackControlPlane or Keystone resource as KIND/NAME. You can omit this argument if the namespace contains exactly one Keystone resource.',
    ),
  ],
  options: [
    new Option(
      '--ssh',
      'Test the path to an instance: scheduling, port binding, DHCP, metadata, gateway and external network',
    ),
    new Option('--image <name>', 'Public image for --ssh. Defaults to the smallest one.'),
    new Option('--network <name>', 'External network for --ssh. Defaults to the first one.'),
    outputOption('text', 'json'),
    timeoutOption,
  ],
  examples: {
    'Test the cloud after an upgrade': 'verify -n openstack',
    'Find out why instances are not reachable': 'verify -n openstack --ssh',
  },
  async run(context, flags) {
    if (!flags.ssh && (flags.image ?? flags.network) !== undefined)
      throw new CommandError('--image and --network require --ssh.');
    const exitCode = await verify(context, flags);
    if (exitCode !== ExitCode.success && flags.output === 'text')
      context.cli.print(await context.capture('why', '-n', context.namespace ?? ''));
    return exitCode;
  },
};

const appName = 'openstack-verify';

export const smokeTestScript = pythonProgram(import.meta.url, 'scripts/smoke_test.py');

/** The result of one smoke test step. The script prints each result as one line of JSON. */
interface StepResult {
  readonly step: string;
  readonly ok: boolean;
  readonly seconds: number;
  readonly message: string;
  /** Set if an error, such as a failed API request, prevented the test of a hop. */
  readonly inconclusive?: true;
  readonly subject?: Subject;
}

/**
 * Maps each standard step of the smoke test to the catalog type of the OpenStack service under test. If the step fails, that service's
 * log explains why.
 */
const catalogTypeByStep: Readonly<Record<string, string>> = {
  token: 'identity',
  image: 'image',
  network: 'network',
  gateway: 'network',
  server: 'compute',
};

async function verify(context: CommandContext, flags: Flags): Promise<number> {
  const { output: format, timeout: timeoutMs } = flags;
  const { cli, client } = context;
  const { all } = await loadResources(context, format);
  const keystone = selectResourceOfKind(context, all, 'Keystone');
  const { namespace, name: keystoneName } = keystone.summary;
  if (flags.ssh) requireVirtualMachines(all, keystoneName);
  const { items } = await client.list(Builtin.Job, { namespace, labelSelector: `app.kubernetes.io/name=${appName}` });
  const runningJobStartTimes = items
    // A Job counts as failed while its terminating Pod is still cleaning up.
    .filter((other) => isJobRunning(other) || (other.status?.terminating ?? 0) > 0)
    .map(({ metadata }) => Date.parse(metadata.creationTimestamp ?? ''));
  const job = await buildVerifyJob(context, keystone, all, flags, Math.min(cli.clock.now(), ...runningJobStartTimes));
  const { name } = job.metadata;
  if (format === 'text')
    cli.print(
      `Running Job/${name} in namespace ${namespace} against Keystone/${keystoneName}. The Job tests the cloud as a member of a temporary project, and then deletes the project and its resources.\n`,
    );
  await client.create(Builtin.Job, job);
  const steps: StepResult[] = [];
  let log: readonly string[] = [];
  let hasJobSucceeded = false;
  let startBlocker: string | undefined;
  const start = cli.clock.monotonic();
  for (const deadline = start + timeoutMs; ;) {
    const live = await client.get(Builtin.Job, { namespace, name });
    log = (await readJobLog(context, live)) ?? log;
    for (const step of parseStepResults(log).slice(steps.length)) {
      steps.push(step);
      if (format === 'text') cli.print(formatStepResult(step));
    }
    hasJobSucceeded = (live.status?.succeeded ?? 0) > 0;
    if (!isJobRunning(live)) break;
    if (steps.length === 0 && cli.clock.monotonic() > start + podStartGraceMs)
      startBlocker ??= await reportStartBlocker(context, live);
    if (cli.clock.monotonic() > deadline) {
      cli.printError(
        `Error: Job/${name} timed out. To inspect it, run: kubectl describe -n ${namespace} job/${name}\n`,
      );
      return ExitCode.incomplete;
    }
    await sleep(cli.clock, 1000);
  }
  if (format === 'json') cli.print(toJson({ items: steps }));
  const failedStep = steps.find(({ ok }) => !ok);
  if (failedStep !== undefined) cli.printError(await describeFailedStep(context, failedStep, keystone, all));
  else if (hasJobSucceeded && steps.length > 0) return ExitCode.success;
  else cli.printError(describeEarlyExit(job, log));
  return ExitCode.incomplete;
}

/**
 * Returns a hint for a failed smoke test step: the advice for a hop, or the command that prints the OpenStack service's
 * log. Returns '' if the step has no service.
 */
async function describeFailedStep(
  { client }: CommandContext,
  { step, inconclusive, subject }: StepResult,
  { cr: keystone, summary: { namespace } }: ResourceEntry,
  all: readonly ResourceEntry[],
): Promise<string> {
  if (inconclusive && isHop(step))
    return `The error above prevented the test of the step ${step}, so that hop may work. Fix the error, and run the command again.\n`;
  if (subject !== undefined) {
    const site = await readSite(client, all, keystone);
    if (site !== undefined) return sanitizeForTerminal(adviseOnStep(site, step, subject));
  }
  const service = listServices(all).find(({ checks, catalogType }) =>
    step in catalogTypeByStep ? catalogType === catalogTypeByStep[step] : checks?.smokeTest?.step === step,
  );
  return service === undefined
    ? ''
    : `To read the log of the OpenStack service that failed the smoke test, run: kubectl openstack logs -n ${namespace} ${service.name}\n`;
}

function describeEarlyExit({ metadata: { namespace, name } }: KubeObject, log: readonly string[]): string {
  const lastLine = sanitizeForTerminal(log.findLast(Boolean) ?? '') || '<none>';
  return `Error: The smoke test Job exited before it reported all results. Last log line: ${lastLine}\nTo read the full log, run: kubectl logs -n ${namespace} job/${name}\n`;
}

function listServices(entries: readonly ResourceEntry[]) {
  return entries.flatMap(({ kind }) => (isOpenStackService(kind) ? [kind.service] : []));
}

/** Returns the steps that the services add. A service without a catalog entry is tested at its own URL. */
function listServiceSteps(entries: readonly ResourceEntry[], keystone: string) {
  const steps = [...new Set(listServices(entries))].flatMap(({ name: service, catalogType: type, checks }) => {
    const resources: StoredResource<{ keystoneRef?: string }, { apiEndpoint?: string }>[] = entries
      .filter(({ kind }) => isOpenStackService(kind) && kind.service.name === service)
      .map(({ cr }) => cr);
    const url = resources.find(({ spec }) => spec?.keystoneRef === keystone)?.status?.apiEndpoint;
    if (checks?.smokeTest === undefined || (type ?? url) === undefined) return [];
    const { step: name, order, script: module } = checks.smokeTest;
    return [{ name, order, module, ...(type === undefined ? { url } : { type }) }];
  });
  return steps.toSorted((a, b) => a.order - b.order);
}

/** @throws CommandError if the Nova of this Keystone uses the fake driver. */
function requireVirtualMachines(entries: readonly ResourceEntry[], keystone: string): void {
  const novas: StoredResource<{ keystoneRef?: string; virtType?: string }>[] = entries
    .map(({ cr }) => cr)
    .filter(({ kind }) => kind === 'Nova');
  if (novas.some(({ spec }) => spec?.keystoneRef === keystone && spec.virtType === 'fake'))
    throw new CommandError(
      "--ssh requires a compute node, but Nova's fake driver starts no virtual machines. Set virtType to kvm or qemu, or omit --ssh.",
    );
}

/** Prints and returns the reason why the Job cannot start, if there is one. */
async function reportStartBlocker({ cli, client }: CommandContext, job: KubeObject): Promise<string | undefined> {
  const blocker = await findStartBlocker(client, job);
  if (blocker !== undefined) cli.printError(`The smoke test Job cannot start yet: ${sanitizeForTerminal(blocker)}\n`);
  return blocker;
}

function formatStepResult({ step, ok, seconds, message }: StepResult): string {
  return `${step.padEnd(8)} ${ok ? 'ok    ' : 'FAILED'} ${seconds.toFixed(1).padStart(6)} s  ${toLine(message)}\n`;
}

function parseStepResults(log: readonly string[]): StepResult[] {
  return log.flatMap((line) => (line.startsWith('{"step"') ? [JSON.parse(line) as StepResult] : []));
}

function buildVerifyJob(
  { client }: CommandContext,
  keystone: ResourceEntry,
  all: readonly ResourceEntry[],
  { timeout: timeoutMs, ssh, image, network }: Flags,
  cleanupCutoffMs: number,
): Promise<KubeObject> {
  const { spec = {} }: StoredResource<KeystoneSpec & { objectStore: ObjectStoreSpec }> = keystone.cr;
  const scriptInput = {
    // The cleanup cutoff, in Unix seconds. The script deletes leftover resources from smoke tests that started before
    // this time.
    cleanupBefore: cleanupCutoffMs / 1000,
    password: `Secret/${keystoneAdminPasswordRef(keystone.summary.name, spec).secret}`,
    services: listServices(all).flatMap(({ catalogType }) => catalogType ?? []),
    objectStore: spec.objectStore && {
      ca: spec.objectStore.caBundle && extractCertificates(spec.objectStore.caBundle),
    },
    steps: listServiceSteps(all, keystone.summary.name),
    ssh: ssh && { image, network },
  };
  return buildAdminJob(client, keystone, {
    name: 'verify',
    script: smokeTestScript,
    env: { VERIFY_INPUT: JSON.stringify(scriptInput) },
    timeoutMs,
    gracePeriodSeconds: 150,
  });
}
