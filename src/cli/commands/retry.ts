import { Annotation } from '../../machines/engine/annotations.ts';
import { CommandError, ExitCode, type CommandDefinition } from '../command.ts';
import { annotate, displayName, loadResource, resourceArgument } from '../resources.ts';

export const retryCommand: CommandDefinition = {
  name: 'retry',
  summary: 'Retry the failed Jobs of a custom resource now',
  description:
    'Retry the failed Jobs of a custom resource immediately, without waiting for the back-off delay.' +
    '\n\nRequires permission to list and patch the custom resources.',
  arguments: [resourceArgument],
  examples: { 'Retry after you fix the cause of a failure': 'retry -n openstack nova/cloud-nova' },
  async run(context) {
    const { entry } = await loadResource(context, 'text');
    const { kind, namespace, name, ready, paused } = entry.summary;
    if (paused) {
      const resume = `kubectl openstack resume -n ${namespace} ${kind.toLowerCase()}/${name}`;
      throw new CommandError(`${displayName(entry)} is paused. Resume it first: ${resume}`);
    }
    if (ready === 'True') {
      context.cli.print(`${displayName(entry)} is Ready. There is nothing to retry.\n`);
      return ExitCode.success;
    }
    await annotate(context, entry, { [Annotation.retry]: new Date(context.cli.clock.now()).toISOString() });
    context.cli.print(`Requested a retry of ${displayName(entry)}.\n`);
    return ExitCode.success;
  },
};
