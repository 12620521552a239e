import { spawnSync } from 'node:child_process';
import { delimiter, resolve } from 'node:path';
import { requireConfirmation } from '../cli/command.ts';
import { readManifests } from '../manifests/files.ts';
import { prompt } from '../cli/desktop.ts';
import { defaultOperatorNamespace } from '../cli/openstack-installation.ts';
import { checkOperatorHealth } from '../cli/operator-health.ts';
import { openStackOperator } from '../../machines/openstack/operator.ts';
import { requireCompatibleState } from '../cli/resources.ts';
import { parseOperatorFlags, reportFatalError } from '../../entry/flags.ts';
import type { KubeClient } from '../../kube/client.ts';
import { sleep } from '../../kube/clock.ts';
import { ignoreApiError } from '../../kube/errors.ts';
import { Builtin } from '../../kube/object.ts';
import { kinds } from '../../machines/index.ts';
import { distribution, projectFile } from '../../entry/distribution.ts';
import { systemClock as clock } from '../../runtime/system.ts';
import { UsageError } from '../../runtime/usage-error.ts';
import {
  formatObjects,
  isOwned,
  nameOf,
  readInstallation,
  readMetadata,
  requireNoOperator,
  waitUntil,
  type CommonFlags,
  type InstallationObject,
} from './installation.ts';
import { findFreePort, operatorLog, runOperatorProcess, runPlugin } from './processes.ts';
import { exportPluginPath, quote } from './shell.ts';
import { listCustomResources } from '../cli/resource-entries.ts';
import { listRootCauses } from '../diagnosis/problems.ts';

export interface DeployFlags extends CommonFlags {
  readonly namespace?: string;
  readonly operatorFlags?: string;
  readonly once?: true;
}

interface Session extends DeployFlags {
  readonly client: KubeClient;
  readonly namespace: string;
  readonly operatorArgs: readonly string[];
  /** The loopback port of the operator's web UI. */
  readonly webPort: number;
  /** Aborts when the user interrupts the command, or when the operator cannot run. */
  readonly signal: AbortSignal;
}

const samplePath = projectFile('samples/controlplane-minimal.yaml');
const {
  commands: { quickstart, removeQuickstart },
  flagSeparator,
} = distribution;

/** Deploys and verifies the sample, or continues an earlier run. Resolves to 0 only if the cloud was verified. */
export async function deployCloud(client: KubeClient, flags: DeployFlags): Promise<number> {
  const { namespace, objects } = await checkInstallation(client, flags);
  const webPort = await findFreePort();
  const operatorArgs = buildOperatorArgs(flags, namespace, webPort);
  console.log(`This command ${objects.some(isOwned) ? 'continues with' : 'creates'}:\n${formatObjects(objects)}`);
  console.log(`It runs the operator on this computer with your credentials, and deploys ${samplePath}.`);
  await requireConfirmation({ prompt }, flags.yes, `Deploy OpenStack in the context ${flags.context}?`);

  const stop = new AbortController();
  const interruption = new Error('The command was interrupted.');
  // Ctrl+C arrives twice, from the terminal and from npm, so the handlers must stay installed.
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => stop.abort(interruption));
  const session = { ...flags, client, namespace, operatorArgs, webPort, signal: stop.signal };
  let operator: Promise<void> | undefined;
  let exitCode = 1;
  try {
    await install(session, objects);
    printStep(`Starting the operator. Its log is ${operatorLog}`);
    const started = waitUntil('the operator starts', session, async () => {
      return (
        (await checkOperatorHealth(openStackOperator, client, clock, defaultOperatorNamespace)).state === 'running'
      );
    });
    operator = superviseOperator(session).catch((error: unknown) => stop.abort(error));
    await started;
    if (await verifyCloud(session)) exitCode = 0;
    printUsage(session);
    if (!flags.once) await operator;
    stop.signal.throwIfAborted();
  } catch (error) {
    if (error !== interruption) exitCode = reportFatalError(error);
  }
  stop.abort();
  await operator;
  const context = `--context ${quote(flags.context)}`;
  const operatorFlags = flags.operatorFlags ? ` --operator-flags=${quote(flags.operatorFlags)}` : '';
  console.log(`
The operator is not running. The objects in the cluster remain.
  To continue:     ${quickstart}${flagSeparator} ${context}${operatorFlags}
  To delete them:  ${removeQuickstart}${flagSeparator} ${context}`);
  return exitCode;
}

