/** Connects to the web UI port of the operator. */
import { once } from 'node:events';
import { createConnection } from 'node:net';
import type { Duplex } from 'node:stream';
import { InvalidArgumentError, Option } from 'commander';
import { Builtin, type KubeObject } from '../../../../kube/object.ts';
import { getOperatorOf } from '../../../../machines/engine/operator-definition.ts';
import { isPodReady } from '../../../../machines/resources/pods/pods.ts';
import { CommandError, type CommandContext } from '../../command.ts';
import { getPodSelector } from '../../operator-health.ts';

export interface ConnectionFlags {
  readonly operatorNamespace?: string;
  readonly operatorPort?: number;
}

/** The port of the web UI in the operator's Pods. */
export const uiPort = 8081;

/** The options of `SignInFlags` and `ConnectionFlags`. */
export const connectionOptions: readonly Option[] = [
  new Option('--service-account <name>', 'Sign in as this ServiceAccount of the selected namespace'),
  new Option('--own-token', 'Sign in as yourself, which sends the token of your kubeconfig to the operator').conflicts(
    'serviceAccount',
  ),
  // This namespace receives the user's token, so it must not come from an annotation that other users can write.
  new Option('--operator-namespace <name>', 'Namespace of the operator. Defaults to the name of the operator.'),
  new Option('--operator-port <number>', 'Web UI port of an operator that runs on this computer instead of in a Pod')
    .argParser(parsePort)
    .conflicts('operatorNamespace'),
];

/**
 * Selects the Pod for each connection, so that a session survives a restart of the operator.
 *
 * @param isPreferred Selects among the ready Pods. If it matches none, any ready Pod is used.
 */
export async function connectToOperator(
  { cli, client }: CommandContext,
  { operatorNamespace, operatorPort }: ConnectionFlags,
  isPreferred: (pod: KubeObject) => boolean = () => true,
): Promise<Duplex> {
  if (operatorPort !== undefined) return connectToLocalOperator(operatorPort);
  const operator = getOperatorOf(cli.kinds);
  const namespace = operatorNamespace ?? operator.name;
  const { items } = await client.list(Builtin.Pod, { namespace, labelSelector: getPodSelector(operator) });
  const ready = items.filter(isPodReady);
  const pod = ready.find(isPreferred) ?? ready[0];
  if (pod === undefined) throw new CommandError(`No operator Pod is ready in namespace ${namespace}.`);
  return cli.connectToPod({ namespace, pod: pod.metadata.name }, uiPort);
}

async function connectToLocalOperator(port: number): Promise<Duplex> {
  const socket = createConnection(port, '127.0.0.1');
  await once(socket, 'connect').catch(({ code }: NodeJS.ErrnoException) => {
    throw new CommandError(`No operator listens on port ${port} (${code}). Start it, or correct --operator-port.`);
  });
  return socket;
}

export function parsePort(text: string): number {
  if (/^\d{1,5}$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw new InvalidArgumentError('Specify a number from 0 to 65535.');
}
