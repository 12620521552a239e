/** The command line tool of any operator: registers the commands, parses the arguments and reports errors. */
import { Command, CommanderError } from 'commander';
import { isApiError } from '../../kube/errors.ts';
import { sanitizeForTerminal } from '../../kube/sanitize.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import type { KindOutline } from '../../machines/engine/kind-outline.ts';
import { UsageError } from '../../runtime/usage-error.ts';
import { CommandError, ExitCode, type CommandDefinition } from './command.ts';
import type { CliEnvironment } from './environment.ts';
import { omitUndefined } from '../../kube/object.ts';

export interface Program<Kind extends KindOutline = KindDefinition> {
  /** The words that start the tool, such as `kubectl openstack`. */
  readonly name: string;
  readonly description: string;
  /** Enables `--version`. */
  readonly version?: string;
  /** The commands, by their heading in the help. */
  readonly commandGroups: Readonly<Record<string, readonly CommandDefinition<never, Kind>[]>>;
  /** Adds commands that need no connection from the program. */
  readonly extend?: (root: Command, cli: CliEnvironment<Kind>, setExitCode: (code: number) => void) => void;
}

const exitCodeHelp = `
Exit codes:
  0  All selected custom resources are Ready, or the command succeeded.
  1  A custom resource is not Ready yet, or the command did not complete.
  2  A custom resource is failing or requires user action.
  3  The arguments are invalid, or a request to the cluster failed.`;

export interface GlobalFlags {
  readonly namespace?: string;
  readonly allNamespaces?: boolean;
  readonly kubeconfig?: string;
  readonly context?: string;
}

/** Runs one command line. Prints errors instead of throwing them, and resolves to the exit code. */
export async function runProgram<Kind extends KindOutline>(
  program: Program<Kind>,
  args: readonly string[],
  cli: CliEnvironment<Kind>,
): Promise<number> {
  let exitCode: number = ExitCode.success;
  let helpCommand = program.name;
  const root = createRootCommand(program, cli, (code) => (exitCode = code));
  root.hook('preSubcommand', (_, command) => void (helpCommand += ` ${command.name()}`));
  const printUsageHint = (): void => cli.printError(`Run '${helpCommand} --help' for usage.\n`);
  try {
    await root.parseAsync(args.length === 0 ? ['--help'] : args, { from: 'user' });
    return exitCode;
  } catch (error) {
    if (error instanceof CommanderError) {
      // Commander has already printed the help, the version or the error.
      if (error.exitCode === 0) return ExitCode.success;
      printUsageHint();
      return ExitCode.error;
    }
    cli.printError(`Error: ${sanitizeForTerminal(error instanceof Error ? error.message : String(error))}\n`);
    if (error instanceof UsageError) printUsageHint();
    if (isApiError(error, 'Forbidden'))
      cli.printError(`Run '${helpCommand} --help' to see the RBAC permissions that this command requires.\n`);
    return error instanceof CommandError ? error.exitCode : ExitCode.error;
  }
}

function createRootCommand<Kind extends KindOutline>(
  program: Program<Kind>,
  cli: CliEnvironment<Kind>,
  setExitCode: (code: number) => void,
): Command {
  const root = new Command(program.name)
    .description(program.description)
    .option(
      '-n, --namespace <name>',
      'Namespace of the custom resources. Defaults to the namespace of the current context.',
    )
    .option('--kubeconfig <file>', 'Path of the kubeconfig file. Defaults to $KUBECONFIG or ~/.kube/config.')
    .option('--context <name>', 'Name of the kubeconfig context to use');
  if (program.version !== undefined) root.version(program.version, '--version', 'Print the version of the plugin');
  root
    .helpOption('-h, --help', 'Print help')
    .helpCommand(false)
    .configureHelp({ showGlobalOptions: true, helpWidth: 100, subcommandTerm: (command) => command.name() })
    .configureOutput({
      writeOut: cli.print,
      writeErr: cli.printError,
      outputError: (text, write) => write(sanitizeForTerminal(text).replace(/^error:/, 'Error:')),
    })
    .exitOverride()
    .addHelpText('after', `${exitCodeHelp}\n\nRun '${program.name} COMMAND --help' for options and examples.`);
  for (const [heading, definitions] of Object.entries(program.commandGroups)) {
    root.commandsGroup(heading);
    for (const definition of definitions) {
      const command = root.command(definition.name).summary(definition.summary).description(definition.description);
      for (const argument of definition.arguments ?? []) command.addArgument(argument);
      for (const option of definition.options ?? []) command.addOption(option);
      command.addHelpText('after', formatExamples(program, definition.examples));
      command.action(async () => {
        const globals = command.optsWithGlobals<GlobalFlags>();
        // The cast is needed because Commander builds the flags from `definition.options` at run time, so TypeScript
        // cannot infer their type.
        const flags = command.opts() as never;
        const base = { cli, namespace: globals.namespace, hasNamespaceFlag: globals.namespace !== undefined };
        setExitCode(
          definition.offline?.isRequested(flags)
            ? await definition.offline.run(base, flags)
            : await definition.run({ ...base, ...(await connect(program, cli, globals, command.args)) }, flags),
        );
      });
    }
  }
  program.extend?.(root, cli, setExitCode);
  return root;
}

async function connect<Kind extends KindOutline>(
  program: Program<Kind>,
  cli: CliEnvironment<Kind>,
  flags: GlobalFlags,
  args: readonly string[],
) {
  const cluster = omitUndefined({ kubeconfig: flags.kubeconfig, context: flags.context });
  const kubectlFlags = Object.entries(cluster).flatMap(([name, value]) => [`--${name}`, value]);
  const connection = await cli.connect(cluster);
  const capture = async (...command: readonly string[]): Promise<string> => {
    let output = '';
    const append = (text: string): void => void (output += text);
    const reuseConnection = () => Promise.resolve(connection);
    await runProgram(program, [...command, ...kubectlFlags], {
      ...cli,
      connect: reuseConnection,
      print: append,
      printError: append,
    });
    return output;
  };
  const namespace = flags.allNamespaces === true ? undefined : (flags.namespace ?? connection.namespace);
  return { client: connection.client, namespace, args, kubectlFlags, capture };
}

function formatExamples({ name }: Pick<Program, 'name'>, examples: CommandDefinition['examples']): string {
  const lines = Object.entries(examples).map(([purpose, args]) => `  # ${purpose}\n  ${name} ${args}`);
  return lines.length === 0 ? '' : `\nExamples:\n${lines.join('\n\n')}`;
}