/** Returns the installation, or throws if the quickstart must not change this cluster. */
async function checkInstallation(client: KubeClient, flags: DeployFlags) {
  if (spawnSync('kubectl', ['version', '--client']).error !== undefined)
    throw new Error('kubectl is not in PATH. To install it, see https://kubernetes.io/docs/tasks/tools/.');
  await requireNoOperator(client, projectFile('docs/tutorials/first-control-plane.md'));
  const { namespace, objects } = await readInstallation(client, flags.namespace);
  const foreign = objects.filter((object) => object.live !== undefined && !isOwned(object));
  if (foreign.length > 0) {
    const remedy = foreign.every(({ live }) => live?.name === namespace)
      ? `Select another namespace with '${quickstart}${flagSeparator} --namespace NAME'.`
      : `Use another cluster, or follow ${projectFile('docs/installation/uninstall.md')}.`;
    throw new Error(`These objects exist, and the quickstart did not create them:\n${formatObjects(foreign)}${remedy}`);
  }
  if (objects.some(({ live }) => live?.deletionTimestamp !== undefined))
    throw new Error(`An earlier quickstart is partly deleted. Run '${removeQuickstart}' first.`);
  if (namespace !== (flags.namespace ?? namespace))
    throw new Error(
      `The quickstart already uses the namespace ${namespace}. Omit --namespace, or run '${removeQuickstart}' first.`,
    );
  await requireCompatibleResources(client);
  return { namespace, objects };
}

/** Throws if a custom resource belongs to another operator version, because the new CRDs would hide its fields. */
async function requireCompatibleResources(client: KubeClient): Promise<void> {
  for (const kind of kinds) {
    const list = await ignoreApiError(client.list(kind.type, {}), 'NotFound');
    for (const cr of list?.items ?? []) requireCompatibleState({ kind, cr });
  }
}

/** Throws if `--operator-flags` is invalid, or contains a flag that the quickstart controls. */
function buildOperatorArgs({ context, operatorFlags = '' }: DeployFlags, namespace: string, webPort: number): string[] {
  const fixed = {
    '--context': context,
    '--namespace': namespace,
    '--operator-namespace': defaultOperatorNamespace,
    '--leader-elect': true,
    '--http-port': 0,
    '--web-port': webPort,
  };
  const args = operatorFlags.split(/\s+/).filter(Boolean);
  const reserved = ['--kubeconfig', ...Object.keys(fixed)].find((name) => args.some((arg) => arg.startsWith(name)));
  if (reserved !== undefined) throw new UsageError(`--operator-flags must not contain ${reserved}.`);
  parseOperatorFlags(args);
  return ['--log-format=text', ...args, ...Object.entries(fixed).map(([name, value]) => `${name}=${value}`)];
}

/** Creates the objects and the sample. An existing cloud keeps its spec, and needs no preflight checks. */
async function install(session: Session, objects: readonly InstallationObject[]): Promise<void> {
  const { client, namespace, operatorFlags = '' } = session;
  const sample = readManifests([samplePath])[0]!;
  const cloud = { ...sample, metadata: { ...sample.metadata, namespace } };
  const cloudType = kinds.find(({ type }) => type.kind === cloud.kind)!.type;
  const isNew = (await readMetadata(client, cloudType, cloud)) === undefined;

  for (const object of objects) if (object.type === Builtin.Namespace) await writeObject(session, object);
  if (isNew) {
    printStep('Running the preflight checks');
    // The checks submit Pods in a dry run, which needs the namespace and its ServiceAccount.
    await waitUntil('the default ServiceAccount exists', session, () =>
      isFound(client.get(Builtin.ServiceAccount, { namespace, name: 'default' })),
    );
    if (!(await runCommand(session, 'preflight', '-f', samplePath, `--operator-flags=${operatorFlags}`)))
      throw new Error('The preflight checks did not pass. Follow their remedies, and run the command again.');
  }
  printStep('Installing the CRDs');
  for (const object of objects) if (object.type !== Builtin.Namespace) await writeObject(session, object);
  for (const { type } of kinds)
    await waitUntil(`the API server serves ${type.plural}`, session, () => isFound(client.list(type, { namespace })));
  if (!isNew) return;
  printStep(`Applying ${samplePath}`);
  await client.apply(cloudType, cloud);
}

/** Creates or updates an object. Retries after a timeout, because a busy API server validates large CRDs slowly. */
function writeObject(session: Session, object: InstallationObject): Promise<void> {
  const { client, signal } = session;
  const { type, desired } = object;
  signal.throwIfAborted();
  return waitUntil(`the API server accepts ${nameOf(object)}`, session, async () => {
    const live = await readMetadata(client, type, desired);
    if (live !== undefined && !isOwned({ ...object, live }))
      throw new Error(`Another client has created ${nameOf(object)}. Run '${removeQuickstart}'.`);
    const request =
      live?.uid === undefined
        ? client.create(type, desired)
        : client.apply(type, { ...desired, metadata: { ...desired.metadata, uid: live.uid } });
    return (await ignoreApiError(request, 'Timeout', 'AlreadyExists')) !== undefined;
  });
}

