import { ExitCode, type CommandDefinition } from '../command.ts';
import { annotateResource, resourceDisplayName, loadResource, resourceArgument } from '../resources.ts';

export const resumeCommand: CommandDefinition = {
  name: 'resume',
  summary: 'Resume reconciliation of a paused custom resource',
  description:
    'Resume reconciliation of a paused custom resource. The operator then reverts manual changes to the Deployments and other objects that belong to the custom resource.' +
    '\n\nRequires permission to list and patch the custom resources.',
  arguments: [resourceArgument],
  examples: { 'Resume Nova': 'resume -n openstack nova/cloud-nova' },
  async run(context) {
    const { entry } = await loadResource(context, 'text');
    await annotateResource(context, entry, { [entry.kind.operator.annotations.paused]: null });
    context.cli.print(`${resourceDisplayName(entry)} resumed.\n`);
    return ExitCode.success;
  },
};
