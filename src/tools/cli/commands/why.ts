import type { KubeClient } from '../../../kube/client.ts';
import { isUnreadyOrOutdated } from '../../diagnosis/summary.ts';
import { compareByUrgency } from '../../diagnosis/incidents.ts';
import {
  listMissingCapabilities,
  mergeDiagnosesByCause,
  findRootCauseEntry,
  diagnoseResource,
  type ResourceDiagnosis,
} from '../diagnosis.ts';
import { selectResourceByArgs, type ResourceEntry } from '../resource-entries.ts';
import { allNamespacesOption, outputOption, toJson, type CommandDefinition } from '../command.ts';
import { fetchPodReport } from '../pod-report.ts';
import { exitCodeForResources, loadResources, optionalResourceArgument } from '../resources.ts';
import { formatMissingCapabilities, formatRootCauses, formatDiagnosis } from '../format.ts';

export const whyCommand: CommandDefinition<{ output: 'text' | 'json' }> = {
  name: 'why',
  summary: 'Explain why custom resources are not Ready',
  description:
    'Show why a custom resource is not Ready: the Kubernetes object that causes the problem, the error, and a suggested action. If you do not specify a custom resource, the command lists all root causes, most urgent first.\n\n' +
    'Requires permission to list the custom resources. With permission to read Pods, Events and Nodes, the output ' +
    'also includes exit codes and probe failures.',
  arguments: [optionalResourceArgument],
  options: [allNamespacesOption, outputOption('text', 'json')],
  examples: {
    'Find the root cause of an outage': 'why -n openstack',
    'Show the progress of one custom resource and what it is waiting for': 'why -n openstack keystone/cloud-keystone',
  },
  async run(context, { output }) {
    const { cli, client, args } = context;
    const { all } = await loadResources(context, output);
    if (args.length > 0) {
      const entry = selectResourceByArgs(cli.kinds, all, args);
      const diagnosis = await diagnose(entry, all, client);
      cli.print(
        output === 'json'
          ? toJson(diagnosis)
          : formatDiagnosis(diagnosis, cli.clock.now()) + formatMissingCapabilities(listMissingCapabilities([entry])),
      );
      return exitCodeForResources([entry]);
    }
    const roots = new Set(
      all
        .filter(({ summary }) => isUnreadyOrOutdated(summary) || summary.activity !== undefined)
        .map((entry) => findRootCauseEntry(entry, all)),
    );
    const causes = await Promise.all([...roots].map((root) => diagnose(root, all, client)));
    // Sort before merging, so that the most urgent diagnosis represents each group. Sort again afterwards, because
    // merging changes the urgency.
    const items = mergeDiagnosesByCause(causes.sort(mostUrgentFirst)).sort(mostUrgentFirst);
    cli.print(
      output === 'json'
        ? toJson({ items })
        : formatRootCauses(items, all, cli.clock.now()) + formatMissingCapabilities(listMissingCapabilities(all)),
    );
    return exitCodeForResources(all);
  },
};

/** Combines the status of a resource with the live state of the Pod that blocks it. */
async function diagnose(
  entry: ResourceEntry,
  all: readonly ResourceEntry[],
  client: KubeClient,
): Promise<ResourceDiagnosis> {
  const { namespace, cause, ready } = findRootCauseEntry(entry, all).summary;
  const pod = cause === undefined || ready === 'True' ? undefined : await fetchPodReport(client, namespace, cause);
  return diagnoseResource(entry, all, pod);
}

function mostUrgentFirst(a: ResourceDiagnosis, b: ResourceDiagnosis): number {
  return compareByUrgency({ ...a, affectedCount: a.blocks.length }, { ...b, affectedCount: b.blocks.length });
}
