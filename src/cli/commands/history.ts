import { Option } from 'commander';
import {
  buildActivityTimeline,
  isActiveSince,
  listRunDetails,
  type TimelineEntry,
} from '../../diagnosis/history/activity.ts';
import { describeRunDowntime, toInterval } from '../../diagnosis/history/disruptions.ts';
import { toStateVisits } from '../../diagnosis/history/replay.ts';
import { sanitizeForTerminal } from '../../kube/sanitize.ts';
import { UsageError } from '../../usage-error.ts';
import { allNamespacesOption, ExitCode, outputOption, parseDurationMs, toJson } from '../command.ts';
import type { CommandDefinition } from '../command.ts';
import { loadResources, optionalResourceArgument, selectResources } from '../resources.ts';
import { formatDuration, formatMessageTable, formatTable } from '../format.ts';

export const historyCommand: CommandDefinition<{ output: 'text' | 'wide' | 'json'; since?: number; run?: string }> = {
  name: 'history',
  summary: 'List past deployments, changes and outages',
  description:
    'List the recorded runs of the custom resources, oldest first. A run is a deployment, a change, an upgrade, a rotation, ' +
    'a restore or an outage. Long messages are truncated unless you use -o wide.\n\nRequires permission to list the custom resources.',
  arguments: [optionalResourceArgument],
  options: [
    allNamespacesOption,
    outputOption('text', 'wide', 'json'),
    new Option('--since <duration>', 'List only the runs that are newer than a duration, such as 30m or 2d').argParser(
      parseDurationMs,
    ),
    new Option('--run <number>', 'Show the edits, the downtime and the states of one run').conflicts('since'),
  ],
  examples: {
    'Show what happened overnight': 'history -n openstack --since 12h',
    'Show the details of a run': 'history -n openstack oscp/cloud --run 3',
  },
  async run(context, { output, since = Infinity, run }) {
    const { cli, namespace } = context;
    const { all } = await loadResources(context, output);
    const now = cli.clock.now();
    const [selected = [], others] = [selectResources(context, all), all].map((entries) => entries.map(({ cr }) => cr));
    const items = buildActivityTimeline(selected, others)
      .filter((entry) => isActiveSince(entry, now - since))
      .reverse();
    if (run === undefined) {
      cli.print(
        output === 'json' ? toJson({ items }) : formatRuns(items, now, namespace === undefined, output === 'wide'),
      );
      return ExitCode.success;
    }
    if (selected.length !== 1) throw new UsageError('With --run, specify one custom resource as KIND/NAME.');
    const entry = items.find(({ id }) => String(id) === run);
    if (entry === undefined)
      throw new UsageError(`Run ${run} is not in the history. To list the recorded runs, omit --run.`);
    cli.print(output === 'json' ? toJson(entry) : formatRun(entry, now));
    return ExitCode.success;
  },
};

const formatTime = (time: string): string => time.replace(/\.\d+Z$/, 'Z');

/** Returns the start, the end and the duration of a period. */
function formatPeriod(period: Parameters<typeof toInterval>[0], now: number): [string, string] {
  const { start, end } = toInterval(period, now);
  const duration = period.startTime === undefined ? '' : ` (${formatDuration(end - start)})`;
  return [formatTime(period.startTime ?? 'unknown'), formatTime(period.endTime ?? 'ongoing') + duration];
}

function formatRuns(entries: readonly TimelineEntry[], now: number, withNamespace: boolean, isWide: boolean): string {
  if (entries.length === 0) return 'No runs found.\n';
  const rows = entries.map((entry) => [
    ...formatPeriod(entry, now),
    ...(withNamespace ? [entry.namespace] : []),
    `${entry.kind}/${entry.name}`,
    `${entry.id} ${entry.type}`,
    entry.outcome,
    describeRunDowntime(entry, now, formatDuration),
    [entry.message, ...listRunDetails(entry)].join('. '),
  ]);
  const header = [
    'START',
    'END',
    ...(withNamespace ? ['NAMESPACE'] : []),
    'RESOURCE',
    'RUN',
    'OUTCOME',
    'DOWNTIME',
    'MESSAGE',
  ];
  return formatMessageTable([header, ...rows], isWide);
}

function formatRun(entry: TimelineEntry, now: number): string {
  const { kind, name, id, type, outcome, message, changes, disruptions, transitions, affected } = entry;
  const visits = toStateVisits(transitions);
  const table = (header: string[], rows: string[][]) => (rows.length === 0 ? [] : formatTable([header, ...rows]));
  const sections = [
    formatTable([
      ['Run:', `${id} of ${kind}/${name} (${type})`],
      ['Period:', formatPeriod(entry, now).join(' to ')],
      ['Outcome:', `${outcome}. ${message}`],
      ['Downtime:', describeRunDowntime(entry, now, formatDuration)],
      ...(affected.length > 0 ? [['Also affected:', affected.join(', ')]] : []),
    ]),
    table(
      ['TIME', 'FIELD MANAGER', 'CHANGED FIELDS'],
      changes.map(({ time, manager = 'unknown', fields }) => [formatTime(time), manager, fields.join(', ')]),
    ),
    table(
      ['START', 'END', 'SERVICE', 'CAUSE'],
      disruptions.map((period) => [
        ...formatPeriod(period, now),
        period.available ? 'Degraded' : 'Unavailable',
        period.cause.message,
      ]),
    ),
    table(
      ['TIME', 'STATE', 'DURATION', 'FAILED ATTEMPTS', 'CAUSE'],
      transitions.map(({ at, to, reason, failedAttempts = '' }, index) => {
        const end = visits[index]?.end;
        return [
          formatTime(at),
          to,
          end === undefined ? '' : formatDuration(end - Date.parse(at)),
          String(failedAttempts),
          reason,
        ];
      }),
    ),
    entry.truncated === true ? 'Earlier states of this run are no longer recorded.\n' : [],
  ];
  return sanitizeForTerminal(sections.flat().join('\n'));
}
