import { sanitizeForTerminal } from '../../kube/sanitize.ts';
import { formatDuration as formatExactDuration } from '../diagnosis/duration.ts';
import type { KindOutline } from '../../machines/engine/kind-outline.ts';
import type { SuggestedAction } from '../diagnosis/advice.ts';
import {
  describeState,
  isUnreadyOrOutdated,
  countReadyResources,
  getStatusMessage,
  type ResourceSummary,
} from '../diagnosis/summary.ts';
import { describeChange } from '../../machines/engine/status/run.ts';
import { labelCheckedService, summarizeChecks } from '../diagnosis/checks.ts';
import { formatResourceKey } from '../diagnosis/keys.ts';
import { healthGlyphs, healthLabels, type ResourceHealth } from '../diagnosis/health.ts';
import type { DependencyTree, ResourceDiagnosis } from './diagnosis.ts';
import type { ResourceEntry } from './resource-entries.ts';
import type { OperatorHealth } from './operator-health.ts';

interface TableLayout {
  readonly withNamespace: boolean;
  /** True with `-o wide`, which prints messages in full instead of truncating them. */
  readonly isWide: boolean;
}

/** The maximum number of message characters that a table shows without `-o wide`. */
const maxMessageLength = 100;

/** Formats a table whose last column holds messages, and truncates them unless `isWide` is set. */
export function formatMessageTable(rows: readonly (readonly string[])[], isWide: boolean): string {
  const isTooLong = (row: readonly string[]): boolean => (row.at(-1) ?? '').length > maxMessageLength;
  if (isWide || !rows.some(isTooLong)) return formatTable(rows);
  const truncate = (row: readonly string[]): readonly string[] =>
    isTooLong(row) ? [...row.slice(0, -1), `${row.at(-1)?.slice(0, maxMessageLength - 1)}…`] : row;
  return formatTable(rows.map(truncate)) + '\nTo show the full messages, use -o wide.\n';
}

