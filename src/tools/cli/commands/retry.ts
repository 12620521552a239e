import { CommandError, ExitCode, type CommandDefinition } from '../command.ts';
import { annotateResource, resourceDisplayName, loadResource, resourceArgument } from '../resources.ts';

export const retryCommand: CommandDefinition = {
  name: 'retry',
  summary: 'Retry the failed Jobs of a custom resource now',
  description:
    'Retry the failed Jobs of a custom resource immediately, without waiting for the back-off delay.' +
    '\n\nRequires permission to list and patch the custom resources.',
  arguments: [resourceArgument],
  examples: { 'Retry a failed Nova Job after you fix the cause': 'retry -n openstack nova/cloud-nova' },
  async run(context) {
    const { entry } = await loadResource(context, 'text');
    const { kind, namespace, name, paused } = entry.summary;
    const { annotations, command } = entry.kind.operator;
    const resourceName = resourceDisplayName(entry);
    if (['Succeeded', 'Failed'].includes(entry.summary.state))
      throw new CommandError(`${resourceName} runs only once, and has finished. To repeat it, create a new ${kind}`);
    // A pause does not stop a deletion or its cleanup Jobs.
    if (paused && entry.cr.metadata.deletionTimestamp === undefined) {
      const resumeCommand = `${command} resume -n ${namespace} ${kind.toLowerCase()}/${name}`;
      throw new CommandError(
        `${resourceName} is paused, so its Jobs cannot be retried. To resume it, run: ${resumeCommand}`,
      );
    }
    // Annotate a Ready resource too, because some failed Jobs do not affect readiness, such as a zone change.
    await annotateResource(context, entry, { [annotations.retry]: new Date(context.cli.clock.now()).toISOString() });
    context.cli.print(`Requested a retry of ${resourceName}.\n`);
    return ExitCode.success;
  },
};
