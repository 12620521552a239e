import { buildDependencyTree } from '../diagnosis.ts';
import { outputOption, toJson, type CommandDefinition } from '../command.ts';
import { exitCodeForResources, loadResource, resourceArgument } from '../resources.ts';
import { formatDependencyTree } from '../format.ts';

export const traceCommand: CommandDefinition<{ output: 'text' | 'json' }> = {
  name: 'trace',
  summary: 'Show the dependency tree of a custom resource',
  description:
    'Show a tree of the custom resources that the specified custom resource owns or depends on. If a custom resource is not Ready, the tree includes the Kubernetes object that blocks it, such as a failed Job.\n\n' +
    'Requires permission to list the custom resources.',
  arguments: [resourceArgument],
  options: [outputOption('text', 'json')],
  examples: { 'Show the dependency tree of a control plane': 'trace -n openstack oscp/cloud' },
  async run(context, { output }) {
    const { entry, all } = await loadResource(context, output);
    const tree = buildDependencyTree(entry, all);
    context.cli.print(output === 'json' ? toJson(tree) : formatDependencyTree(tree));
    return exitCodeForResources([entry]);
  },
};
