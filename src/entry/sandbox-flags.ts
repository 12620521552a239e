/** Defines the command-line flags of the sandbox, which runs the operator against a simulated cluster. */
import { Command, Option } from 'commander';
import { distribution } from './distribution.ts';
import { integerParser } from '../runtime/flag-parsers.ts';
import { addFlags, operatorFlagGroups, type FlagGroups, type OperatorConfigFlags } from './flags.ts';

/** The parsed command-line flags of the sandbox. `sandboxFlagGroups` describes each flag. */
export interface SandboxFlags extends OperatorConfigFlags {
  readonly workers: number;
  readonly file?: string[];
  readonly once?: true;
  readonly speed: number;
  readonly nodes: number;
  readonly fault?: string[];
  readonly apiPort: number;
  readonly httpPort: number;
  readonly quiet?: true;
}

export const sandboxFlagGroups: FlagGroups = {
  Sandbox: [
    new Option(
      '--file <path>',
      'Apply this file or directory instead of samples/. For a directory, apply the files that its kustomization.yaml lists, or all YAML and JSON files if it has none. Can be repeated.',
    ).argParser(collectRepeated),
    new Option('--once', 'Exit the sandbox when all custom resources are Ready.'),
    new Option('--speed <factor>', 'Run the simulated nodes faster by this factor.')
      .argParser(integerParser(1))
      .default(1),
    new Option('--nodes <count>', 'Number of simulated nodes.').argParser(integerParser(1)).default(1),
    new Option(
      '--no-allow-privileged',
      'Run the operator without --allow-privileged, which the sandbox sets by default.',
    ),
    new Option(
      '--fault <name[:target]>',
      'Inject this simulated fault when the sandbox starts. Can be repeated. Use --fault help to list the faults.',
    ).argParser(collectRepeated),
    new Option('--api-port <port>', 'Port of the simulated Kubernetes API server. 0 selects a free port.')
      .argParser(integerParser(0))
      .default(0),
    new Option('--quiet', 'Print the connection details of the sandbox, but no progress messages.'),
    new Option('--http-port <port>', 'Port for the web UI, /healthz, /readyz and /metrics. 0 selects a free port.')
      .argParser(integerParser(0))
      .default(0),
  ],
};

/** The command-line flags that the sandbox (the simulated cluster) shares with the operator. */
const sharedFlags = new Set<string>([
  'workers',
  'release',
  'jobDeadline',
  'allowPrivileged',
  'allowedRoles',
  'allowedEnv',
  'imagePrefix',
  'distro',
  'allowedImages',
  'pullSecret',
] satisfies (keyof SandboxFlags)[]);

/** Parses the arguments. Throws a `CommanderError` after it has printed the help, the version or a usage error. */
export function parseSandboxFlags(args: readonly string[]): SandboxFlags {
  const program = new Command(distribution.commands.sandbox + distribution.flagSeparator).description(
    'Run the operator against a simulated cluster, and apply the manifests in samples/.',
  );
  const shared = Object.values(operatorFlagGroups)
    .flat()
    .filter((option) => sharedFlags.has(option.attributeName()));
  return addFlags(program, { ...sandboxFlagGroups, Operator: shared })
    .setOptionValue('allowPrivileged', true)
    .parse(args, { from: 'user' })
    .opts<SandboxFlags>();
}

function collectRepeated(value: string, previous: readonly string[] = []): string[] {
  return [...previous, value];
}
