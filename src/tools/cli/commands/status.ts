import { Option } from 'commander';
import type { KindOutline } from '../../../machines/engine/kind-outline.ts';
import { sleep } from '../../../kube/clock.ts';
import { UsageError } from '../../../runtime/usage-error.ts';
import type { ResourceEntry } from '../resource-entries.ts';
import { allNamespacesOption, ExitCode, outputOption, toJson } from '../command.ts';
import type { CommandContext, CommandDefinition } from '../command.ts';
import { exitCodeForResources, loadResources, optionalResourceArgument, selectResources } from '../resources.ts';
import { listWithStaleness } from '../staleness.ts';
import { formatChecks, formatStatusChanges, formatOperatorHeartbeat, formatStatusTable } from '../format.ts';

export const statusCommand: CommandDefinition<{ output: 'text' | 'wide' | 'json'; watch?: true }, KindOutline> = {
  name: 'status',
  summary: 'Show the state and health of each custom resource',
  description:
    'Show the state and health of each custom resource. Long messages are truncated unless you use -o wide.\n\n' +
    'Requires permission to list the custom resources.',
  arguments: [optionalResourceArgument],
  options: [
    allNamespacesOption,
    outputOption('text', 'wide', 'json'),
    new Option('-w, --watch', 'Keep printing status changes until all selected custom resources are Ready'),
  ],
  examples: {
    'Show all OpenStack custom resources in a namespace': 'status -n openstack',
    'Wait for a new control plane to become Ready': 'status -n openstack --watch',
  },
  async run(context, { output, watch }) {
    const { cli, client, namespace } = context;
    if (watch && output === 'json') throw new UsageError('--watch cannot be combined with -o json.');
    // With `--watch`, an empty list is valid, because resources may appear later. `loadResources` would throw for an
    // empty list.
    const { all, lastHeartbeat, warnings } = await (watch
      ? listWithStaleness(client, cli, namespace)
      : loadResources(context, output));
    if (watch) cli.print(warnings);
    const entries = selectResources(context, all);
    const now = cli.clock.now();
    const layout = { withNamespace: namespace === undefined, isWide: output === 'wide' };
    if (output === 'json') cli.print(toJson({ items: entries.map(({ summary }) => summary) }));
    else
      cli.print(
        formatStatusTable(entries, now, layout) + formatChecks(entries) + formatOperatorHeartbeat(lastHeartbeat, now),
      );
    return watch ? watchUntilReady(context, entries, warnings) : exitCodeForResources(entries);
  },
};

async function watchUntilReady(
  context: CommandContext<KindOutline>,
  initial: readonly ResourceEntry<KindOutline>[],
  warning: string,
): Promise<number> {
  const { cli, client, namespace } = context;
  let previous = { entries: initial, warning };
  while (previous.entries.length === 0 || exitCodeForResources(previous.entries) !== ExitCode.success) {
    await sleep(cli.clock, 1000);
    const { all, warnings } = await listWithStaleness(client, cli, namespace);
    if (warnings !== previous.warning) cli.print(warnings);
    const entries = selectResources(context, all);
    cli.print(formatStatusChanges(previous.entries, entries, cli.clock.now(), namespace === undefined));
    previous = { entries, warning: warnings };
  }
  return ExitCode.success;
}
