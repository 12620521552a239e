import type { KubeClient } from '../../kube/client.ts';
import { isOpen } from '../../web/instances.ts';
import { byUrgency } from '../../web/stories.ts';
import { lacksIn, mergedAlike, rootOf, whyOf, type Why } from '../answers.ts';
import { pick, type Entry } from '../cloud.ts';
import { allNamespacesOption, outputOption, toJson, type CommandDefinition } from '../command.ts';
import { reportOf } from '../pod.ts';
import { exitCodeFor, loadResources, optionalResourceArgument } from '../resources.ts';
import { lacksText, whyAllText, whyText } from '../text.ts';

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
    'Show which reconciliation steps of one custom resource are complete': 'why -n openstack keystone/cloud-keystone',
  },
  async run(context, { output }) {
    const { cli, client, args } = context;
    const { all } = await loadResources(context, output);
    if (args.length > 0) {
      const entry = pick(cli.kinds, all, args);
      const why = await diagnose(entry, all, client);
      cli.print(output === 'json' ? toJson(why) : whyText(why, cli.clock.now()) + lacksText(lacksIn([entry])));
      return exitCodeFor([entry]);
    }
    const roots = new Set(all.filter(({ summary }) => isOpen(summary)).map((entry) => rootOf(entry, all)));
    const causes = await Promise.all([...roots].map((root) => diagnose(root, all, client)));
    // The first sort selects the most urgent cause of each group. Merging changes the urgency, so sort again.
    const items = mergedAlike(causes.sort(mostUrgentFirst)).sort(mostUrgentFirst);
    cli.print(
      output === 'json' ? toJson({ items }) : whyAllText(items, all, cli.clock.now()) + lacksText(lacksIn(all)),
    );
    return exitCodeFor(all);
  },
};

/** Combines the status of a resource with the live state of the Pod that blocks it. */
async function diagnose(entry: Entry, all: readonly Entry[], client: KubeClient): Promise<Why> {
  const { namespace, cause, ready } = rootOf(entry, all).summary;
  const pod = cause === undefined || ready === 'True' ? undefined : await reportOf(client, namespace, cause);
  return whyOf(entry, all, pod);
}

function mostUrgentFirst(a: Why, b: Why): number {
  return byUrgency({ ...a, holdsUp: a.blocks.length }, { ...b, holdsUp: b.blocks.length });
}
