import { once } from 'node:events';
import { createConnection } from 'node:net';
import type { Duplex } from 'node:stream';
import { InvalidArgumentError, Option } from 'commander';
import { Builtin } from '../../../kube/object.ts';
import { getOperatorOf } from '../../../machines/engine/operator-definition.ts';
import { isPodReady } from '../../../machines/resources/pods/pods.ts';
import { CommandError, ExitCode, yesOption, type CommandContext, type CommandDefinition } from '../../command.ts';
import { diagnoseOperatorDeployment, getPodSelector } from '../../operator-health.ts';
import { requestUpstream, startSignInProxy, type Upstream } from './proxy.ts';
import { selectIdentity, viewerAccount, type SignInFlags } from './token.ts';

interface Flags extends SignInFlags {
  readonly port: number;
  readonly browser: boolean;
  readonly operatorNamespace?: string;
  readonly operatorPort?: number;
}

/** The port of the web UI in the operator's Pods. */
const uiPort = 8081;

export const uiCommand: CommandDefinition<Flags> = {
  name: 'ui',
  summary: 'Open the web UI in a signed-in browser',
  description:
    'Serve the web UI on a local port until you press Ctrl+C, and open it in your browser. ' +
    `The command signs in as the ServiceAccount ${viewerAccount}, and offers to create it with the role view. It sends a ten-minute token to the operator, but not to the browser.\n\n` +
    'Requires permission to list Pods and to get and create pods/portforward in the namespace of the operator. Signing in as a ServiceAccount requires permission to create its tokens.',
  options: [
    new Option('--port <number>', 'Local port. 0 selects a free port.').argParser(parsePort).default(uiPort),
    new Option('--no-browser', 'Only print the sign-in link'),
    new Option('--service-account <name>', 'Sign in as this ServiceAccount of the selected namespace'),
    new Option(
      '--own-token',
      'Sign in as yourself, which sends the token of your kubeconfig to the operator',
    ).conflicts('serviceAccount'),
    // This namespace receives the user's token, so it must not come from an annotation that other users can write.
    new Option('--operator-namespace <name>', 'Namespace of the operator. Defaults to the name of the operator.'),
    new Option('--operator-port <number>', 'Web UI port of an operator that runs on this computer instead of in a Pod')
      .argParser(parsePort)
      .conflicts('operatorNamespace'),
    yesOption,
  ],
  examples: { 'Open the web UI': 'ui -n openstack' },
  async run(context, flags) {
    const { cli, client } = context;
    const operator = getOperatorOf(cli.kinds);
    const { operatorNamespace = operator.name, operatorPort } = flags;
    const problem =
      operatorPort === undefined ? await diagnoseOperatorDeployment(operator, client, operatorNamespace) : undefined;
    if (problem !== undefined) {
      const hints = [
        'If the operator runs in another namespace, use --operator-namespace.',
        ...(operator.installation.localUiHints ?? []),
      ];
      throw new CommandError(
        [problem.description, ...problem.commands.map((line) => `  ${line}`), ...hints].join('\n'),
      );
    }
    const { description, getToken } = await selectIdentity(context, flags);
    const connect = () =>
      operatorPort === undefined ? connectToOperator(context, operatorNamespace) : connectToLocalOperator(operatorPort);
    const upstream = { getToken, connect };
    await checkSignIn(upstream);
    const { signInUrl, close } = await startSignInProxy(upstream, flags.port, operator.command);
    try {
      const interrupted = once(cli.trapSignals(), 'abort');
      cli.print(
        `Signed in as ${description}. Press Ctrl+C to stop.\nIf no browser opens, use this link, which works once: ${signInUrl}\n`,
      );
      if (flags.browser) cli.openBrowser(signInUrl);
      await interrupted;
      return ExitCode.success;
    } finally {
      close();
    }
  },
};

/** Selects the Pod for each connection, so that the session survives a restart of the operator. */
async function connectToOperator({ cli, client }: CommandContext, namespace: string): Promise<Duplex> {
  const { items } = await client.list(Builtin.Pod, {
    namespace,
    labelSelector: getPodSelector(getOperatorOf(cli.kinds)),
  });
  const pod = items.find(isPodReady);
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

async function checkSignIn(upstream: Upstream): Promise<void> {
  const response = await requestUpstream(upstream, { path: '/api/v1/resources' }).catch(
    (error: NodeJS.ErrnoException) => {
      if (error.code !== 'ECONNRESET') throw error;
      throw new CommandError(`The web UI did not respond. Check that the operator has the flag --web-port=${uiPort}.`);
    },
  );
  const { statusCode } = response.destroy();
  if (statusCode === 200) return;
  throw new CommandError(
    statusCode === 401
      ? `The operator rejected the token. If you reach the cluster through an authenticating proxy, use --service-account ${viewerAccount} instead of --own-token.`
      : `The web UI responded with HTTP status ${statusCode}. Check that the operator may create TokenReviews and SubjectAccessReviews.`,
  );
}

function parsePort(text: string): number {
  if (/^\d{1,5}$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw new InvalidArgumentError('Specify a number from 0 to 65535.');
}
