import { sanitizeForTerminal } from '../../kube/sanitize.ts';
import { formatDuration as formatExactDuration } from '../diagnosis/duration.ts';
import type { KindOutline } from '../../machines/engine/kind-outline.ts';
import type { SuggestedAction } from '../diagnosis/advice.ts';
import {
  describeState,
  findProblemMessage,
  countReadyResources,
  getStatusMessage,
  type ResourceSummary,
} from '../diagnosis/summary.ts';
import { describeChange } from '../../machines/engine/status/run.ts';
import { labelCheckedService, summarizeChecks } from '../diagnosis/checks.ts';
import { formatResourceKey } from '../diagnosis/keys.ts';
import { assessAvailability, groupCauses, listRootCauses, type RootCause } from '../diagnosis/problems.ts';
import { isFault } from '../../machines/engine/status/problem.ts';
import { healthGlyphs, healthLabels, isFailure } from '../diagnosis/health.ts';
import type { CauseDiagnosis, DependencyTree, ResourceDiagnosis } from './diagnosis.ts';
import type { ResourceEntry } from './resource-entries.ts';
import type { PodReport } from './pod-report.ts';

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

/** Formats the output of `kubectl openstack status`: the headline, the resources and the causes that no row shows. */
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
    findProblemMessage(summary) === undefined ? '' : getStatusMessage(summary),
  ]);
  const header = ['  RESOURCE', 'STATE', ...(isAllReady ? [] : ['AVAILABLE']), 'SINCE', 'MESSAGE'];
  const table = formatMessageTable([[...(withNamespace ? ['NAMESPACE'] : []), ...header], ...rows], isWide);
  const hidden = listRootCauses(entries.map(({ summary }) => summary)).filter(
    ({ problem, resource }) => problem.severity !== 'Planned' && !getStatusMessage(resource).includes(problem.message),
  );
  return `${formatHeadline(entries)}\n\n${table}${formatCauseNotes(hidden)}`;
}

/** Formats the checks of each control plane, with the result of each service. */
export function formatChecks(entries: readonly ResourceEntry<KindOutline>[]): string {
  const blocks = entries.flatMap(({ cr, summary }) => {
    const checks = summarizeChecks(cr, summary.health);
    // The checks do not cover every capability.
    if (checks === undefined || (checks.health === 'done' && summary.available === 'False')) return [];
    const services = checks.services.map((each) => `  ${healthGlyphs[each.health]} ${labelCheckedService(each)}`);
    const header = `Checks of ${summary.namespace}/${summary.name}: ${checks.message}`;
    return `\n${[header, ...(services.length === 0 ? [] : [services.join('')])].map(toLine).join('\n')}\n`;
  });
  return blocks.join('');
}

const availabilityLabels = { True: 'yes', False: 'no', Unknown: '?' } as const;

/** Formats one line for each namespace: its availability, what it lacks, and the numbers of causes and resources. */
function formatHeadline(entries: readonly ResourceEntry<KindOutline>[]): string {
  const namespaces = Map.groupBy(
    entries.map(({ summary }) => summary),
    ({ namespace }) => namespace,
  );
  const lines = Array.from(namespaces, ([namespace, summaries]) => {
    const [availability, causes] = [assessAvailability(summaries), listRootCauses(summaries)];
    const capabilities = [...new Set(causes.flatMap((cause) => cause.capabilities))];
    const { problems, changes, warnings } = groupCauses(causes);
    const [ready, total] = [countReadyResources(summaries), summaries.length];
    if (summaries.every(({ staleness }) => staleness !== undefined))
      return `The current status in namespace ${namespace} is unknown. At the last status update, ${ready} of ${total} resources were Ready.`;
    const subject =
      total === 1 ? `${summaries[0]?.kind}/${summaries[0]?.name}` : `The deployment in namespace ${namespace}`;
    const unknown = summaries.filter(({ health }) => health === 'unknown').length;
    const known = countReadyResources(summaries.filter(({ health }) => health !== 'unknown'));
    const found = Object.entries({ 'root cause': problems, 'planned change': changes, warning: warnings });
    const counts = found.flatMap(([noun, { length }]) => (length === 0 ? [] : pluralize(length, noun)));
    return [
      availability === 'unknown' ? `${subject} is not known to be available.` : `${subject} is ${availability}.`,
      ...(capabilities.length > 0 ? [`Missing: ${capabilities.join(', ')}.`] : []),
      ...(counts.length > 0 ? [`Found ${counts.join(', ')}.`] : []),
      known === total && total > 1
        ? `All ${total} resources are Ready.`
        : `${known} of ${pluralize(total, 'resource')} ${total === 1 ? 'is' : 'are'} Ready.`,
      ...(unknown > 0 ? [`The status of ${pluralize(unknown, 'resource')} is unknown.`] : []),
    ].join(' ');
  });
  return lines.map(toLine).join('\n') || 'No custom resources exist yet.';
}

