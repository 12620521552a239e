/** The wording and the order of a plan. The terminal, Markdown and the web UI all render these sections. */
import { formatDuration } from '../diagnosis/duration.ts';
import { withoutNodeName } from '../diagnosis/children.ts';
import type { OperatorDefinition } from '../../machines/engine/operator-definition.ts';
import { describeLoss } from '../../machines/engine/status/capability.ts';
import { isBackupApproval, listLastingLosses, type Finding, type Plan } from './schema.ts';

export type PlanSection = { readonly title: string } & (
  | { readonly format: 'table'; readonly columns: readonly string[]; readonly rows: readonly (readonly string[])[] }
  /** A line of a `diff` starts with `+`, `-`, a space, or `#` for a heading. */
  | { readonly format: 'list' | 'diff'; readonly rows: readonly string[] }
);

const headlines: Readonly<Record<Plan['result'], string>> = {
  NoChange: 'No changes.',
  Change: 'The change causes no downtime.',
  Disruptive: 'The change is disruptive.',
  Held: 'The change would be held, and causes no harm.',
  Breaks: 'The change causes a lasting loss.',
};

const count = (number: number, noun: string): string => `${number} ${noun}${number === 1 ? '' : 's'}`;

const describeLosses = (plan: Plan): string[] =>
  listLastingLosses(plan).map(({ name, before, after, lost }) => describeLoss(name, before, after, lost));

/** Returns a headline, and the most important facts as pairs of a label and a value. */
export function summarizePlan(
  plan: Plan,
  { impacts = {} }: OperatorDefinition,
): { headline: string; facts: [string, string][] } {
  const backupWaits = plan.approvals.filter(isBackupApproval).length;
  const isIncomplete = plan.holds.length > backupWaits && plan.result !== 'Held';
  const headline = `${headlines[plan.result]}${isIncomplete ? ' It would not complete.' : ''}`;
  if (plan.result === 'NoChange') return { headline, facts: [] };
  const workloads = Array.from(
    Map.groupBy(plan.workloads, ({ action }) => action),
    ([action, { length }]) => `${length} to ${action}`,
  );
  const lasting = new Set(listLastingLosses(plan).map(({ resource }) => resource));
  const apis = new Set(
    plan.downtime.map(({ resource }) => `${resource.split('/')[0]}${lasting.has(resource) ? ' (lasting)' : ''}`),
  );
  const heldLosses = plan.approvals.flatMap(({ losses }) => losses);
  const isFinal = plan.irreversible.length + plan.deletedData.length > 0;
  const facts = {
    ...(backupWaits > 0 && { 'Waits for': 'a backup or an approval' }),
    Workloads: workloads.join(', ') || 'unchanged',
    Jobs: `${plan.jobs.length} to run`,
    'API downtime': [...apis].join(', ') || 'none',
    ...(Object.values(impacts).some(({ on }) => on === 'traffic') && {
      'Instance traffic': plan.traffic.length > 0 ? 'affected' : 'not affected',
    }),
    'Lasting loss': describeLosses(plan).join('; ') || (plan.deletedData.length > 0 ? 'data' : 'none'),
    ...(heldLosses.length > 0 && { 'Needs approval': heldLosses.join('; ') }),
    ...(plan.security.length > 0 && { Security: `weakened by ${count(plan.security.length, 'setting')}` }),
    'Deleted data': plan.deletedData.length > 0 ? count(plan.deletedData.length, 'item') : 'none',
    Reversible: isFinal ? 'no' : 'yes',
    ...(plan.estimatedSeconds !== undefined && { Duration: `about ${formatDuration(plan.estimatedSeconds * 1000)}` }),
  };
  return { headline, facts: Object.entries(facts) };
}

