import { listStatesOfAbsentServices } from '../../diagnosis/owned.ts';
import { getResourceDiagram } from '../../diagram/layout.ts';
import { renderMermaid } from '../../diagram/mermaid.ts';
import { renderSvg } from '../../diagram/svg.ts';
import { buildResourceOverlay, currentMoment } from '../../diagram/overlay.ts';
import { ExitCode, outputOption, toJson, type CommandDefinition } from '../command.ts';
import { loadResource, resourceArgument } from '../resources.ts';

export const graphCommand: CommandDefinition<{ output: 'mermaid' | 'svg' | 'json' }> = {
  name: 'graph',
  summary: 'Print a diagram of the reconciliation states of a custom resource',
  description:
    'Print a diagram of the states that a custom resource goes through while the operator reconciles it. The current state is highlighted.\n\n' +
    'Requires permission to list the custom resources.',
  arguments: [resourceArgument],
  options: [outputOption('mermaid', 'svg', 'json')],
  examples: { 'Save the diagram as an image': 'graph -n openstack nova/cloud-nova -o svg > nova.svg' },
  async run(context, { output }) {
    const { kind, summary, cr } = (await loadResource(context, 'file')).entry;
    const geometry = getResourceDiagram(kind, listStatesOfAbsentServices(kind, cr), summary.workflowStates);
    const overlay = { ...buildResourceOverlay(geometry, currentMoment(kind, cr, summary)), isStandalone: true };
    const renderers = {
      mermaid: () => renderMermaid(geometry, [summary.state, ...(summary.workflowStates ?? [])]),
      svg: () => renderSvg(geometry, overlay),
      json: () => toJson({ ...geometry, overlay }),
    };
    context.cli.print(renderers[output]());
    return ExitCode.success;
  },
};