/** Keeps text on one line, so that a quoted error cannot imitate the output around it. */
export function toLine(text: string): string {
  return sanitizeForTerminal(text).replaceAll(/[\n\u2028\u2029]/g, ' ');
}

/** Formats one line for each cause. */
export function formatCauseNotes(causes: readonly RootCause[]): string {
  const lines = causes.map(({ problem, resource: { kind, name } }) =>
    toLine(`${isFault(problem) ? 'Fault' : problem.severity}: ${kind}/${name}: ${problem.message}`),
  );
  return lines.length === 0 ? '' : `\n${lines.join('\n')}\n`;
}

/** Formats the diagnosis of one resource, including its steps and all of its root causes. */
export function formatDiagnosis(diagnosis: ResourceDiagnosis, now: number): string {
  const steps = formatTable(
    diagnosis.steps.map(({ name, health, message }) => [
      `  ${healthGlyphs[health]} ${name}`,
      message === diagnosis.message ? '(see above)' : message,
    ]),
  );
  const others = diagnosis.otherCauses.map((cause) => {
    const details = formatDiagnosisDetails({ ...cause, message: cause.problem.message }, now);
    return `${toLine(`Also in ${cause.resource}: ${cause.problem.message}`)}\n${details}`;
  });
  return joinBlocks([formatDiagnosisHeader(diagnosis, now), steps, formatDiagnosisDetails(diagnosis, now), ...others]);
}

/** Formats the headline and one block for each root cause. */
export function formatRootCauses(
  roots: readonly ResourceDiagnosis[],
  entries: readonly ResourceEntry<KindOutline>[],
  now: number,
): string {
  const blocks = roots.map((each) => `${formatDiagnosisHeader(each, now)}\n${formatDiagnosisDetails(each, now)}`);
  return joinBlocks([formatHeadline(entries), ...blocks]);
}

function joinBlocks(blocks: readonly string[]): string {
  return `${blocks.flatMap((block) => block.trimEnd() || []).join('\n\n')}\n`;
}

