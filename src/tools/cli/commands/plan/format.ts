import { sanitizeForTerminal } from '../../../../kube/sanitize.ts';
import type { OperatorDefinition } from '../../../../machines/engine/operator-definition.ts';
import type { Plan } from '../../../plan/schema.ts';
import { listPlanSections, summarizePlan, type PlanSection } from '../../../plan/sections.ts';
import { formatTable } from '../../format.ts';

export function formatPlanAsText(plan: Plan, operator: OperatorDefinition): string {
  const { headline, facts } = summarizePlan(plan, operator);
  const indent = (text: string): string => text.trimEnd().replaceAll(/^(?=.)/gm, '  ');
  const formatBody = (section: PlanSection): string =>
    section.format === 'table'
      ? formatTable([section.columns.map((column) => column.toUpperCase()), ...section.rows])
      : section.rows.join('\n');
  const blocks = [
    `Plan for the namespace ${plan.namespace}: ${headline}`,
    indent(formatTable(facts.map(([label, value]) => [`${label}:`, value]))),
    ...listPlanSections(plan).map((section) => `${section.title}:\n${indent(formatBody(section))}`),
  ];
  return joinBlocks(blocks);
}

/** Returns GitHub Flavored Markdown. Values from the manifests cannot add markup. */
export function formatPlanAsMarkdown(plan: Plan, operator: OperatorDefinition): string {
  const { headline, facts } = summarizePlan(plan, operator);
  const escape = (text: string): string => text.replaceAll(/[\\`*_[\]<>|~&@$]/g, '\\$&').replaceAll('\n', ' ');
  const formatBody = (section: PlanSection): string[] => {
    if (section.format === 'table') {
      const rows = [section.columns, section.columns.map(() => '---'), ...section.rows];
      return rows.map((cells) => `| ${cells.map(escape).join(' | ')} |`);
    }
    if (section.format === 'list') return section.rows.map((row) => `- ${escape(row)}`);
    return ['```diff', ...section.rows.map((row) => row.replaceAll('\n', ' ')), '```'];
  };
  return joinBlocks([
    `### Plan for the namespace ${plan.namespace}: ${headline}`,
    facts.map(([label, value]) => `- **${label}:** ${value}`).join('\n'),
    ...listPlanSections(plan).map((section) => [`#### ${section.title}`, '', ...formatBody(section)].join('\n')),
  ]);
}

function joinBlocks(blocks: readonly string[]): string {
  return sanitizeForTerminal(`${blocks.filter((block) => block !== '').join('\n\n')}\n`);
}
