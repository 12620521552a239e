/** `npm run quickstart` and `npm run quickstart:remove` (ADR 25). Run this file from the root of the repository. */
import { Command, Option } from 'commander';
import { parseDurationMs, yesOption } from '../../src/tools/cli/command.ts';
import { addFlags, parseNamespace, reportFatalError } from '../../src/entry/flags.ts';
import { HttpKubeClient } from '../../src/runtime/client/client.ts';
import { loadKubeConfig } from '../../src/runtime/client/kubeconfig.ts';
import { systemClock as clock } from '../../src/runtime/system.ts';
import { deployCloud, type DeployFlags } from './deploy.ts';
import { fieldManager } from './installation.ts';
import { removeInstallation } from './remove.ts';

const commonOptions = [
  new Option('--context <name>', 'Context in $KUBECONFIG or ~/.kube/config. Defaults to the current context.'),
  yesOption,
  new Option('--timeout <duration>', 'Maximum time to wait for each step, such as 90s or 30m')
    .argParser(parseDurationMs)
    .default(3_600_000, '1h'),
];

const deploy = {
  name: 'quickstart',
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
  name: 'quickstart:remove',
  description: "Delete the cloud, its data and the other objects that 'npm run quickstart' created.",
  options: [],
  run: removeInstallation,
};

async function main([action, ...args]: readonly string[]): Promise<number> {
  const { name, description, options, run } = action === 'remove' ? remove : deploy;
  const program = new Command(`npm run ${name} --`).description(description);
  const flags = addFlags(program, { Options: [...commonOptions, ...options] })
    .parse(args, { from: 'user' })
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
