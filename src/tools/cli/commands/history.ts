import { isDeepStrictEqual } from 'node:util';
import { Option } from 'commander';
import {
  buildActivityTimeline,
  describeEntry,
  describeRun,
  describeType,
  isActiveSince,
  listChangedChildren,
  listPeriods,
  nameOf,
  type ResourceRun,
  type TimelineEntry,
} from '../../diagnosis/history/activity.ts';
import { describePeriods, toInterval } from '../../diagnosis/history/disruptions.ts';
import { listStateVisits, type StateVisit } from '../../diagnosis/history/visits.ts';
import type { KindDefinition } from '../../../machines/engine/kind.ts';
import type { KubeObject } from '../../../kube/object.ts';
import { describeFields, getTransitionHistory, listRevisions, type Run } from '../../../machines/engine/status/run.ts';
import { sanitizeForTerminal } from '../../../kube/sanitize.ts';
import { UsageError } from '../../../runtime/usage-error.ts';
import { allNamespacesOption, ExitCode, outputOption, parseDurationMs, toJson } from '../command.ts';
import type { CommandDefinition } from '../command.ts';
import { loadResources, optionalResourceArgument, selectResources } from '../resources.ts';
import { formatDuration, formatMessageTable, formatTable } from '../format.ts';
import { formatYaml } from '../../manifests/format.ts';

export const historyCommand: CommandDefinition<{
  output: 'text' | 'wide' | 'json';
  since?: number;
  run?: string;
  revision?: string;
}> = {
  name: 'history',
  summary: 'List past deployments, changes and outages',
  description:
    'List the changes and the outages of the custom resources, oldest first. The work of child resources is listed below ' +
    'the change that caused it. Long messages are truncated unless you use -o wide.\n\nRequires permission to list the custom resources.',
  arguments: [optionalResourceArgument],
  options: [
    allNamespacesOption,
    outputOption('text', 'wide', 'json'),
    new Option('--since <duration>', 'List only the runs that are newer than a duration, such as 30m or 2d').argParser(
      parseDurationMs,
    ),
    new Option('--run <number>', 'Show the edits, the downtime and the states of one run').conflicts('since'),
    new Option(
      '--revision <generation>',
      'Print the manifest of an earlier spec. The number is its metadata.generation',
    ).conflicts(['since', 'run']),
  ],
  examples: {
    'Show what happened overnight': 'history -n openstack --since 12h',
    'Show the details of a run': 'history -n openstack oscp/cloud --run 3',
    'Save an earlier manifest': 'history -n openstack oscp/cloud --revision 4 > earlier.yaml',
  },
  async run(context, { output, since = Infinity, run, revision }) {
    const { cli, namespace } = context;
    const { all } = await loadResources(context, revision === undefined ? output : 'file');
    const now = cli.clock.now();
    const resources = selectResources(context, all);
    const [selected = [], others] = [resources, all].map((entries) => entries.map(({ cr }) => cr));
    const [cr, another] = selected;
    if ((run ?? revision) !== undefined && another !== undefined)
      throw new UsageError(
        `With --${run === undefined ? 'revision' : 'run'}, specify one custom resource as KIND/NAME.`,
      );
    if (revision !== undefined && cr !== undefined) {
      const manifest = buildManifest(cr, revision);
      cli.print(output === 'json' ? toJson(manifest) : formatYaml(manifest));
      return ExitCode.success;
    }
    const items = buildActivityTimeline(selected, others)
      .filter((entry) => isActiveSince(entry, now - since))
      .reverse();
    if (run === undefined) {
      cli.print(
        output === 'json' ? toJson({ items }) : formatRuns(items, now, namespace === undefined, output === 'wide'),
      );
      return ExitCode.success;
    }
    const entry = items.find(({ id }) => String(id) === run);
    if (entry === undefined)
      throw new UsageError(`Run ${run} is not in the history. To list the recorded runs, omit --run.`);
    const visits = resources.flatMap((resource) => listVisitsOfRun(resource.kind, resource.cr, entry));
    cli.print(output === 'json' ? toJson(entry) : formatRun(entry, visits, now));
    return ExitCode.success;
  },
};

/** @throws UsageError if the history does not have the revision. */
function buildManifest(cr: KubeObject, revision: string) {
  const revisions = listRevisions(cr);
  const { apiVersion, kind, metadata } = cr;
  const spec = revisions.find(({ generation }) => String(generation) === revision)?.spec;
  if (spec !== undefined)
    return { apiVersion, kind, metadata: { name: metadata.name, namespace: metadata.namespace }, spec };
  const recorded = revisions.map(({ generation }) => generation).join(', ') || 'none';
  throw new UsageError(
    `Revision ${revision} of ${kind}/${metadata.name} is not in the history. Recorded revisions: ${recorded}.`,
  );
}

