import { plain } from '../kube/plain.ts';
import type { Advice } from '../web/advice.ts';
import type { Happening } from '../web/past/happenings.ts';
import { isOpen, readyIn, messageOf, type Summary } from '../web/instances.ts';
import { keyFor } from '../web/keys.ts';
import { glyphs, words, type Health } from '../web/health.ts';
import type { Trace, Why } from './answers.ts';
import type { Entry } from './cloud.ts';
import type { Pulse } from './operator.ts';

interface TableLayout {
  readonly withNamespace: boolean;
  /** Do not truncate messages. */
  readonly isWide: boolean;
}

/** Characters of a message that a table shows without `-o wide`. */
const maxMessageLength = 100;

/** Formats a table whose last column holds messages, and truncates them unless `isWide` is set. */
function messageTable(rows: readonly (readonly string[])[], isWide: boolean): string {
  const isTooLong = (row: readonly string[]): boolean => (row.at(-1) ?? '').length > maxMessageLength;
  if (isWide || !rows.some(isTooLong)) return table(rows);
  const truncate = (row: readonly string[]): readonly string[] =>
    isTooLong(row) ? [...row.slice(0, -1), `${row.at(-1)?.slice(0, maxMessageLength - 1)}…`] : row;
  return `${table(rows.map(truncate))}\nTo show the full messages, use -o wide.\n`;
}