/** Formats a count with its noun, such as `1 object` or `2 objects`. */
export function pluralize(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

/** Formats the output of `kubectl openstack status`: a summary line and one row for each resource. */
export function formatStatusTable(
  entries: readonly ResourceEntry<KindOutline>[],
  now: number,
  { withNamespace, isWide }: TableLayout,
): string {
  const isAllReady = entries.every(({ summary }) => summary.ready === 'True' && summary.available !== 'False');
  const rows = entries.map(({ kind, summary }) => [
    ...(withNamespace ? [summary.namespace] : []),
    `${healthGlyphs[summary.health]} ${summary.kind}/${summary.name}`,
    describeState(summary),
    ...(isAllReady ? [] : [kind.plan.operation === undefined ? availabilityLabels[summary.available] : '']),
    summary.since === undefined ? '' : `${formatDuration(now - Date.parse(summary.since))} ago`,
    isUnreadyOrOutdated(summary) || summary.activity !== undefined ? getStatusMessage(summary) : '',
  ]);
  const header = ['  RESOURCE', 'STATE', ...(isAllReady ? [] : ['AVAILABLE']), 'SINCE', 'MESSAGE'];
  return `${formatHeadline(entries)}\n\n${formatMessageTable([[...(withNamespace ? ['NAMESPACE'] : []), ...header], ...rows], isWide)}`;
}

/** Formats the checks of each control plane, with the result of each service. */
export function formatChecks(entries: readonly ResourceEntry<KindOutline>[]): string {
  const blocks = entries.flatMap(({ cr, summary }) => {
    const checks = summarizeChecks(cr, summary.health);
    if (checks === undefined) return [];
    const services = checks.services.map((each) => `  ${healthGlyphs[each.health]} ${labelCheckedService(each)}`);
    const header = `Checks of ${summary.namespace}/${summary.name}: ${checks.message}`;
    return `${[header, ...(services.length === 0 ? [] : [services.join('')])].join('\n')}\n\n`;
  });
  return sanitizeForTerminal(blocks.join(''));
}

const availabilityLabels = { True: 'yes', False: 'no', Unknown: '?' } as const;

/** Summarizes how many resources are Ready. Resources with unknown health are counted separately. */
function formatHeadline(entries: readonly ResourceEntry<KindOutline>[]): string {
  const summaries = entries.map(({ summary }) => summary);
  const known = summaries.filter(({ health }) => health !== 'unknown');
  const [ready, total] = [countReadyResources(known), summaries.length];
  if (total === 0) return 'No custom resources exist yet.';
  const lastReady = countReadyResources(summaries);
  if (known.length === 0)
    return `The current status of the custom resources is unknown. At the last status update, ${lastReady} of ${total} were Ready.`;
  const serving = known.filter((summary) => summary.ready !== 'True' && summary.available === 'True').length;
  const changing = known.filter(({ activity }) => activity !== undefined).length;
  const scaledDown = known.filter(({ available }) => available === 'False').length;
  return [
    ready === total && total > 1
      ? `All ${total} resources are Ready.`
      : `${ready} of ${pluralize(total, 'resource')} ${total === 1 ? 'is' : 'are'} Ready.`,
    ...(changing > 0 ? [`A planned change is in progress on ${pluralize(changing, 'resource')}.`] : []),
    ...(serving > 0 ? [`${pluralize(serving, 'resource')} can still serve requests despite not being Ready.`] : []),
    ...(known.length < total ? [`The status of ${pluralize(total - known.length, 'resource')} is unknown.`] : []),
    ...(ready === total && scaledDown > 0
      ? [`${pluralize(scaledDown, 'resource')} cannot serve requests, because a workload is scaled to zero replicas.`]
      : []),
  ].join(' ');
}

/**
 * Formats one `Note:` line for each capability that the control plane lacks. These lines appear even if all resources
 * are Ready.
 */
export function formatMissingCapabilities(messages: readonly string[]): string {
  return messages.length === 0 ? '' : `\n${messages.map((line) => `Note: ${sanitizeForTerminal(line)}\n`).join('')}`;
}

/** Formats the diagnosis of one resource, including its steps. */
export function formatDiagnosis(diagnosis: ResourceDiagnosis, now: number): string {
  const steps = formatTable(
    diagnosis.steps.map(({ name, done, message }) => [
      `  ${healthGlyphs[done ? 'done' : diagnosis.activity === undefined ? 'failed' : 'active']} ${name}`,
      message === diagnosis.message ? '(see above)' : message,
    ]),
  );
  return (
    sanitizeForTerminal(
      [formatDiagnosisHeader(diagnosis, now), diagnosis.message, '', steps, formatDiagnosisDetails(diagnosis, now)]
        .join('\n')
        .trimEnd(),
    ) + '\n'
  );
}

/** Formats one block for each root cause, including the resources that it blocks. */
export function formatRootCauses(
  roots: readonly ResourceDiagnosis[],
  entries: readonly ResourceEntry<KindOutline>[],
  now: number,
): string {
  if (roots.length === 0) return `${formatHeadline(entries)}\n`;
  const causes = `Found ${pluralize(roots.length, 'root cause')}${roots.length === 1 ? '' : ', most urgent first'}.`;
  const blocks = roots.map((diagnosis) =>
    [formatDiagnosisHeader(diagnosis, now), diagnosis.message, formatDiagnosisDetails(diagnosis, now)]
      .join('\n')
      .trimEnd(),
  );
  return sanitizeForTerminal([`${formatHeadline(entries)} ${causes}`, ...blocks].join('\n\n')) + '\n';
}

function formatDiagnosisHeader(
  { health, kind, name, since, available, failures, retryAt, ...rest }: ResourceDiagnosis,
  now: number,
): string {
  const duration = since === undefined ? '' : ` for ${formatDuration(now - Date.parse(since))}`;
  const retryInMs = retryAt === undefined ? undefined : Date.parse(retryAt) - now;
  const retry =
    retryInMs === undefined ? '' : retryInMs > 0 ? `, next attempt in ${formatDuration(retryInMs)}` : ', retrying now';
  const availability = health !== 'done' && available === 'True' ? ', still available' : '';
  const attempts = failures > 0 ? ` (${pluralize(failures, 'failed attempt')}${retry})` : '';
  return `${healthGlyphs[health]} ${kind}/${name}  ${healthLabels[health]}, in state ${describeState(rest)}${duration}${availability}${attempts}`;
}

const recoveryMessages = {
  Wait: 'The operator is waiting for an operation, such as a rollout or a Job, to finish and then continues automatically. No action is required.',
  Dependency:
    'This custom resource is waiting for another custom resource that it depends on. The operator continues automatically after that dependency recovers.',
  Retry: 'The operator retries automatically. If the error persists, you must fix its cause.',
  UserAction: 'Manual action is required.',
  UnreadyPod:
    'The operator does not restart an unready Pod. Kubernetes restarts it only if it exits or fails a liveness probe. If the Pod does not recover, fix the cause or delete the Pod.',
} as const;

function describeRecovery({ root, health }: ResourceDiagnosis): string | undefined {
  if (root?.needs !== 'Wait' || health !== 'failed') return root && recoveryMessages[root.needs];
  return recoveryMessages[root.reason === 'Degraded' ? 'UnreadyPod' : 'Retry'];
}

/** Formats the root cause, the blocked resources and the suggested action. */
function formatDiagnosisDetails(diagnosis: ResourceDiagnosis, now: number): string {
  const { cause, root, pod, blocks, sameCause, advice } = diagnosis;
  const rows: DetailRow[] = [
    ...(diagnosis.workflows ?? []).map(workflowDetailRow),
    ['Unavailable:', diagnosis.outage],
    ['Blocked by:', formatCauseChain(diagnosis)],
    ['Cause:', diagnosis.message.includes(cause?.message ?? '') ? undefined : cause?.message],
    ['Gate:', root?.gate],
    ['Since:', root && formatTimeWithAge(root.since, now)],
    ...(pod === undefined ? [] : podDetailRows(pod, now)),
    ['Last change:', formatRecentChange(diagnosis, now)],
    ['Recovery:', describeRecovery(diagnosis)],
    ['Rollback:', diagnosis.rollback],
    ['Same cause:', sameCause.length === 0 ? undefined : sameCause.join(', ')],
    ['Blocks:', blocks.length === 0 ? undefined : blocks.join(', ')],
  ];
  const details = formatTable(rows.flatMap(([name, value]) => (value === undefined ? [] : [[`  ${name}`, value]])));
  const suggestion =
    advice === undefined
      ? ''
      : [`Suggested action: ${advice.description}`, ...advice.commands.map((line) => `  ${line}`)].join('\n');
  return [details, suggestion].filter((part) => part !== '').join('\n');
}

/**
 * Formats the chain of objects that leads from a blocked resource to its root cause. Returns undefined if the resource
 * itself is the root cause.
 */
function formatCauseChain({
  cause,
  root,
  pod,
  ...self
}: Pick<ResourceDiagnosis, 'kind' | 'name' | 'cause' | 'root' | 'pod'>): string | undefined {
  if (root === undefined) return undefined;
  const causeChain = [
    ...[...(cause?.chain ?? []), root].map(({ kind, name }) => `${kind}/${name}`),
    ...(pod === undefined ? [] : [`Pod/${pod.name}`]),
    ...(pod?.unreachableNode === undefined ? [] : [`Node/${pod.unreachableNode.name}`]),
  ];
  return causeChain.at(-1) === `${self.kind}/${self.name}` ? undefined : [...new Set(causeChain)].join(' → ');
}

/** A label and its value. A row without a value is omitted. */
type DetailRow = [string, string | undefined];

function workflowDetailRow(workflow: NonNullable<ResourceDiagnosis['workflows']>[number]): DetailRow {
  const { name, state, category, step, total, message } = workflow;
  return [`${name}:`, `${state} (${category === 'fault' ? 'fault' : `step ${step} of ${total}`}). ${message}`];
}

function podDetailRows(pod: NonNullable<ResourceDiagnosis['pod']>, now: number): DetailRow[] {
  return [
    [
      'Last exit:',
      pod.lastTermination &&
        `${formatTimeWithAge(pod.lastTermination.at, now)}, exit code ${pod.lastTermination.exitCode}${pod.lastTermination.reason === 'OOMKilled' ? ' (out of memory)' : ''}, ${pluralize(pod.restarts, 'restart')}${pod.container === undefined ? '' : `, container ${pod.container}`}`,
    ],
    ['Terminating:', pod.deletionTimestamp && formatGracePeriod(pod.deletionTimestamp, now)],
    [
      'Probe failure:',
      pod.probe &&
        `${formatTimeWithAge(pod.probe.at, now)}, ${pluralize(pod.probe.count, 'time')}: ${pod.probe.message}`,
    ],
    ['Node:', pod.unreachableNode && `Unreachable since ${formatTimeWithAge(pod.unreachableNode.since, now)}`],
  ];
}

function formatGracePeriod(at: string, now: number): string {
  return Date.parse(at) <= now
    ? `The Pod still exists, although its termination grace period ended at ${formatTimeWithAge(at, now)}.`
    : `The Pod is terminating, and its grace period expires at ${at.slice(11)}.`;
}

/**
 * Describes the last edit, and how much later the resource stopped being Ready. This helps the user tell a faulty
 * change from an unrelated outage.
 */
function formatRecentChange(
  { wasReadyUntil, changed }: Pick<ResourceDiagnosis, 'wasReadyUntil' | 'changed'>,
  now: number,
): string | undefined {
  if (wasReadyUntil === undefined) return undefined;
  const failure = `The custom resource stopped being Ready at ${formatTimeWithAge(wasReadyUntil, now)}`;
  if (changed === undefined) return `${failure}. The recorded history has no change.`;
  const change = `${describeChange(changed)} of ${changed.resource} at ${formatTimeWithAge(changed.time, now)}.`;
  const leadTimeMs = Date.parse(wasReadyUntil) - Date.parse(changed.time);
  return leadTimeMs < 1000 ? change : `${change} ${failure}, ${formatDuration(leadTimeMs)} later.`;
}

/** Formats a timestamp as `12:34:56Z (5m0s ago)`. Includes the date if the timestamp is at least 20 hours old. */
export function formatTimeWithAge(at: string, now: number): string {
  const ms = Date.parse(at);
  if (Number.isNaN(ms)) return 'an unknown time';
  const text = new Date(ms).toISOString();
  const isToday = now - ms < 20 * 3_600_000;
  return `${isToday ? text.slice(11, 19) : text.slice(0, 19).replace('T', ' ')}Z (${formatDuration(now - ms)} ago)`;
}

/** Formats the age of the operator's last Lease renewal. Returns an empty string if the time is unknown. */
export function formatOperatorHeartbeat(at: string | undefined, now: number): string {
  if (at === undefined) return '';
  const duration = formatDuration(Math.max(0, now - Date.parse(at)));
  return `\nThe operator is running (last heartbeat ${duration} ago).\n`;
}

export function formatLeaseForbiddenWarning(operatorNamespace: string): string {
  return `Warning: Could not check whether the operator is running, because you do not have permission to get its Lease in namespace ${sanitizeForTerminal(operatorNamespace)}.\n\n`;
}

/** Formats the warning that the operator is not running and the statuses may be stale. */
export function formatOperatorDownWarning(
  operatorHealth: OperatorHealth,
  advice: SuggestedAction,
  now: number,
): string {
  const since = operatorHealth.state === 'unresponsive' ? operatorHealth.since : undefined;
  const heartbeatTime = since === undefined ? undefined : formatTimeWithAge(since, now);
  const warning =
    heartbeatTime !== undefined
      ? `The last heartbeat of the operator was at ${heartbeatTime}. The status of the custom resources may be out of date.`
      : 'The operator has never run in this cluster, so the status of the custom resources is not being updated.';
  return sanitizeForTerminal(
    [
      `Warning: ${warning}`,
      `  Suggested action: ${advice.description}`,
      ...advice.commands.map((line) => `    ${line}`),
      '',
      '',
    ].join('\n'),
  );
}

/** Formats the output of `kubectl openstack trace` as an indented tree. */
export function formatDependencyTree(tree: DependencyTree, indent = ''): string {
  const { kind, name, health, state, waitingFor, children, blockedBy } = tree;
  const childIndent = `${indent}   `;
  const waitingText = waitingFor === undefined ? '' : `  ${waitingFor}`;
  const glyph = healthGlyphs[(health ?? 'failed') as ResourceHealth];
  const header = !tree.exists
    ? tree.step === undefined
      ? `${glyph} ${kind}/${name}  does not exist`
      : `  ${kind}/${name}  not created yet`
    : `${glyph} ${kind}/${name}  ${tree.repeated === true ? '(see above)' : `${state}${waitingText}`}`;
  const lines = children.map((child, index) => {
    const startsNewStep = child.step !== undefined && child.step !== children[index - 1]?.step;
    const title = startsNewStep ? `${childIndent}${child.step}\n` : '';
    return `${title}${formatDependencyTree(child, child.step === undefined ? childIndent : `${childIndent}   `)}`;
  });
  const blockerLine = blockedBy === undefined ? '' : `${childIndent}${glyph} ${sanitizeForTerminal(blockedBy)}\n`;
  return `${indent}${sanitizeForTerminal(header)}\n${lines.join('')}${blockerLine}`;
}

/** Formats one timestamped line for each resource that changed or was deleted between two listings. */
export function formatStatusChanges(
  before: readonly ResourceEntry<KindOutline>[],
  after: readonly ResourceEntry<KindOutline>[],
  now: number,
  withNamespace: boolean,
): string {
  const at = new Date(now).toISOString().slice(11, 19);
  const formatName = ({ namespace, kind, name }: ResourceSummary): string =>
    `${withNamespace ? `${namespace}  ` : ''}${kind}/${name}`;
  const formatLine = ({ summary }: ResourceEntry<KindOutline>): string =>
    `${healthGlyphs[summary.health]} ${formatName(summary)}  ${describeState(summary)}${summary.waitingFor === undefined ? '' : `  ${summary.waitingFor}`}`;
  const previousLines = new Set(before.map(formatLine));
  const remainingKeys = new Set(after.map(({ summary }) => formatResourceKey(summary)));
  const lines = [
    ...before
      .filter(({ summary }) => !remainingKeys.has(formatResourceKey(summary)))
      .map(({ summary }) => `  ${formatName(summary)}  deleted`),
    ...after.map(formatLine).filter((line) => !previousLines.has(line)),
    ...(after.length > 0 &&
    after.every(({ summary: { ready, health, activity } }) => ready === 'True' && health !== 'unknown' && !activity)
      ? [`  ${formatHeadline(after)}`]
      : []),
  ];
  return lines.map((line) => `${at} ${sanitizeForTerminal(line).replaceAll('\n', ' ')}\n`).join('');
}

/** Aligns rows in columns and removes control characters. The last column is not padded. */
export function formatTable(rows: readonly (readonly string[])[]): string {
  const sanitized = rows.map((row) => row.map((cell) => sanitizeForTerminal(cell).replaceAll('\n', ' ')));
  const widths = (sanitized[0] ?? []).map((_, column) =>
    Math.max(...sanitized.map((row) => [...(row[column] ?? '')].length)),
  );
  return sanitized
    .map((row) =>
      row
        .map((cell, column) =>
          column === row.length - 1 ? cell : cell + ' '.repeat((widths[column] ?? 0) - [...cell].length),
        )
        .join('   ')
        .trimEnd(),
    )
    .map((line) => `${line}\n`)
    .join('');
}

/** Formats milliseconds with at most two units, such as `45s`, `3m20s` or `2d4h`. */
export function formatDuration(ms: number): string {
  return formatExactDuration(ms, true);
}
