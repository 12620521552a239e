import { Option } from 'commander';
import { buildActivityTimeline, type TimelineEntry } from '../../diagnosis/history/activity.ts';
import type { ResourceEntry } from '../resource-entries.ts';
import { allNamespacesOption, ExitCode, outputOption, parseDurationMs, toJson } from '../command.ts';
import type { CommandDefinition } from '../command.ts';
import { loadResources, optionalResourceArgument, selectResources } from '../resources.ts';
import { formatHistoryTable } from '../format.ts';

export const historyCommand: CommandDefinition<{ output: 'text' | 'wide' | 'json'; since?: number }> = {
  name: 'history',
  summary: 'List recent state transitions and outages',
  description:
    'List the state transitions and outages that are recorded in the status of each custom resource, oldest first. Long ' +
    'messages are truncated unless you use -o wide.\n\nRequires permission to list the custom resources.',
  arguments: [optionalResourceArgument],
  options: [
    allNamespacesOption,
    outputOption('text', 'wide', 'json'),
    new Option(
      '--since <duration>',
      'List only the state transitions and outages that are newer than a duration, such as 30m or 2d',
    ).argParser(parseDurationMs),
  ],
  examples: { 'Show what happened overnight': 'history -n openstack --since 12h' },
  async run(context, { output, since = Infinity }) {
    const { cli, namespace } = context;
    const { all } = await loadResources(context, output);
    const start = cli.clock.now() - since;
    const isRecent = ({ at, outage }: TimelineEntry): boolean =>
      outage === undefined
        ? Date.parse(at) >= start
        : outage.endTime === undefined || Date.parse(outage.endTime) >= start;
    const withKinds = (entries: readonly ResourceEntry[]) =>
      entries.map(({ summary, cr }) => ({ kind: summary.kind, cr }));
    const items = buildActivityTimeline(withKinds(selectResources(context, all)), withKinds(all))
      .filter(isRecent)
      .reverse();
    const layout = { withNamespace: namespace === undefined, isWide: output === 'wide' };
    cli.print(output === 'json' ? toJson({ items }) : formatHistoryTable(items, cli.clock.now(), layout));
    return ExitCode.success;
  },
};