/** Returns `1 object` or `2 objects`. */
export function plural(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

export function statusText(entries: readonly Entry[], now: number, { withNamespace, isWide }: TableLayout): string {
  const isAllReady = entries.every(({ summary }) => summary.ready === 'True' && summary.available !== 'False');
  const rows = entries.map(({ summary }) => [
    ...(withNamespace ? [summary.namespace] : []),
    `${glyphs[summary.health]} ${summary.kind}/${summary.name}`,
    summary.state,
    ...(isAllReady ? [] : [answers[summary.available]]),
    summary.since === undefined ? '' : `${span(now - Date.parse(summary.since))} ago`,
    isOpen(summary) ? messageOf(summary) : '',
  ]);
  const head = ['  RESOURCE', 'STATE', ...(isAllReady ? [] : ['AVAILABLE']), 'SINCE', 'MESSAGE'];
  return `${headlineOf(entries)}\n\n${messageTable([[...(withNamespace ? ['NAMESPACE'] : []), ...head], ...rows], isWide)}`;
}

const answers = { True: 'yes', False: 'no', Unknown: '?' } as const;

/** What nobody has looked at counts neither way. */
function headlineOf(entries: readonly Entry[]): string {
  const summaries = entries.map(({ summary }) => summary);
  const known = summaries.filter(({ health }) => health !== 'unknown');
  const [ready, all] = [readyIn(known), summaries.length];
  if (all === 0) return 'No OpenStack resources exist yet.';
  if (known.length === 0)
    return `The current status is unknown. At the last update, ${readyIn(summaries)} of ${all} resources were Ready.`;
  const serving = known.filter((summary) => summary.ready !== 'True' && summary.available === 'True').length;
  const scaledDown = known.filter(({ available }) => available === 'False').length;
  const verb = (count: number): string => (count === 1 ? 'is' : 'are');
  return [
    ready === all && all > 1
      ? `All ${all} resources are Ready.`
      : `${ready} of ${plural(all, 'resource')} ${verb(all)} Ready.`,
    ...(serving > 0 ? [`${serving} ${verb(serving)} not Ready but can still serve requests.`] : []),
    ...(known.length < all ? [`The status of ${plural(all - known.length, 'resource')} is unknown.`] : []),
    ...(ready === all && scaledDown > 0
      ? [`${scaledDown} ${verb(scaledDown)} unavailable because a component is scaled to zero.`]
      : []),
  ].join(' ');
}

/** Told also where all is Ready. */
export function lacksText(lacks: readonly string[]): string {
  return lacks.length === 0 ? '' : `\n${lacks.map((line) => `Note: ${plain(line)}\n`).join('')}`;
}

/** Of one resource, with its steps. */
export function whyText(why: Why, now: number): string {
  const steps = table(
    why.steps.map(({ name, done, message }) => [
      `  ${done ? glyphs.done : glyphs.failed} ${name}`,
      message === why.message ? '(see above)' : message,
    ]),
  );
  return plain([headOf(why, now), why.message, '', steps, restOf(why, now)].join('\n').trimEnd()) + '\n';
}

/** Of a whole cloud: a block for each cause, with all that it holds up. */
export function whyAllText(roots: readonly Why[], entries: readonly Entry[], now: number): string {
  if (roots.length === 0) return `${headlineOf(entries)}\n`;
  const causes = `Found ${plural(roots.length, 'root cause')}${roots.length === 1 ? '' : ', most urgent first'}.`;
  const blocks = roots.map((why) => [headOf(why, now), why.message, restOf(why, now)].join('\n').trimEnd());
  return plain([`${headlineOf(entries)} ${causes}`, ...blocks].join('\n\n')) + '\n';
}

function headOf({ health, kind, name, state, since, available, failures, retryAt }: Why, now: number): string {
  const time = since === undefined ? '' : ` for ${span(now - Date.parse(since))}`;
  const left = retryAt === undefined ? undefined : Date.parse(retryAt) - now;
  const retry = left === undefined ? '' : left > 0 ? `, next attempt in ${span(left)}` : ', retrying now';
  const serves = health !== 'done' && available === 'True' ? ', still available' : '';
  const tries = failures > 0 ? ` (${plural(failures, 'failed attempt')}${retry})` : '';
  return `${glyphs[health]} ${kind}/${name}  ${words[health]}, in state ${state}${time}${serves}${tries}`;
}

const acts = {
  Wait: 'The operator continues automatically. No action is required.',
  Dependency: 'The operator continues automatically after the problem with the dependency is resolved.',
  Retry: 'The operator keeps retrying the failed operation until the cause is fixed.',
  UserAction: 'Manual action is required.',
} as const;

/** What is behind it, whom it holds up, and what to do. */
function restOf({ cause, root, pod, blocks, similar, advice, ...why }: Why, now: number): string {
  const way = [
    ...[...(cause?.through ?? []), ...(root === undefined ? [] : [root])].map(({ kind, name }) => `${kind}/${name}`),
    ...(pod === undefined ? [] : [`Pod/${pod.name}`]),
    ...(pod?.lostNode === undefined ? [] : [`Node/${pod.lostNode.name}`]),
  ];
  const rows: [string, string | undefined][] = [
    [
      'Blocked by:',
      root === undefined || way.at(-1) === `${why.kind}/${why.name}` ? undefined : [...new Set(way)].join(' → '),
    ],
    ['Cause:', why.message.includes(cause?.message ?? '') ? undefined : cause?.message],
    ['Since:', root === undefined ? undefined : when(root.since, now)],
    [
      'Last exit:',
      pod?.ended &&
        `${when(pod.ended.at, now)}, exit code ${pod.ended.exitCode}${pod.ended.reason === 'OOMKilled' ? ' (out of memory)' : ''}, ${plural(pod.restarts, 'restart')}${pod.container === undefined ? '' : `, container ${pod.container}`}`,
    ],
    ['Terminating:', pod?.endsSince && endText(pod.endsSince, now)],
    [
      'Probe failure:',
      pod?.probe && `${when(pod.probe.at, now)}, ${plural(pod.probe.count, 'time')}: ${pod.probe.message}`,
    ],
    ['Node:', pod?.lostNode && `Unreachable since ${when(pod.lostNode.since, now)}`],
    ['Recent change:', changeText(why, now)],
    [
      'Recovery:',
      root === undefined ? undefined : acts[root.needs === 'Wait' && why.health === 'failed' ? 'Retry' : root.needs],
    ],
    ['Same cause:', similar.length === 0 ? undefined : similar.join(', ')],
    ['Blocks:', blocks.length === 0 ? undefined : blocks.join(', ')],
  ];
  const told = table(rows.flatMap(([name, value]) => (value === undefined ? [] : [[`  ${name}`, value]])));
  const todo =
    advice === undefined
      ? ''
      : [`Suggested action: ${advice.description}`, ...advice.commands.map((line) => `  ${line}`)].join('\n');
  return [told, todo].filter((part) => part !== '').join('\n');
}

function endText(at: string, now: number): string {
  const isDue = Date.parse(at) <= now;
  return isDue
    ? `The termination grace period ended at ${when(at, now)}, but the Pod still exists.`
    : `The termination grace period of the Pod ends at ${at.slice(11)}.`;
}

/** Whether it is an outage or the work of somebody who changed something. */
function changeText(
  { wasReadyUntil, changed }: Pick<Why, 'wasReadyUntil' | 'changed'>,
  now: number,
): string | undefined {
  if (wasReadyUntil === undefined) return undefined;
  const before = changed === undefined ? Infinity : Date.parse(wasReadyUntil) - Date.parse(changed.at);
  if (changed === undefined || before > recentMs)
    return `No recent spec change. The custom resource was Ready until ${when(wasReadyUntil, now)}.`;
  const how = before < 0 ? `at ${when(changed.at, now)}` : `${span(before)} before the resource became not Ready`;
  return `${changed.what === 'spec' ? 'The spec was changed' : 'A rotation was requested'} by ${changed.by} ${how}.`;
}

/** A change may take so long to show. */
const recentMs = 10 * 60_000;

/** A moment, and how long ago that is. */
export function when(at: string, now: number): string {
  const ms = Date.parse(at);
  if (Number.isNaN(ms)) return 'an unknown time';
  const text = new Date(ms).toISOString();
  const isToday = now - ms < 20 * 3_600_000;
  return `${isToday ? text.slice(11, 19) : text.slice(0, 19).replace('T', ' ')}Z (${span(now - ms)} ago)`;
}

export function heardText(at: string | undefined, now: number): string {
  return at === undefined
    ? ''
    : `\nThe operator is running (last heartbeat ${span(Math.max(0, now - Date.parse(at)))} ago).\n`;
}

export function unreadText(home: string): string {
  return `Warning: Could not check whether the operator is running, because you do not have permission to get its Lease in namespace ${plain(home)}.\n\n`;
}

/** Nobody keeps these statuses up to date. */
export function silenceText(pulse: Pulse, advice: Advice, now: number): string {
  const says =
    pulse.is === 'silent' && pulse.since !== undefined
      ? `The last heartbeat of the operator was at ${when(pulse.since, now)}. The status below may be out of date.`
      : 'No operator has run in this cluster, so the status below is not being updated.';
  return plain(
    [
      `Warning: ${says}`,
      `  Suggested action: ${advice.description}`,
      ...advice.commands.map((line) => `    ${line}`),
      '',
      '',
    ].join('\n'),
  );
}

export function traceText(trace: Trace, indent = ''): string {
  const { kind, name, health, state, waitingFor, uses, blockedBy } = trace;
  const inner = `${indent}   `;
  const says = waitingFor === undefined ? '' : `  ${waitingFor}`;
  const glyph = glyphs[(health ?? 'failed') as Health];
  const head = !trace.exists
    ? trace.step === undefined
      ? `${glyph} ${kind}/${name}  does not exist`
      : `  ${kind}/${name}  not created yet`
    : `${glyph} ${kind}/${name}  ${trace.again === true ? '(see above)' : `${state}${says}`}`;
  const lines = uses.map((used, index) => {
    const begins = used.step !== undefined && used.step !== uses[index - 1]?.step;
    const title = begins ? `${inner}${used.step}\n` : '';
    return `${title}${traceText(used, used.step === undefined ? inner : `${inner}   `)}`;
  });
  const held = blockedBy === undefined ? '' : `${inner}${glyph} ${plain(blockedBy)}\n`;
  return `${indent}${plain(head)}\n${lines.join('')}${held}`;
}

/** Arrows, and outages among them with how long they took. */
export function historyText(
  history: readonly Happening[],
  now: number,
  { withNamespace, isWide }: TableLayout,
): string {
  if (history.length === 0) return 'No state transitions or outages found.\n';
  const hasOutage = history.some(({ outage }) => outage !== undefined);
  return messageTable(
    [
      [
        'TIME',
        ...(hasOutage ? ['END'] : []),
        ...(withNamespace ? ['NAMESPACE'] : []),
        '  RESOURCE',
        'FROM',
        'TO',
        'CAUSE',
      ],
      ...history.map(({ at, namespace, kind, name, from, to, why, outage, blocked = [] }) => [
        at.replace(/\.\d+Z$/, 'Z'),
        ...(hasOutage ? [outage === undefined ? '' : endOf(outage, now)] : []),
        ...(withNamespace ? [namespace] : []),
        `${outage === undefined ? ' ' : glyphs.failed} ${kind}/${name}`,
        from,
        to,
        [
          ...(outage?.remainedAvailable === true ? ['remained available'] : []),
          ...(outage?.count === undefined ? [] : [`${outage.count} times`]),
          why,
          ...(blocked.length === 0 ? [] : [`blocked ${blocked.join(', ')}`]),
        ].join('; '),
      ]),
    ],
    isWide,
  );
}

function endOf({ startTime, endTime }: NonNullable<Happening['outage']>, now: number): string {
  const ms = (endTime === undefined ? now : Date.parse(endTime)) - Date.parse(startTime ?? '');
  return `${endTime ?? 'ongoing'} (${startTime === undefined ? 'start time unknown' : span(ms)})`;
}

/** A line for each resource that does not stand as it stood before. */
export function changesText(
  before: readonly Entry[],
  after: readonly Entry[],
  now: number,
  withNamespace: boolean,
): string {
  const at = new Date(now).toISOString().slice(11, 19);
  const place = ({ namespace, kind, name }: Summary): string =>
    `${withNamespace ? `${namespace}  ` : ''}${kind}/${name}`;
  const lineOf = ({ summary }: Entry): string =>
    `${glyphs[summary.health]} ${place(summary)}  ${summary.state}${summary.waitingFor === undefined ? '' : `  ${summary.waitingFor}`}`;
  const old = new Set(before.map(lineOf));
  const still = new Set(after.map(({ summary }) => keyFor(summary)));
  const lines = [
    ...before.filter(({ summary }) => !still.has(keyFor(summary))).map(({ summary }) => `  ${place(summary)}  deleted`),
    ...after.map(lineOf).filter((line) => !old.has(line)),
    ...(after.length > 0 && after.every(({ summary }) => summary.ready === 'True') ? [`  ${headlineOf(after)}`] : []),
  ];
  return lines.map((line) => `${at} ${plain(line).replaceAll('\n', ' ')}\n`).join('');
}

/** Columns as wide as they have to be; the last as long as it is. */
export function table(rows: readonly (readonly string[])[]): string {
  const clean = rows.map((row) => row.map((cell) => plain(cell).replaceAll('\n', ' ')));
  const widths = (clean[0] ?? []).map((_, column) => Math.max(...clean.map((row) => [...(row[column] ?? '')].length)));
  return clean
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

export function span(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000));
  if (seconds < 60) return `${seconds}s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 60) return `${minutes}m${seconds % 60}s`;
  const hours = Math.floor(minutes / 60);
  return hours < 48 ? `${hours}h${minutes % 60}m` : `${Math.floor(hours / 24)}d${hours % 24}h`;
}
