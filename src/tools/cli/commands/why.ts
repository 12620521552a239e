import type { KubeClient } from '../../../kube/client.ts';
import { assessHealth, isFailure } from '../../diagnosis/health.ts';
import { isMereWarning, listCausesOf, listRootCauses, type RootCause } from '../../diagnosis/problems.ts';
import type { ResourceSummary } from '../../diagnosis/summary.ts';
import { diagnoseCause, diagnoseResource, type CauseDiagnosis } from '../diagnosis.ts';
import { selectResourceByArgs, type ResourceEntry } from '../resource-entries.ts';
import { allNamespacesOption, outputOption, toJson, type CommandDefinition } from '../command.ts';
import { fetchPodReport } from '../pod-report.ts';
import { exitCodeForResources, loadResources, optionalResourceArgument } from '../resources.ts';
import { formatCauseNotes, formatRootCauses, formatDiagnosis } from '../format.ts';

export const whyCommand: CommandDefinition<{ output: 'text' | 'json' }> = {
  name: 'why',
  summary: 'Explain why custom resources are not Ready',
  description:
    'Show each problem of a custom resource: the Kubernetes object that causes it, the error, and a suggested action. If you do not specify a custom resource, the command lists all root causes, most urgent first.\n\n' +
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
    const causes = listRootCauses(all.map(({ summary }) => summary));
    const entry = args.length > 0 ? selectResourceByArgs(cli.kinds, all, args) : undefined;
    const relevant = entry === undefined ? causes : listCausesOf(entry.summary, causes);
    const warnings = relevant.filter(isMereWarning);
    const explained = await Promise.all(
      relevant
        .filter((cause) => !isMereWarning(cause))
        .map(async (cause) => ({
          cause,
          diagnosis: await diagnose(cause, entry?.summary ?? cause.resource, all, client),
        })),
    );
    const now = cli.clock.now();
    if (entry !== undefined) {
      const result = diagnoseResource(
        entry.summary,
        all,
        explained.map(({ diagnosis }) => diagnosis),
      );
      cli.print(output === 'json' ? toJson(result) : formatDiagnosis(result, now) + formatCauseNotes(warnings));
      return exitCodeForResources([entry]);
    }
    const items = explained.map(({ cause: { resource, problem, reports }, diagnosis }) => ({
      ...diagnoseResource(resource, all, [diagnosis]),
      message: describeProblem(
        problem,
        reports.find((each) => each.reporter === resource && each.problem.cause?.kind === 'Node')?.problem,
      ),
      // The resource can also have a more urgent problem.
      ...(isFailure(resource.health) && {
        health: assessHealth({ problems: [problem], paused: resource.paused }),
      }),
    }));
    const notes = warnings.map(({ resource: { kind, namespace, name }, problem }) => ({
      kind,
      namespace,
      name,
      problem,
    }));
    cli.print(
      output === 'json'
        ? toJson({ items, ...(notes.length > 0 && { warnings: notes }) })
        : formatRootCauses(items, all, now) + formatCauseNotes(warnings),
    );
    return exitCodeForResources(all);
  },
};

/** The message about a node does not say what has happened to its Pods. */
function describeProblem({ message }: RootCause['problem'], ofPods: RootCause['problem'] | undefined): string {
  if (ofPods === undefined) return message;
  return ofPods.message.includes(message) ? ofPods.message : `${message.replace(/\.$/, '')}. ${ofPods.message}`;
}

/** Combines a root cause with the live state of the Pod that has the problem. */
async function diagnose(
  cause: RootCause,
  summary: ResourceSummary,
  all: readonly ResourceEntry[],
  client: KubeClient,
): Promise<CauseDiagnosis> {
  const own = cause.reports.filter(({ reporter }) => reporter === cause.reporter).map(({ problem }) => problem);
  const { subject } = [cause.problem, ...own].find((problem) => problem.subject.kind !== 'Node') ?? cause.problem;
  return diagnoseCause(cause, summary, all, await fetchPodReport(client, summary.namespace, subject));
}
