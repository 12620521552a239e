/** The command line of an operator that is built with the library. */
import { Option, type Command } from 'commander';
import type { CommandDefinition } from '../tools/cli/command.ts';
import { graphCommand } from '../tools/cli/commands/graph.ts';
import { historyCommand } from '../tools/cli/commands/history.ts';
import { pauseCommand } from '../tools/cli/commands/pause.ts';
import { createPlanCommand } from '../tools/cli/commands/plan/plan.ts';
import { resumeCommand } from '../tools/cli/commands/resume.ts';
import { retryCommand } from '../tools/cli/commands/retry.ts';
import { statusCommand } from '../tools/cli/commands/status.ts';
import { traceCommand } from '../tools/cli/commands/trace.ts';
import { uiCommand } from '../tools/cli/commands/ui/ui.ts';
import { whyCommand } from '../tools/cli/commands/why.ts';
import type { CliEnvironment } from '../tools/cli/environment.ts';
import { runInProcess } from '../tools/cli/process.ts';
import { runProgram, type GlobalFlags, type Program } from '../tools/cli/program.ts';
import { buildManifests } from '../tools/codegen/manifests.ts';
import { integerParser, ipFamilyOption, parseImageList } from '../runtime/flag-parsers.ts';
import type { KindDefinition } from '../machines/engine/kind.ts';
import { getOperatorOf } from '../machines/engine/operator-definition.ts';
import { runOperator, type RunOperatorOptions, type WebUiOptions } from '../runtime/main.ts';
import { formatYaml } from '../tools/manifests/format.ts';

/** The web UI computes each plan in a child process, which runs the same script with this command. */
const planServerCommand = 'serve-plan';

/**
 * Runs the command that the arguments of this process name: `run` starts the operator, `manifests` prints its
 * installation, and the others inspect its resources. Prints errors instead of throwing them.
 *
 * @returns The exit code of the process.
 */
export function runCli({ kinds, inspect }: Pick<RunOperatorOptions, 'kinds' | 'inspect'>): Promise<number> {
  const userAgent = `${getOperatorOf(kinds).name}-cli`;
  return runInProcess(kinds, userAgent, (cli) => runProgram(createProgram(kinds, inspect), process.argv.slice(2), cli));
}

export function createProgram(kinds: readonly KindDefinition[], inspect?: RunOperatorOptions['inspect']): Program {
  const { command, application } = getOperatorOf(kinds);
  // The examples name OpenStack resources.
  const withoutExamples = (...commands: CommandDefinition[]) => commands.map((each) => ({ ...each, examples: {} }));
  return {
    name: command,
    description: `Run the ${application} operator, and inspect its custom resources.`,
    commandGroups: {
      'Inspect and troubleshoot:': withoutExamples(
        statusCommand,
        whyCommand,
        traceCommand,
        historyCommand,
        graphCommand,
        uiCommand,
      ),
      'Operate:': withoutExamples(createPlanCommand(), retryCommand, pauseCommand, resumeCommand),
    },
    extend: (...args) => addOperatorCommands(inspect, ...args),
  };
}

interface RunFlags extends GlobalFlags {
  readonly imagePrefix: string;
  readonly ipFamily?: 'IPv4' | 'IPv6';
  readonly allowedImages?: string[];
  readonly httpHost: string;
  readonly httpPort: number;
  readonly webPort: number;
}

function addOperatorCommands(
  inspect: RunOperatorOptions['inspect'],
  root: Command,
  { kinds, print }: CliEnvironment,
  setExitCode: (code: number) => void,
): void {
  const { settings } = getOperatorOf(kinds);
  const port = (flags: string, description: string, value: number) =>
    new Option(flags, description).argParser(integerParser(0)).default(value);
  root.commandsGroup('Install:');
  root
    .command('manifests')
    .summary('Print the manifests that install the operator')
    .description('Print the CRDs, the RBAC objects and the Deployment. With --namespace, the operator runs there.')
    .option('--image <image>', 'Image whose entry point is this program. Without it, the Deployment is omitted.')
    .action((_, command: Command) => {
      const objects = buildManifests(kinds, command.optsWithGlobals());
      print(objects.map((object) => formatYaml(object)).join('---\n'));
    });
  root
    .command('run')
    .summary('Run the operator')
    .description('Run the operator until SIGTERM. It manages all namespaces, unless you set --namespace.')
    .option('--image-prefix <prefix>', 'Registry and repository path of the default images', settings.imagePrefix)
    .option('--allowed-images <list>', 'Comma-separated images or image prefixes that may also run', parseImageList)
    .addOption(ipFamilyOption)
    .option('--http-host <address>', 'Listen address for /healthz, /readyz and /metrics', '127.0.0.1')
    .addOption(port('--http-port <port>', 'Port for /healthz, /readyz and /metrics', 8080))
    .addOption(port('--web-port <port>', 'Loopback port of the web UI. 0 disables the web UI.', 8081))
    .action(async (_, command: Command) => {
      const { imagePrefix, allowedImages = [], ipFamily, webPort, ...options } = command.optsWithGlobals<RunFlags>();
      const planEntry = [process.argv[1] ?? '', planServerCommand];
      const webUi: WebUiOptions = {
        address: { host: '127.0.0.1', port: webPort },
        mount: async (...args) =>
          (await import('../tools/web/access/in-cluster.ts')).mountInClusterWebUi(...args, planEntry),
      };
      const overrides = { imagePrefix, allowedImages: [...settings.allowedImages, ...allowedImages] };
      setExitCode(
        await runOperator({
          ...options,
          kinds,
          inspect,
          settings: { ...settings, ...overrides, ...(ipFamily && { ipFamily }) },
          ...(webPort > 0 && { webUi }),
        }),
      );
    });
  root
    .command(planServerCommand, { hidden: true })
    .action(async () => (await import('../tools/plan/plan-server.ts')).servePlanRequest(kinds));
}
