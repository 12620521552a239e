/** The entry point of the quickstart (ADR 25). With the first argument `remove`, it deletes the cloud again. */
import { Command, Option } from 'commander';
import { parseDurationMs, yesOption } from '../tools/cli/command.ts';
import { addFlags, parseNamespace, reportFatalError } from './flags.ts';
import { HttpKubeClient } from '../runtime/client/client.ts';
import { loadKubeConfig } from '../runtime/client/kubeconfig.ts';
import { distribution } from './distribution.ts';
import { systemClock as clock } from '../runtime/system.ts';
import { deployCloud, type DeployFlags } from '../tools/quickstart/deploy.ts';
import { fieldManager } from '../tools/quickstart/installation.ts';
import { removeInstallation } from '../tools/quickstart/remove.ts';

const commonOptions = [
  new Option('--context <name>', 'Context in $KUBECONFIG or ~/.kube/config. Defaults to the current context.'),
  yesOption,
  new Option('--timeout <duration>', 'Maximum time to wait for each step, such as 90s or 30m')
    .argParser(parseDurationMs)
    .default(3_600_000, '1h'),
];

const deploy = {
  name: distribution.commands.quickstart,
  description: 'Deploy a minimal OpenStack cloud in a Kubernetes cluster, with the operator running on this computer.',
  options: [
    new Option('-n, --namespace <name>', 'Namespace to create for the cloud. Defaults to openstack.').argParser(
      parseNamespace,
    ),
    new Option('--operator-flags <flags>', "Flags of the operator, such as '--image-prefix=example.org/kolla'"),
    new Option('--once', 'Stop the operator and exit after the verification'),
  ],
  run: deployCloud,
};

const remove = {
  name: distribution.commands.removeQuickstart,
  description: 'Delete the cloud, its data and the other objects that the quickstart created.',
  options: [],
  run: removeInstallation,
};

async function main(args: readonly string[]): Promise<number> {
  const isRemoval = args[0] === 'remove';
  const { name, description, options, run } = isRemoval ? remove : deploy;
  const program = new Command(name + distribution.flagSeparator).description(description);
  const flags = addFlags(program, { Options: [...commonOptions, ...options] })
    .parse(args.slice(isRemoval ? 1 : 0), { from: 'user' })
    .opts<DeployFlags & { context?: string }>();
  const access = await loadKubeConfig({ clock, context: flags.context });
  const { context, server } = access;
  if (context === undefined) throw new Error('This command needs a kubeconfig file. Set KUBECONFIG to its path.');
  console.log(`Context: ${context}\nServer:  ${server}\n`);
  const client = new HttpKubeClient(access, { clock, fieldManager, userAgent: 'quickstart' });
  try {
    return await run(client, { ...flags, context });
  } finally {
    await client.close();
  }
}

process.exitCode = await main(process.argv.slice(2)).catch(reportFatalError);
