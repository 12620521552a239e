import { assessHealth, isFailure } from '../../diagnosis/health.ts';
import {
  isMereWarning,
  listCausesOf,
  listRootCauses,
  type RootCause,
  type TracedCause,
} from '../../diagnosis/problems.ts';
import type { ResourceSummary } from '../../diagnosis/summary.ts';
import { diagnoseCause, diagnoseResource, type CauseDiagnosis } from '../diagnosis.ts';
import { selectResourceByArgs } from '../resource-entries.ts';
import { allNamespacesOption, outputOption, toJson, type CommandDefinition } from '../command.ts';
import { fetchPodReport } from '../pod-report.ts';
import { exitCodeForResources, loadResources, optionalResourceArgument } from '../resources.ts';
import { formatCauseNotes, formatRootCauses, formatDiagnosis } from '../format.ts';

export const whyCommand: CommandDefinition<{ output: 'text' | 'json' }> = {
  name: 'why',
  summary: 'Explain why custom resources are not Ready',
  description:
    'Show each problem of a custom resource: the Kubernetes object that causes it, the error, and a suggested action. If you do not specify a custom resource, the command lists all root causes, most urgent first.\n\n' +
    'Requires permission to list the custom resources. With permission to read Pods and Events, the output ' +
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
    const diagnose = async (cause: TracedCause, summary: ResourceSummary): Promise<CauseDiagnosis> =>
      diagnoseCause(cause, summary, all, await fetchPodReport(client, summary.namespace, findPodSubject(cause)));
    if (args.length > 0) {
      const entry = selectResourceByArgs(cli.kinds, all, args);
      const { warnings = [], others = [] } = splitWarnings(listCausesOf(entry.summary, causes));
      const diagnoses = await Promise.all(others.map((cause) => diagnose(cause, entry.summary)));
      const result = diagnoseResource(entry.summary, all, diagnoses);
      const text = formatDiagnosis(result, cli.clock.now()) + formatCauseNotes(warnings);
      cli.print(output === 'json' ? toJson(result) : text);
      return exitCodeForResources([entry]);
    }
    const { warnings, others = [] } = splitWarnings(causes);
    const items = await Promise.all(
      others.map(async (cause) => {
        const { resource, problem } = cause;
        const diagnosis = diagnoseResource(resource, all, [await diagnose({ ...cause, chain: [] }, resource)]);
        // The resource can also have a more urgent problem.
        const own = isFailure(resource.health) && {
          health: assessHealth({ problems: [problem], paused: resource.paused }),
        };
        return { ...diagnosis, ...own, message: describeProblem(cause) };
      }),
    );
    const notes = warnings?.map(({ resource: { kind, namespace, name }, problem }) => ({
      kind,
      namespace,
      name,
      problem,
    }));
    const text = formatRootCauses(items, all, cli.clock.now()) + formatCauseNotes(warnings ?? []);
    cli.print(output === 'json' ? toJson({ items, warnings: notes }) : text);
    return exitCodeForResources(all);
  },
};

const splitWarnings = <Cause extends RootCause>(causes: readonly Cause[]) =>
  Object.groupBy(causes, (cause) => (isMereWarning(cause) ? 'warnings' : 'others'));

/** The message about a node does not say what has happened to its Pods. */
function describeProblem({ problem: { message }, resource, reports }: RootCause): string {
  const ofPods = reports.find((each) => each.reporter === resource && each.problem.cause?.kind === 'Node')?.problem;
  if (ofPods === undefined) return message;
  return ofPods.message.includes(message) ? ofPods.message : `${message.replace(/\.$/, '')}. ${ofPods.message}`;
}

/** Returns the subject of a root cause. For a node, it returns the Pod or the workload that the node has disrupted. */
function findPodSubject({ problem, reporter, reports }: RootCause): RootCause['problem']['subject'] {
  const own = reports.flatMap((each) => (each.reporter === reporter ? each.problem : []));
  return ([problem, ...own].find(({ subject }) => subject.kind !== 'Node') ?? problem).subject;
}