/**
 * Restarts the operator as a kubelet would, because it exits when it loses its Lease, such as after a laptop was
 * suspended. Throws when the session ends or the operator keeps exiting.
 */
async function superviseOperator({ client, operatorArgs, signal }: Session): Promise<never> {
  const readUid = async () => (await client.get(Builtin.Namespace, { name: defaultOperatorNamespace })).metadata.uid;
  const uid = await readUid();
  for (let earlyExits = 0; ;) {
    const start = clock.now();
    await runOperatorProcess(operatorArgs, signal);
    earlyExits = clock.now() - start < 60_000 ? earlyExits + 1 : 0;
    await sleep(clock, 3000, signal);
    signal.throwIfAborted();
    // Another installation may have replaced this one during a suspension.
    if (earlyExits === 3 || (await readUid()) !== uid)
      throw new Error(`The operator exited. For the cause, see above or ${operatorLog}.`);
    console.log(`The operator exited and is restarting. For the cause, see above or ${operatorLog}.`);
  }
}

async function verifyCloud(session: Session): Promise<boolean> {
  printStep('Waiting for the cloud. The first run downloads the images, which can take a long time.');
  console.log(`To watch in the web UI, run in another terminal:\n${formatCommands(session, [uiCommand(session)])}`);
  const waiting = new AbortController();
  const [isReady] = await Promise.all([
    runCommand(session, 'status', '--watch').finally(() => waiting.abort()),
    explainStalls(session, waiting.signal),
  ]);
  if (!isReady) {
    await runCommand(session, 'why');
    printStep('The cloud is not Ready');
    return false;
  }
  printStep('Verifying the cloud');
  const isVerified = await runCommand(session, 'verify');
  printStep(isVerified ? 'The cloud is Ready and verified' : 'The verification failed');
  return isVerified;
}

/** Runs `why` whenever a resource stalls for a new reason. The cloud can still recover, so the wait continues. */
async function explainStalls(session: Session, signal: AbortSignal): Promise<void> {
  const explained = new Set<string>();
  for (await sleep(clock, 5000, signal); !signal.aborted; await sleep(clock, 5000, signal)) {
    // `status --watch` reports the errors of the API server.
    const entries = await listCustomResources(session.client, kinds, session.namespace).catch(() => []);
    const stalls = listRootCauses(entries.map(({ summary }) => summary))
      .filter(({ problem }) => problem.severity === 'Stalled')
      .map(({ resource, problem }) => `${resource.kind}/${resource.name} ${problem.reason}`);
    if (stalls.every((stall) => explained.has(stall))) continue;
    for (const stall of stalls) explained.add(stall);
    printStep('The deployment has stalled');
    await runCommand(session, 'why');
    console.log('The deployment continues when you remove the cause. To stop, press Ctrl+C.');
  }
}

function printUsage(session: Session): void {
  console.log(
    session.once
      ? `To open a shell with the OpenStack client, run:\n${formatCommands(session, ['shell'])}`
      : `To open the web UI, or a shell with the OpenStack client, run in another terminal:\n${formatCommands(session, [uiCommand(session), 'shell'])}\nThe operator keeps running here. To stop it, press Ctrl+C.`,
  );
}

/** Formats commands of the plugin, preceded by the environment that they need in a new terminal. */
function formatCommands({ context, namespace }: Session, commands: readonly string[]): string {
  const files = (process.env['KUBECONFIG'] ?? '').split(delimiter).flatMap((file) => (file ? resolve(file) : []));
  const lines = [
    ...(files.length > 0 ? [`export KUBECONFIG=${quote(files.join(delimiter))}`] : []),
    exportPluginPath,
    ...commands.map((command) => `kubectl openstack ${command} -n ${namespace} --context ${quote(context)}`),
  ];
  return lines.map((line) => `  ${line}\n`).join('');
}

/** Names the context, because the user can switch the current one while the quickstart runs. */
function runCommand({ context, namespace, signal, timeout }: Session, ...args: string[]): Promise<boolean> {
  return runPlugin([...args, '--context', context, '--namespace', namespace], signal, timeout);
}

const uiCommand = ({ webPort }: Session): string => `ui --operator-port ${webPort}`;
const printStep = (title: string): void => console.log(`\n==> ${title}`);
/** The API server responds with 429 while it initializes the storage of a new CRD. */
const isFound = async (request: Promise<object>): Promise<boolean> =>
  (await ignoreApiError(request, 'NotFound', 'TooManyRequests')) !== undefined;
