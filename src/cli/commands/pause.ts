import { Annotation } from '../../machines/engine/annotations.ts';
import { ExitCode, type CommandDefinition } from '../command.ts';
import { annotate, displayName, loadResource, resourceArgument } from '../resources.ts';

export const pauseCommand: CommandDefinition = {
  name: 'pause',
  summary: 'Pause reconciliation of a resource',
  description:
    'Stop the operator from changing the objects of a resource. Its Pods keep running, and the operator still ' +
    'updates its status. Pausing a control plane does not pause its services.' +
    '\n\nRequires permission to list and patch the custom resources.',
  arguments: [resourceArgument],
  examples: { 'Pause Nova before you edit its Deployments manually': 'pause -n openstack nova/cloud-nova' },
  async run(context) {
    const { entry } = await loadResource(context, 'text');
    await annotate(context, entry, { [Annotation.paused]: 'true' });
    context.cli.print(`${displayName(entry)} paused. The operator does not change its objects until you resume it.\n`);
    return ExitCode.success;
  },
};
