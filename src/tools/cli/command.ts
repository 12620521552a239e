/** The building blocks of a command. Each file in `commands/` exports one definition, and `run.ts` registers them. */
import { escapeControlCharacters } from '../../kube/sanitize.ts';
import { InvalidArgumentError, Option, type Argument } from 'commander';
import type { KubeClient } from '../../kube/client.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import type { KindOutline } from '../../machines/engine/kind-outline.ts';
import type { CliEnvironment } from './environment.ts';

/** Exit codes of the kubectl plugin. */
export const ExitCode = {
  success: 0,
  /** A resource is not Ready yet, or the command did not complete. */
  incomplete: 1,
  /** A resource is failing or requires user action. */
  failing: 2,
  /** The arguments are invalid, or a request to the cluster failed. */
  error: 3,
} as const;

/** Aborts a command. `run` prints the message with the prefix `Error:` and returns `exitCode`. */
export class CommandError extends Error {
  readonly exitCode: number;

  constructor(message: string, exitCode: number = ExitCode.error) {
    super(message);
    this.exitCode = exitCode;
  }
}

/** The connection and arguments that are passed to every command. */
export interface CommandContext<Kind extends KindOutline = KindDefinition> {
  readonly cli: CliEnvironment<Kind>;
  readonly client: KubeClient;
  /** The namespace that the command works in. Undefined with `--all-namespaces`. */
  readonly namespace: string | undefined;
  /** True if the user set `--namespace`. */
  readonly hasNamespaceFlag: boolean;
  /** Positional arguments. */
  readonly args: readonly string[];
  /** The flags to pass to kubectl so that it connects to the same cluster as this command. */
  readonly kubectlFlags: readonly string[];
  /** Runs another command against the same cluster and returns its standard output and standard error. */
  readonly capture: (...args: readonly string[]) => Promise<string>;
}

/** A command that connects to a cluster. `Flags` has one camel-case property for each entry of `options`. */
export interface CommandDefinition<Flags = never, Kind extends KindOutline = KindDefinition> {
  readonly name: string;
  /** The command's one-line summary in the help. It starts with an imperative verb. */
  readonly summary: string;
  readonly description: string;
  readonly arguments?: readonly Argument[];
  readonly options?: readonly Option[];
  /**
   * Usage examples for the help. Each key is a description. Each value holds the arguments after `kubectl openstack`.
   */
  readonly examples: Readonly<Record<string, string>>;
  /** Runs the command and resolves to its exit code. */
  readonly run: (context: CommandContext<Kind>, flags: Flags) => Promise<number>;
  /** A mode of the command that needs no cluster and no kubeconfig. */
  readonly offline?: {
    readonly isRequested: (flags: Flags) => boolean;
    readonly run: (
      context: Pick<CommandContext<Kind>, 'cli' | 'namespace' | 'hasNamespaceFlag'>,
      flags: Flags,
    ) => Promise<number>;
  };
}

export const allNamespacesOption = new Option('-A, --all-namespaces', 'Include the custom resources in all namespaces');

export const yesOption = new Option('-y, --yes', 'Do not prompt for confirmation').default(false, 'prompt');

/** The `--timeout` option. Its parsed value is in milliseconds. */
export const timeoutOption = new Option(
  '--timeout <duration>',
  'Maximum time to wait for the command to finish, such as 90s or 30m',
)
  .argParser(parseDurationMs)
  .default(15 * 60_000, '15m');

/** Returns the `--output` option. The first format is the default. */
export function outputOption(...formats: readonly string[]): Option {
  return new Option('-o, --output <format>', 'Output format').choices(formats).default(formats[0]);
}

/** Converts a duration such as `30m` to milliseconds. Throws `InvalidArgumentError` for any other text. */
export function parseDurationMs(text: string): number {
  const [, count, unit = ''] = /^(\d{1,6})([smhd])$/.exec(text) ?? [];
  if (count === undefined) throw new InvalidArgumentError('Specify a duration such as 90s, 30m, 1h or 2d.');
  return Number(count) * ({ s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 }[unit] ?? 0);
}

/** Serializes a value as indented JSON with a trailing newline. */
export function toJson(value: unknown): string {
  return `${JSON.stringify(value, undefined, 2).replaceAll(/[^\n]+/g, escapeControlCharacters)}\n`;
}

/** Prompts unless `--yes` is set. Throws `CommandError` if the user declines or the input is not a terminal. */
export async function requireConfirmation(
  cli: Pick<CliEnvironment, 'prompt'>,
  isConfirmed: boolean,
  question: string,
): Promise<void> {
  if (isConfirmed || (await cli.prompt(question))) return;
  throw new CommandError(
    'The command made no changes, because you did not confirm it. To skip the confirmation prompt, use --yes.',
    ExitCode.incomplete,
  );
}
