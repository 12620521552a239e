/** The entry point of the quickstart (ADR 25). The first argument can select `server` or `remove`. */
import { homedir } from 'node:os';
import { join } from 'node:path';
import { Command, Option } from 'commander';
import { parseDurationMs, yesOption } from '../tools/cli/command.ts';
import { addFlags, parseNamespace, reportFatalError } from './flags.ts';
import { HttpKubeClient } from '../runtime/client/client.ts';
import { loadKubeConfig } from '../runtime/client/kubeconfig.ts';
import { distribution } from './distribution.ts';
import { systemClock as clock } from '../runtime/system.ts';
import { defaultNodeImage } from '../tools/quickstart/server/operator.ts';
import { deployServer, type ServerFlags } from '../tools/quickstart/server/server.ts';
import { deployTrial } from '../tools/quickstart/trial.ts';
import { fieldManager } from '../tools/quickstart/installation.ts';
import { removeInstallation } from '../tools/quickstart/remove.ts';

const commonOptions = [
  new Option('--context <name>', 'Context in $KUBECONFIG or ~/.kube/config. Defaults to the current context.'),
  yesOption,
  new Option('--timeout <duration>', 'Maximum time to wait for each step, such as 90s or 30m')
    .argParser(parseDurationMs)
    .default(3_600_000, '1h'),
];

const deployOptions = [
  new Option('-n, --namespace <name>', 'Namespace to create for the cloud. Defaults to openstack.').argParser(
    parseNamespace,
  ),
  new Option('--operator-flags <flags>', "Flags of the operator, such as '--image-prefix=example.org/kolla'"),
];

const trial = {
  name: distribution.commands.quickstart,
  description: 'Deploy a minimal OpenStack cloud in a Kubernetes cluster, with the operator running on this computer.',
  options: [...deployOptions, new Option('--once', 'Stop the operator and exit after the verification')],
  run: deployTrial,
};

const server = {
  name: distribution.commands.serverQuickstart,
  description: 'Deploy a permanent OpenStack cloud with instances and volumes in the one-node cluster of this server.',
  options: [
    ...deployOptions,
    new Option('--directory <path>', 'Directory for the manifest and the credentials').default(
      join(homedir(), 'openstack-cloud'),
      '~/openstack-cloud',
    ),
    new Option('--node-image <image>', `Node.js image that runs the operator. Defaults to ${defaultNodeImage}.`),
  ],
  run: deployServer,
};

const remove = {
  name: distribution.commands.removeQuickstart,
  description: 'Delete the cloud, its data and the other objects that the quickstart created.',
  options: [new Option('--delete-instances-and-volumes', 'Confirm the deletion of all instances and volumes')],
  run: removeInstallation,
};

async function main(args: readonly string[]): Promise<number> {
  const subcommand = args[0] === 'remove' ? remove : args[0] === 'server' ? server : undefined;
  const { name, description, options, run } = subcommand ?? trial;
  const program = new Command(name + distribution.flagSeparator).description(description);
  const flags = addFlags(program, { Options: [...commonOptions, ...options] })
    .parse(args.slice(subcommand ? 1 : 0), { from: 'user' })
    .opts<ServerFlags & { context?: string }>();
  const access = await loadKubeConfig({ clock, context: flags.context });
  const { context } = access;
  if (context === undefined) throw new Error('This command needs a kubeconfig file. Set KUBECONFIG to its path.');
  console.log(`Context: ${context}\nServer:  ${access.server}\n`);
  const client = new HttpKubeClient(access, { clock, fieldManager, userAgent: 'quickstart' });
  try {
    return await run(client, { ...flags, context });
  } finally {
    await client.close();
  }
}

process.exitCode = await main(process.argv.slice(2)).catch(reportFatalError);
