import { traceOf } from '../answers.ts';
import { outputOption, toJson, type CommandDefinition } from '../command.ts';
import { exitCodeFor, loadResource, resourceArgument } from '../resources.ts';
import { traceText } from '../text.ts';

export const traceCommand: CommandDefinition<{ output: 'text' | 'json' }> = {
  name: 'trace',
  summary: 'Show the dependency tree of a resource',
  description:
    'Show a resource with its child resources and dependencies, down to the object that blocks it.\n\n' +
    'Requires permission to list the custom resources.',
  arguments: [resourceArgument],
  options: [outputOption('text', 'json')],
  examples: { 'Show the dependency tree of a control plane': 'trace -n openstack oscp/cloud' },
  async run(context, { output }) {
    const { entry, all } = await loadResource(context, output);
    const trace = traceOf(entry, all);
    context.cli.print(output === 'json' ? toJson(trace) : traceText(trace));
    return exitCodeFor([entry]);
  },
};
