/** The trial: a cloud without virtual machines, whose operator runs on this computer. */
import { distribution, projectFile } from '../../entry/distribution.ts';
import { reportFatalError } from '../../entry/flags.ts';
import type { KubeClient } from '../../kube/client.ts';
import { sleep } from '../../kube/clock.ts';
import { Builtin } from '../../kube/object.ts';
import { openStackOperator } from '../../machines/openstack/operator.ts';
import { systemClock as clock } from '../../runtime/system.ts';
import { requireConfirmation } from '../cli/command.ts';
import { prompt } from '../cli/desktop.ts';
import { defaultOperatorNamespace } from '../cli/openstack-installation.ts';
import { checkOperatorHealth } from '../cli/operator-health.ts';
import { checkInstallation, install } from './install.ts';
import { formatObjects, isOwned, readInstallation, requireNoOperator, waitUntil } from './installation.ts';
import { findFreePort, operatorLog, runOperatorProcess } from './processes.ts';
import { waitForCloud } from './progress.ts';
import {
  formatCommands,
  interruption,
  printStep,
  runCommand,
  splitOperatorFlags,
  trapInterruptions,
  type DeployFlags,
  type Session,
} from './session.ts';
import { quote } from './shell.ts';

export interface TrialFlags extends DeployFlags {
  readonly once?: true;
}

interface TrialSession extends Session, Pick<TrialFlags, 'once'> {
  readonly operatorArgs: readonly string[];
  /** The loopback port of the operator's web UI. */
  readonly webPort: number;
}

const samplePath = projectFile('samples/controlplane-minimal.yaml');
const {
  commands: { quickstart, serverQuickstart, removeQuickstart },
  flagSeparator,
} = distribution;

/** Deploys and verifies the sample, or continues an earlier run. Resolves to 0 only if the cloud was verified. */
export async function deployTrial(client: KubeClient, flags: TrialFlags): Promise<number> {
  const installation = await readInstallation(client, flags.namespace);
  const { namespace, objects, nodeName } = installation;
  if (nodeName !== undefined) throw new Error(`This cluster has the cloud of '${serverQuickstart}'. Run that command.`);
  await requireNoOperator(client, projectFile('docs/tutorials/first-control-plane.md'));
  await checkInstallation(client, installation, flags, quickstart);
  const webPort = await findFreePort();
  const operatorArgs = buildOperatorArgs(flags, namespace, webPort);
  console.log(`This command ${objects.some(isOwned) ? 'continues with' : 'creates'}:\n${formatObjects(objects)}`);
  console.log(`It runs the operator on this computer with your credentials, and deploys ${samplePath}.`);
  await requireConfirmation({ prompt }, flags.yes, `Deploy OpenStack in the context ${flags.context}?`);

  const stop = trapInterruptions();
  const session = { ...flags, client, namespace, operatorArgs, webPort, signal: stop.signal };
  let operator: Promise<void> | undefined;
  let exitCode = 1;
  try {
    await install(session, objects, samplePath);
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

function buildOperatorArgs({ context, operatorFlags = '' }: TrialFlags, namespace: string, webPort: number): string[] {
  const fixed = {
    '--context': context,
    '--namespace': namespace,
    '--operator-namespace': defaultOperatorNamespace,
    '--leader-elect': true,
    '--http-port': 0,
    '--web-port': webPort,
  };
  const { args } = splitOperatorFlags(operatorFlags, Object.keys(fixed));
  return ['--log-format=text', ...args, ...Object.entries(fixed).map(([name, value]) => `${name}=${value}`)];
}

/**
 * Restarts the operator as a kubelet would, because it exits when it loses its Lease, such as after a laptop was
 * suspended. Throws when the session ends or the operator keeps exiting.
 */
async function superviseOperator({ client, operatorArgs, signal }: TrialSession): Promise<never> {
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

async function verifyCloud(session: TrialSession): Promise<boolean> {
  printStep('Waiting for the cloud. The first run downloads the images, which can take a long time.');
  console.log(`To watch in the web UI, run in another terminal:\n${formatCommands(session, [uiCommand(session)])}`);
  if (!(await waitForCloud(session))) return false;
  printStep('Verifying the cloud');
  const isVerified = await runCommand(session, 'verify');
  printStep(isVerified ? 'The cloud is Ready and verified' : 'The verification failed');
  return isVerified;
}

function printUsage(session: TrialSession): void {
  console.log(
    session.once
      ? `To open a shell with the OpenStack client, run:\n${formatCommands(session, ['shell'])}`
      : `To open the web UI, or a shell with the OpenStack client, run in another terminal:\n${formatCommands(session, [uiCommand(session), 'shell'])}\nThe operator keeps running here. To stop it, press Ctrl+C.`,
  );
}

const uiCommand = ({ webPort }: TrialSession): string => `ui --operator-port ${webPort}`;