/** Returns the generations of the spec that the edits of a run have created. */
function listGenerations({ changes, kind, name }: ResourceRun): string {
  const prefix = `${kind}/${name}@`;
  return [...new Set(changes.flatMap(({ id }) => (id?.startsWith(prefix) ? id.slice(prefix.length) : [])))].join(',');
}

const formatTime = (time: string): string => time.replace(/\.\d+Z$/, 'Z');

/** Returns the start, the end and the duration of a period. */
function formatPeriod(period: Parameters<typeof toInterval>[0], now: number): [string, string] {
  const { start, end } = toInterval(period, now);
  const duration = period.startTime === undefined ? '' : ` (${formatDuration(end - start)})`;
  return [formatTime(period.startTime ?? 'unknown'), formatTime(period.endTime ?? 'ongoing') + duration];
}

function formatRuns(entries: readonly TimelineEntry[], now: number, withNamespace: boolean, isWide: boolean): string {
  if (entries.length === 0) return 'No runs found.\n';
  const toRow = (run: ResourceRun, indent: string, facts: readonly string[]): string[] => [
    ...formatPeriod(run, now),
    ...(withNamespace ? [run.namespace] : []),
    indent + nameOf(run),
    `${run.id} ${describeType(run)}`,
    run.outcome,
    describePeriods(listPeriods(run), now, formatDuration),
    listGenerations(run) || '-',
    facts.join('. '),
  ];
  const rows = entries.flatMap((entry) => [
    toRow(entry, '', describeEntry(entry)),
    ...listChangedChildren(entry).map((child) => toRow(child, '└ ', describeRun(child))),
  ]);
  const header = [
    'START',
    'END',
    ...(withNamespace ? ['NAMESPACE'] : []),
    'RESOURCE',
    'RUN',
    'OUTCOME',
    'DOWNTIME',
    'REVISION',
    'MESSAGE',
  ];
  return formatMessageTable([header, ...rows], isWide);
}

/** Returns the visits that began in a run. The transition that ends one can belong to a later run. */
function listVisitsOfRun(kind: KindDefinition, cr: KubeObject, { startTime, transitions }: Run): StateVisit[] {
  const isOwn = (entry: StateVisit['entry']): boolean => transitions.some((each) => isDeepStrictEqual(each, entry));
  const history = getTransitionHistory(cr);
  return listStateVisits(kind, cr, history.some(isOwn) ? history : transitions).filter(
    ({ entry }) => isOwn(entry) || (entry.from === '' && entry.at === startTime),
  );
}

function formatRun(entry: TimelineEntry, visits: readonly StateVisit[], now: number): string {
  const { kind, name, id, outcome, message, changes, affected, deletedData } = entry;
  const table = (header: string[], rows: string[][]) => (rows.length === 0 ? [] : formatTable([header, ...rows]));
  const sections = [
    formatTable([
      ['Run:', `${id} of ${kind}/${name} (${describeType(entry)})`],
      ['Period:', formatPeriod(entry, now).join(' to ')],
      ['Outcome:', `${outcome}. ${message}`],
      ['Downtime:', describePeriods(listPeriods(entry), now, formatDuration)],
      ...(deletedData === undefined ? [] : [['Deleted data:', deletedData.join(', ')]]),
      ...(affected.length > 0 ? [['Also affected:', affected.join(', ')]] : []),
    ]),
    table(
      ['TIME', 'FIELD MANAGER', 'CHANGED FIELDS'],
      changes.map((change) => [formatTime(change.time), change.manager ?? 'unknown', describeFields(change)]),
    ),
    table(
      ['CHILD', 'RUN', 'OUTCOME', 'MESSAGE'],
      listChangedChildren(entry).map((child) => [
        nameOf(child),
        `${child.id} ${child.type}`,
        child.outcome,
        describeRun(child).join('. '),
      ]),
    ),
    table(
      ['START', 'END', 'SERVICE', 'CAUSE'],
      entry.disruptions.map((period) => [
        ...formatPeriod(period, now),
        period.available ? 'Degraded' : 'Unavailable',
        period.cause.message,
      ]),
    ),
    table(
      ['TIME', 'STATE', 'STEP', 'DURATION', 'FAILED ATTEMPTS', 'CAUSE'],
      visits.map(({ entry: { at, to, reason }, work, start, end, failedAttempts, isAbandoned }) => [
        formatTime(at),
        isAbandoned ? `${to} (abandoned)` : to,
        work === to ? '' : (work ?? ''),
        end === undefined || work === undefined ? '' : formatDuration(end - start),
        String(failedAttempts || ''),
        reason,
      ]),
    ),
    entry.truncated === true ? 'Earlier states of this run are no longer recorded.\n' : [],
  ];
  return sanitizeForTerminal(sections.flat().join('\n'));
}
