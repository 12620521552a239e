/** The entry point of the command `openstack-operator`. Each subcommand is a program that parses its own flags. */
import { pathToFileURL } from 'node:url';
import { Command } from 'commander';
import { distribution, projectRoot } from './distribution.ts';
import { version } from '../runtime/version.ts';

const program = new Command('openstack-operator')
  .description("Run OpenStack on Kubernetes. To inspect or change a cloud, use 'kubectl openstack'.")
  .version(version)
  .enablePositionalOptions()
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2));

function addProgram(name: string, description: string, load: () => Promise<unknown>): void {
  const command = program.command(name).description(description).helpOption(false);
  command.allowUnknownOption().allowExcessArguments();
  command.action(async () => {
    process.argv = [process.execPath, process.argv[1] ?? '', ...command.args];
    await load();
  });
}

addProgram('sandbox', 'Run the operator against a simulated cluster.', () => import('./sandbox.ts'));
addProgram(
  'quickstart',
  "Deploy a minimal cloud in the current cluster. For one with instances, run 'quickstart server'. To delete either, run 'quickstart remove'.",
  () => import('./quickstart.ts'),
);
addProgram('run', 'Run the operator on this computer.', () => import(pathToFileURL(distribution.operator).href));
program
  .command('path')
  .description('Print the directory that contains samples, crds, config, charts, examples and docs.')
  .action(() => void process.stdout.write(`${projectRoot}\n`));

// `help COMMAND` would show none of the flags.
await program.helpCommand(false).addHelpText('after', "\nFor the flags of a command, add '--help'.").parseAsync();
