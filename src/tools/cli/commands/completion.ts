/**
 * Shell completion. kubectl runs `kubectl_complete-openstack` and passes it the words typed so far. One script
 * therefore serves every shell. Source: https://github.com/kubernetes/sample-cli-plugin#shell-completion
 */
import type { Command, Option } from 'commander';
import { isApiError } from '../../../kube/errors.ts';
import { Builtin } from '../../../kube/object.ts';
import { listRotationTargets } from '../../../machines/engine/request-annotations.ts';
import type { CliEnvironment } from '../environment.ts';
import { listCustomResources } from '../resource-entries.ts';

const completionScript = '#!/bin/sh\nexec kubectl openstack __complete -- "$@"\n';

/**
 * The Cobra completion directives that kubectl reads from the output. `:0` lets the shell complete file names, and `:4`
 * turns that off.
 */
const directive = { files: ':0', noFiles: ':4' };

const installationHelp = `
Examples:
  # Enable completion. ~/.local/bin must be on your PATH.
  kubectl openstack completion > ~/.local/bin/kubectl_complete-openstack
  chmod +x ~/.local/bin/kubectl_complete-openstack`;

export function addCompletionCommands(program: Command, cli: CliEnvironment): void {
  program
    .command('completion')
    .summary('Print the shell completion script')
    .description(
      'Print the script that provides tab completion for kubectl openstack. The script works in any shell in which kubectl completion is enabled.',
    )
    .addHelpText('after', installationHelp)
    .action(() => cli.print(completionScript));
  program.command('__complete [words...]', { hidden: true }).action(async (words: readonly string[]) => {
    const [previous, current = ''] = [words.slice(0, -1), words.at(-1)];
    const candidates = await findCandidates(program, cli, previous, current);
    const matches = candidates.filter((candidate) => candidate.startsWith(current));
    const completionDirective = previous.at(-1) === '--kubeconfig' ? directive.files : directive.noFiles;
    cli.print([...matches, completionDirective, ''].join('\n'));
  });
}

/**
 * Returns the completion candidates for the word that the user is typing. In each candidate, a tab separates the value
 * from its description.
 */
async function findCandidates(
  program: Command,
  cli: CliEnvironment,
  words: readonly string[],
  current: string,
): Promise<string[]> {
  const commands = program.createHelp().visibleCommands(program);
  const options = [program, ...commands].flatMap((each) => each.options);
  const expectsValue = (word: string | undefined): boolean => findOption(options, word)?.required === true;
  const [name, ...args] = words.filter((word, index) => !word.startsWith('-') && !expectsValue(words[index - 1]));
  const command = commands.find((each) => each.name() === name);
  const available = [...program.options, ...(command?.options ?? [])];
  const option = findOption(available, words.at(-1));
  if (option?.long === '--namespace') return listFromCluster(cli, words, 'namespaces');
  if (option?.required === true) return option.argChoices ?? [];
  if (current.startsWith('-')) return available.map(({ long, description }) => `${long}\t${description}`);
  if (command === undefined) return commands.map((each) => `${each.name()}\t${each.summary()}`);
  const argument = command.registeredArguments[args.length]?.name();
  if (argument === 'resource') return listFromCluster(cli, words, 'resources');
  if (argument !== 'credential') return [];
  const kind = cli.kinds.find(({ type }) => args[0]?.toLowerCase().startsWith(`${type.kind.toLowerCase()}/`));
  return kind === undefined ? [] : [...listRotationTargets(kind)];
}

function findOption(options: readonly Option[], word: string | undefined): Option | undefined {
  return word === undefined ? undefined : options.find(({ long, short }) => word === long || word === short);
}

/**
 * Fetches completion candidates from the cluster. Returns an empty list if the request fails, because an error message
 * would corrupt the user's command line.
 */
async function listFromCluster(
  cli: CliEnvironment,
  words: readonly string[],
  target: 'namespaces' | 'resources',
): Promise<string[]> {
  const valueOf = (...flags: readonly string[]): string | undefined =>
    words.find((_, index) => flags.includes(words[index - 1] ?? ''));
  const { client, namespace } = await cli.connect({
    kubeconfig: valueOf('--kubeconfig'),
    context: valueOf('--context'),
  });
  try {
    if (target === 'namespaces')
      return (await client.list(Builtin.Namespace, {})).items.map(({ metadata }) => metadata.name);
    const entries = await listCustomResources(client, cli.kinds, valueOf('-n', '--namespace') ?? namespace);
    return entries.map(({ summary }) => `${summary.kind.toLowerCase()}/${summary.name}`);
  } catch (error) {
    if (isApiError(error)) return [];
    throw error;
  }
}
