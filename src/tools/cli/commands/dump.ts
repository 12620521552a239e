import { once } from 'node:events';
import { createWriteStream } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { Argument, Option } from 'commander';
import { Builtin } from '../../../kube/object.ts';
import { asset } from '../../../machines/engine/asset.ts';
import { sanitizeForTerminal } from '../../../kube/sanitize.ts';
import { Label } from '../../../machines/engine/annotations.ts';
import { externalServerOf } from '../../../machines/openstack/clients/external-server.ts';
import { isPodReady } from '../../../machines/resources/pods/pods.ts';
import { UsageError } from '../../../runtime/usage-error.ts';
import type { CliEnvironment } from '../environment.ts';
import { selectResourceOfKind } from '../resource-entries.ts';
import { CommandError, ExitCode, type CommandContext, type CommandDefinition } from '../command.ts';
import { loadResources } from '../resources.ts';

const dumpScript = asset(import.meta.url, 'scripts/dump_databases.sh');

/**
 * Matches the last line of a complete database dump. The command checks for it because `kubectl exec` can truncate its
 * output and still exit with code 0 (kubernetes/kubernetes#124571). Line breaks in data are escaped, so a row cannot
 * imitate this line.
 */
const dumpTrailer = /\n-- Dump completed on [^\n]+\n$/;

export const dumpCommand: CommandDefinition<{ file?: string }> = {
  name: 'dump',
  summary: 'Dump all databases as plain SQL',
  description:
    'Write a consistent dump of all databases to a file or to standard output while the services keep running. The dump is not encrypted and lacks the encryption keys of the services, so it does not count as a backup. To create one, use the backup command.\n\n' +
    'Requires permission to list the custom resources, to list Pods and to run kubectl exec.',
  arguments: [
    new Argument(
      '[resource...]',
      'OpenStackControlPlane or MariaDB resource to dump, as KIND/NAME. You can omit this argument if the namespace contains exactly one MariaDB resource.',
    ),
  ],
  options: [
    new Option(
      '-f, --file <path>',
      'Path of the file to write the SQL dump to. If the file exists, it is overwritten only after the dump succeeds.',
    ),
  ],
  examples: { 'Dump the databases': 'dump -n openstack --file cloud.sql' },
  run: dump,
};

async function dump(context: CommandContext, { file }: { file?: string }): Promise<number> {
  const { cli, client, kubectlFlags } = context;
  if (file === undefined && cli.isTerminal)
    throw new UsageError('Specify a file for the SQL dump, such as --file cloud.sql.');
  const { all } = await loadResources(context, 'file');
  const { summary, cr } = selectResourceOfKind(context, all, 'MariaDB');
  const { namespace, name } = summary;
  if (externalServerOf(cr) !== undefined) {
    const message = `MariaDB/${name} uses an external server (spec.external). Dump its databases with the tools of that server.`;
    throw new CommandError(message, ExitCode.incomplete);
  }
  const labelSelector = Object.entries({ [Label.instance]: name, [Label.name]: 'mariadb', [Label.component]: 'server' })
    .map((label) => label.join('='))
    .join();
  const { items } = await client.list(Builtin.Pod, { namespace, labelSelector });
  const pod = items.find(isPodReady);
  if (pod === undefined) {
    const message = `MariaDB/${name} has no ready Pod. To find the cause, run: kubectl openstack why -n ${namespace} mariadb/${name}`;
    throw new CommandError(message, ExitCode.incomplete);
  }
  const dumpTime = new Date(cli.clock.now()).toISOString();
  const exec = ['exec', '-n', namespace, pod.metadata.name, '-c', 'mariadb', '--', 'sh', '-ec', dumpScript];
  const args = [...kubectlFlags, ...exec];
  const saved = file === undefined ? cli.download(args).then(findDumpProblem) : saveToFile(cli, args, file);
  const problem = await saved.catch((error: Error) => error.message);
  if (problem !== undefined) {
    const outputNote = file === undefined ? 'Discard the incomplete output.' : `No SQL dump was written to ${file}.`;
    const message = `The dump failed (${problem}). Fix the cause and run the command again.`;
    throw new CommandError(`${message} ${outputNote}`, ExitCode.incomplete);
  }
  cli.printError(
    sanitizeForTerminal(
      `Dumped all databases of MariaDB/${name} as of ${dumpTime}.\n` +
        `The dump does not contain encryption keys, so also back up the Secrets in namespace ${namespace}, which store those keys. See docs/operate/manual-backup.md.\n`,
    ),
  );
  return ExitCode.success;
}

/**
 * Saves a database dump to `file`, which is replaced only if the dump is complete. Returns a description of the
 * problem, or undefined on success.
 */
async function saveToFile(cli: CliEnvironment, args: readonly string[], file: string): Promise<string | undefined> {
  const partialPath = `${file}.${process.pid}.partial`;
  const output = createWriteStream(partialPath, { mode: 0o600 });
  try {
    const [fd] = (await once(output, 'open')) as [number];
    const problem = findDumpProblem(await cli.download(args, Object.assign(output, { fd })));
    if (problem === undefined) await rename(partialPath, file);
    return problem;
  } finally {
    output.destroy();
    await rm(partialPath, { force: true });
  }
}

function findDumpProblem({ code, tail }: { code: number; tail: string }): string | undefined {
  if (code !== 0) return `kubectl exec exited with code ${code}`;
  return dumpTrailer.test(tail) ? undefined : 'the output was truncated';
}
