import { once } from 'node:events';
import { Option } from 'commander';
import { getOperatorOf } from '../../../../machines/engine/operator-definition.ts';
import { CommandError, ExitCode, yesOption, type CommandDefinition } from '../../command.ts';
import { diagnoseOperatorDeployment } from '../../operator-health.ts';
import { connectionOptions, connectToOperator, parsePort, uiPort, type ConnectionFlags } from './connection.ts';
import { requestUpstream, startSignInProxy, type Upstream } from './proxy.ts';
import { selectIdentity, viewerAccount, type SignInFlags } from './token.ts';

interface Flags extends SignInFlags, ConnectionFlags {
  readonly port: number;
  readonly browser: boolean;
}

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
    ...connectionOptions,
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
    const upstream = { getToken, connect: () => connectToOperator(context, flags) };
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