/** Returns the sections that have content, with the risks first. */
export function listPlanSections(plan: Plan): PlanSection[] {
  const list = (title: string, rows: readonly string[]): PlanSection => ({ title, format: 'list', rows });
  const findings = (title: string, items: readonly Finding[]) =>
    list(
      title,
      items.map(({ object, message }) => `${object}: ${message}`),
    );
  const table = (title: string, columns: string[], rows: string[][]): PlanSection => ({
    title,
    format: 'table',
    columns,
    rows,
  });
  const jobs = (isCheck: boolean) =>
    plan.jobs.filter((job) => job.isCheck === isCheck).map(({ object, message }) => [object, message]);
  const sections: PlanSection[] = [
    list('Warnings', plan.warnings),
    list(
      'Held or refused',
      plan.holds.map(({ resource, reason, message }) => `${resource} (${reason}): ${message}`),
    ),
    { title: 'Approval', format: 'diff', rows: plan.approvals.flatMap(formatApproval) },
    findings('Deleted data', plan.deletedData),
    findings('Weakened security', plan.security),
    findings('Cannot be undone', plan.irreversible),
    findings('API downtime', plan.downtime),
    findings('Instance traffic', plan.traffic),
    table(
      'Capabilities',
      ['Capability', 'Now', 'During the change', 'Afterward', 'Lost'],
      plan.capabilities.map(({ name, before, during, after, lost }) =>
        [name, before, during, after, lost.join(', ')].map(String),
      ),
    ),
    { title: 'Manifest changes', format: 'diff', rows: plan.changes.flatMap(formatChange) },
    {
      title: 'Configuration files',
      format: 'diff',
      rows: plan.files.flatMap(({ object, file, diff }) => [`# ${file} in ${object}`].concat(diff)),
    },
    table('Checked at apply', ['Job', 'Reason'], jobs(true)),
    table('Jobs', ['Job', 'Reason'], jobs(false)),
    table(
      'Workloads',
      ['Action', 'Workload', 'Pods', 'Reason'],
      collapsePerNodeRows(
        plan.workloads.map(({ action, object, pods, message }) => [action, object, String(pods), message]),
      ),
    ),
    table(
      'Other objects',
      ['Action', 'Object'],
      collapsePerNodeRows(plan.otherObjects.map(({ action, object }) => [action, object])),
    ),
    table(
      'States',
      ['Resource', 'Workflow', 'States'],
      [...Map.groupBy(plan.paths, ({ resource }) => resource).values()]
        .flat()
        .map(({ resource, workflow = 'Provisioning', states }) => [resource, workflow, states.join(' → ')]),
    ),
    list('Assumptions', plan.result === 'NoChange' ? [] : plan.assumptions),
  ];
  return sections.filter(({ rows }) => rows.length > 0);
}

/** Merges the rows of drain guards that differ only in their node. The second column names the object. */
function collapsePerNodeRows(rows: readonly string[][]): string[][] {
  const generalize = (row: string[]) => row.with(1, withoutNodeName(row[1] ?? ''));
  const groups = Map.groupBy(rows, (row) => generalize(row).join('\n'));
  return rows.flatMap((row) => {
    const general = generalize(row);
    const group = groups.get(general.join('\n')) ?? [];
    if (group.length <= 5) return [row];
    return row === group[0] ? [general.with(1, `${general[1]} (on each of ${group.length} nodes)`)] : [];
  });
}

function formatApproval({ resource, annotation, value, losses }: Plan['approvals'][number]): string[] {
  const purpose = isBackupApproval({ losses }) ? 'upgrade without a backup' : 'accept the loss';
  return [
    `# To ${purpose}, add this annotation to ${resource}. It approves only this change.`,
    '  metadata:',
    '    annotations:',
    `+     ${annotation}: '${value}'`,
  ];
}

function formatChange({ object, action, fields }: Plan['changes'][number]): string[] {
  const lines = fields.flatMap(({ path, before, after }) => {
    const [removed = [], added = []] = [before, after].map((value) =>
      [value ?? []].flat().map((item) => `${path}${Array.isArray(value) ? '[]' : ''}: ${JSON.stringify(item)}`),
    );
    // The unchanged items of a list are omitted, unless only their order changes.
    const kept = new Set(removed).intersection(new Set(added));
    const isReordered = removed.length === added.length && removed.every((line) => kept.has(line));
    const isShown = (line: string): boolean => isReordered || !kept.has(line);
    return removed
      .filter(isShown)
      .map((line) => `- ${line}`)
      .concat(added.filter(isShown).map((line) => `+ ${line}`));
  });
  return [`${{ create: '+', update: '#', delete: '-' }[action]} ${object}`, ...lines];
}
