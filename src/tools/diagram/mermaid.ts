import type { StateMachineGraph, GraphNode } from './graph.ts';

/**
 * Renders the graph as a Mermaid `stateDiagram-v2`, for READMEs and runbooks. Highlighted states get a thick border.
 */
export function renderMermaid(graph: StateMachineGraph, highlightedStates: readonly string[] = []): string {
  const lines = ['stateDiagram-v2'];
  const writeStates = (parent: string | undefined, indent: string): void => {
    for (const node of graph.nodes.filter((candidate) => candidate.parent === parent)) {
      if (node.isInitial) lines.push(`${indent}[*] --> ${toMermaidId(node.id)}`);
      if (node.type === 'state') lines.push(`${indent}state "${titleOf(node)}" as ${toMermaidId(node.id)}`);
      else {
        lines.push(`${indent}state "${titleOf(node)}" as ${toMermaidId(node.id)} {`);
        writeStates(node.id, `${indent}  `);
        lines.push(`${indent}}`);
      }
      if (node.isFinal) lines.push(`${indent}${toMermaidId(node.id)} --> [*]`);
    }
  };
  writeStates(undefined, '  ');
  for (const { from, to, label } of graph.edges)
    lines.push(`  ${toMermaidId(from)} --> ${toMermaidId(to)}${label === '' ? '' : ` : ${label}`}`);
  if (highlightedStates.length > 0) {
    lines.push('  classDef here stroke-width:4px');
    for (const state of highlightedStates) lines.push(`  class ${toMermaidId(state)} here`);
  }
  return `${lines.join('\n')}\n`;
}

function toMermaidId(state: string): string {
  return state.replaceAll('.', '_');
}

function titleOf(node: GraphNode): string {
  return node.type === 'frame' ? 'Provisioning' : (node.id.split('.').at(-1) ?? node.id);
}
