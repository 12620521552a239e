import { InvalidArgumentError, Option } from 'commander';
import { sleep } from '../../kube/clock.ts';
import { CommandError, ExitCode, type CommandDefinition } from '../command.ts';
import { defaultOperatorNamespace, operatorName, diagnoseOperatorDeployment } from '../operator-health.ts';

/**
 * The port of the web UI in the operator's Pods. The UI listens only on the loopback interface, so it is reachable only
 * through a port forward.
 */
const uiPort = 8081;

export const uiCommand: CommandDefinition<{ port: number }> = {
  name: 'ui',
  summary: 'Forward a local port to the web UI',
  description:
    'Forward a local port to the web UI of the operator until you press Ctrl+C.\n\n' +
    `Requires permission to port-forward to Pods in the namespace ${defaultOperatorNamespace}.`,
  options: [new Option('--port <number>', 'Local port').argParser(parsePort).default(uiPort)],
  examples: { 'Serve the web UI at http://127.0.0.1:9000': 'ui --port 9000' },
  async run({ cli, client, kubectlFlags }, { port }) {
    const problem = await diagnoseOperatorDeployment(client, defaultOperatorNamespace);
    if (problem !== undefined) {
      const sandboxHint =
        "If you are trying the operator locally with 'npm start', you do not need to forward a port. Open the web UI at the URL that 'npm start' printed.";
      throw new CommandError(
        [problem.description, ...problem.commands.map((line) => `  ${line}`), sandboxHint].join('\n'),
      );
    }
    const url = `http://127.0.0.1:${port}`;
    const closed = new AbortController();
    const portForward = cli
      .kubectl([
        ...kubectlFlags,
        '-n',
        defaultOperatorNamespace,
        'port-forward',
        `deployment/${operatorName}`,
        `${port}:${uiPort}`,
      ])
      .finally(() => closed.abort());
    const printUrlWhenAvailable = async (): Promise<void> => {
      while (!closed.signal.aborted && !(await cli.isWebUiReachable(url))) await sleep(cli.clock, 300);
      if (closed.signal.aborted) return;
      cli.print(
        `Open ${url} and sign in with the token of a ServiceAccount that can list the custom resources.\n` +
          'To create a token, run: kubectl create token SERVICEACCOUNT -n NAMESPACE\n',
      );
    };
    const [code] = await Promise.all([portForward, printUrlWhenAvailable()]);
    return code === 0 ? ExitCode.success : ExitCode.error;
  },
};

function parsePort(text: string): number {
  if (/^[1-9]\d{0,4}$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw new InvalidArgumentError('Specify a number from 1 to 65535.');
}