function formatDiagnosisHeader(
  { health, kind, name, since, available, failures, retryAt, message, ...rest }: ResourceDiagnosis,
  now: number,
): string {
  const duration = since === undefined ? '' : ` for ${formatDuration(now - Date.parse(since))}`;
  // A resource does not know the faults that its owner finds in it.
  const state = isFailure(health) && rest.state === 'Ready' ? '' : `, in state ${describeState(rest)}${duration}`;
  const retryInMs = retryAt === undefined ? undefined : Date.parse(retryAt) - now;
  const retry =
    retryInMs === undefined ? '' : retryInMs > 0 ? `, next attempt in ${formatDuration(retryInMs)}` : ', retrying now';
  const availability = health !== 'done' && available === 'True' ? ', still available' : '';
  const attempts = failures > 0 ? ` (${pluralize(failures, 'failed attempt')}${retry})` : '';
  const header = `${healthGlyphs[health]} ${kind}/${name}  ${healthLabels[health]}${state}${availability}${attempts}`;
  return `${toLine(header)}\n${toLine(message)}`;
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

function describeRecovery({ root, problem, isPaused }: Partial<CauseDiagnosis>): string | undefined {
  if (root === undefined || problem === undefined || ['Warning', 'Unknown'].includes(problem.severity))
    return undefined;
  if (isPaused === true) return 'Reconciliation is paused, so the operator repairs nothing until it is resumed.';
  if (root.needs !== 'Wait' || !isFault(problem)) return recoveryMessages[root.needs];
  return root.reason === 'Degraded' ? recoveryMessages.UnreadyPod : 'The operator continues after the fault has ended.';
}

type Details = Partial<CauseDiagnosis> & Pick<ResourceDiagnosis, 'message' | 'workflows' | 'rollback'>;

/** Formats a root cause, its consequences and the suggested action. */
function formatDiagnosisDetails(diagnosis: Details, now: number): string {
  const { problem, root, pod, blocks, sameCause, capabilities, advice } = diagnosis;
  const rows: DetailRow[] = [
    ...(diagnosis.workflows ?? []).map(workflowDetailRow),
    ['Blocked by:', diagnosis.chain?.join(' → ')],
    ['Cause:', diagnosis.message.includes(problem?.message ?? '') ? undefined : problem?.message],
    ['Missing:', capabilities?.join(', ')],
    ['Gate:', root?.gate],
    ['Since:', root && formatTimeWithAge(root.since, now)],
    ...(pod === undefined ? [] : podDetailRows(pod, now)),
    ['Last change:', formatSuspectedChange(diagnosis, now)],
    ['Recovery:', describeRecovery(diagnosis)],
    ['Rollback:', diagnosis.rollback],
    ['Same cause:', sameCause?.join(', ')],
    ['Blocks:', blocks?.join(', ')],
  ];
  const details = formatTable(rows.flatMap(([name, value]) => (value ? [[`  ${name}`, value]] : [])));
  return advice === undefined ? details : `${details && `${details}\n`}${formatAdvice(advice)}`;
}

/** Formats a suggested action with its commands. */
export function formatAdvice({ description, commands }: SuggestedAction, indent = ''): string {
  const lines = [`Suggested action: ${description}`, ...commands.map((command) => `  ${command}`)];
  return lines.map((line) => `${indent}${toLine(line)}\n`).join('');
}

/** A label and its value. A row without a value is omitted. */
type DetailRow = [string, string | undefined];

function workflowDetailRow(workflow: NonNullable<ResourceDiagnosis['workflows']>[number]): DetailRow {
  const { name, state, category, step, total, message } = workflow;
  return [`${name}:`, `${state} (${category === 'fault' ? 'fault' : `step ${step} of ${total}`}). ${message}`];
}

function podDetailRows(pod: PodReport, now: number): DetailRow[] {
  const { lastTermination: exit, restarts, container, nextRestartAt = '', deletionTimestamp = '', probe } = pod;
  const formatFuture = (at: string): string | undefined =>
    Date.parse(at) > now ? `${at.slice(11)} (in ${formatDuration(Date.parse(at) - now)})` : undefined;
  const code = `exit code ${exit?.exitCode}${exit?.reason === 'OOMKilled' ? ' (out of memory)' : ''}`;
  const gracePeriodEnd = formatFuture(deletionTimestamp);
  return [
    [
      'Last exit:',
      exit && `${formatTimeWithAge(exit.at, now)}, ${code}, ${pluralize(restarts, 'restart')}, container ${container}`,
    ],
    ['Next restart:', formatFuture(nextRestartAt)],
    ['Terminating:', gracePeriodEnd && `The grace period of the Pod expires at ${gracePeriodEnd}.`],
    [
      'Probe failure:',
      probe && `${formatTimeWithAge(probe.at, now)}, ${pluralize(probe.count, 'time')}: ${probe.message}`,
    ],
  ];
}

function formatSuspectedChange({ changed, problem }: Details, now: number): string | undefined {
  if (changed === undefined || problem === undefined) return undefined;
  const change = `${describeChange(changed)} of ${changed.resource} at ${formatTimeWithAge(changed.time, now)}.`;
  return isFault(problem) ? `${change} The fault began during this change, so consider reverting it.` : change;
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

/** Formats the output of `kubectl openstack trace` as an indented tree. */
export function formatDependencyTree(tree: DependencyTree, indent = ''): string {
  const { kind, name, health, state, waitingFor, children, blockedBy } = tree;
  const childIndent = `${indent}   `;
  const waitingText = waitingFor === undefined ? '' : `  ${waitingFor}`;
  const glyph = healthGlyphs[health ?? 'failed'];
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
  const blockerLine = blockedBy === undefined ? '' : `${childIndent}${glyph} ${toLine(blockedBy)}\n`;
  return `${indent}${toLine(header)}\n${lines.join('')}${blockerLine}`;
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
    `${healthGlyphs[summary.health]} ${formatName(summary)}  ${describeState(summary)}  ${findProblemMessage(summary) ?? ''}`.trimEnd();
  const previousLines = new Set(before.map(formatLine));
  const remainingKeys = new Set(after.map(({ summary }) => formatResourceKey(summary)));
  const lines = [
    ...before
      .filter(({ summary }) => !remainingKeys.has(formatResourceKey(summary)))
      .map(({ summary }) => `  ${formatName(summary)}  deleted`),
    ...after.map(formatLine).filter((line) => !previousLines.has(line)),
    ...(after.length > 0 &&
    after.every(({ summary }) => !summary.staleness && summary.problems.every(({ severity }) => severity === 'Warning'))
      ? [`  ${formatHeadline(after)}`]
      : []),
  ];
  return lines.map((line) => `${at} ${toLine(line)}\n`).join('');
}

/** Aligns rows in columns and removes control characters. The last column is not padded. */
export function formatTable(rows: readonly (readonly string[])[]): string {
  const sanitized = rows.map((row) => row.map(toLine));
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
