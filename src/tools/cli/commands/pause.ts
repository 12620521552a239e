import { isControlledBy } from '../../diagnosis/owned.ts';
import { ExitCode, type CommandDefinition } from '../command.ts';
import { annotateResource, resourceDisplayName, loadResource, resourceArgument } from '../resources.ts';
import { isPauseRequest } from '../../../machines/engine/annotations.ts';

export const pauseCommand: CommandDefinition = {
  name: 'pause',
  summary: 'Pause reconciliation of a custom resource',
  description:
    'Stop the operator from changing the Deployments, Secrets and other objects that belong to a custom resource. The Pods keep running, and the operator still reports status. The custom resources that it owns are not paused.' +
    '\n\nRequires permission to list and patch the custom resources.',
  arguments: [resourceArgument],
  examples: { 'Pause Nova before you edit its Deployments manually': 'pause -n openstack nova/cloud-nova' },
  async run(context) {
    const { entry, all } = await loadResource(context, 'text');
    const { annotations, command } = entry.kind.operator;
    await annotateResource(context, entry, { [annotations.paused]: 'true' });
    const resourceName = resourceDisplayName(entry);
    context.cli.print(
      `${resourceName} is now paused. The operator does not change the Kubernetes objects of this custom resource until you run ${command} resume.\n`,
    );
    const components = all.filter(
      ({ cr }) => isControlledBy(cr, entry.cr) && !isPauseRequest(cr.metadata.annotations?.[annotations.paused]),
    );
    if (components.length > 0) {
      const names = components.map((component) => `  ${resourceDisplayName(component)}\n`).join('');
      context.cli.print(`The operator still reconciles these components, unless you pause each of them:\n${names}`);
    }
    return ExitCode.success;
  },
};
