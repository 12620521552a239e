import { Option } from 'commander';
import type { KubeClient } from '../../../../kube/client.ts';
import type { KubeObject } from '../../../../kube/object.ts';
import { getOperatorOf, type OperatorConfig } from '../../../../machines/engine/operator-definition.ts';
import { createEmptyCopy, readClusterCopy } from '../../../plan/cluster-copy.ts';
import { describeObject, type Change } from '../../../plan/manifests.ts';
import type { Plan } from '../../../plan/schema.ts';
import { isPlanInput } from '../../../plan/selection.ts';
import { UsageError } from '../../../../runtime/usage-error.ts';
import { outputOption, toJson, type CommandDefinition } from '../../command.ts';
import type { CliEnvironment } from '../../environment.ts';
import { connectionOptions } from '../ui/connection.ts';
import { formatPlanAsMarkdown, formatPlanAsText } from './format.ts';
import { readManifests } from '../../../manifests/files.ts';
import { filesOption, findOperator, selectNamespace, withDefaultNamespace } from './input.ts';
import { requestRemotePlan, type RemoteFlags } from './remote.ts';

const formats = { text: formatPlanAsText, json: toJson, markdown: formatPlanAsMarkdown };
const exitCodes: Readonly<Record<Plan['result'], number>> = {
  NoChange: 0,
  Change: 1,
  Disruptive: 2,
  Held: 4,
  Breaks: 5,
};

interface Flags extends RemoteFlags {
  readonly filename: readonly string[];
  readonly from?: readonly string[];
  readonly delete?: true;
  readonly remote?: true;
  readonly serverSide?: true;
  readonly fieldManager?: string;
  readonly forceConflicts?: true;
  readonly operatorFlags?: OperatorConfig;
  readonly output: keyof typeof formats;
}

/** The simulation is loaded on demand, so that it does not delay the start of other commands. */
const loadPlanner = () => import('../../../plan/plan.ts');

/** The parts of the command that depend on the operator. */
interface PlanExtensions {
  /** The option `--operator-flags`. Its parsed value is an `OperatorConfig`. */
  readonly operatorFlagsOption?: Option;
  /** Checks the objects of the simulation against the real cluster. */
  readonly verify?: (
    client: KubeClient,
    namespace: string,
    objects: readonly KubeObject[],
  ) => Promise<Pick<Plan, 'holds' | 'warnings'>>;
}

export const createPlanCommand = ({ operatorFlagsOption, verify }: PlanExtensions = {}): CommandDefinition<Flags> => ({
  name: 'plan',
  summary: 'Show what applying a manifest would do',
  description:
    'Run the operator on a simulated copy of the cluster, and show the Jobs, restarts, downtime, lasting losses, irreversible steps and holds that a change would cause. The command changes nothing.\n\n' +
    'The command plans a client-side kubectl apply. If you apply with --server-side, --field-manager or --force-conflicts, pass the same flags.\n\n' +
    'The exit code is 0 for no change, 1 for a change, 2 for a disruptive change, 3 for an error, 4 for a change that is held without harm, and 5 for a change that causes a lasting loss.\n\n' +
    "Requires permission to list the custom resources and the objects that they manage, including Secrets, and to get the digest key Secret and the Lease in the operator's namespace. With --remote, it needs neither access to Secrets nor write permission. With --from, it needs no cluster.",
  options: [
    filesOption(
      '-f, --filename <file>',
      'Manifests to apply, or - for standard input. Can be repeated.',
    ).makeOptionMandatory(),
    filesOption(
      '--from <file>',
      'Start from these manifests instead of the cluster. Objects that only they contain are deleted.',
    ),
    new Option('--delete', 'Plan the deletion of the objects in the manifests'),
    ...[
      new Option('--server-side', 'Plan a server-side apply'),
      new Option('--field-manager <name>', 'Field manager of the server-side apply. Defaults to kubectl.'),
      new Option('--force-conflicts', 'Let the server-side apply change fields that other field managers own'),
    ].map((option) => option.conflicts(['from', 'delete'])),
    new Option('--remote', 'Let the operator compute the plan. Requires --own-token or --service-account.').conflicts([
      'from',
      'operatorFlags',
    ]),
    ...connectionOptions,
    ...(operatorFlagsOption ? [operatorFlagsOption] : []),
    outputOption(...Object.keys(formats)),
  ],
  examples: {
    'Plan a change': 'plan -n openstack -f cloud.yaml',
    'Plan a server-side apply': 'plan -n openstack -f cloud.yaml --server-side',
    'Plan a deletion': 'plan -n openstack -f cloud.yaml --delete',
    'Check a pull request against the live cloud': 'plan -n openstack -f cloud.yaml --remote --own-token -o markdown',
    'Describe a pull request without a cluster': 'plan --from old.yaml -f cloud.yaml -o markdown',
  },
  offline: {
    isRequested: ({ from }) => from !== undefined,
    async run(context, flags) {
      const { cli } = context;
      const operator = getOperatorOf(cli.kinds);
      const baseline = withDefaultNamespace(readManifests(flags.from ?? []), context);
      const manifests = withDefaultNamespace(readManifests(flags.filename), context);
      const namespace = selectNamespace([...baseline, ...manifests], context);
      const isApplied = (object: KubeObject): boolean => isPlanInput(cli.kinds, namespace, object);
      const kept = new Set(manifests.filter(isApplied).map(describeObject));
      const removed = flags.delete ? [] : baseline.filter((each) => isApplied(each) && !kept.has(describeObject(each)));
      const copy = createEmptyCopy({
        namespace,
        operatorNamespace: operator.name,
        settings: flags.operatorFlags ?? { ...operator.settings, allowPrivileged: true },
        // A fixed time gives the same plan in every run. Schedules are unlikely to be due soon after this one.
        time: Date.UTC(2026, 0, 6, 14, 1),
      });
      const changes = [...toChanges(manifests, flags.delete), ...toChanges(removed, true)];
      return report(cli, await (await loadPlanner()).createPlan(cli.kinds, { copy, baseline, changes }), flags);
    },
  },
  async run(context, flags) {
    const { cli, client } = context;
    const { serverSide, fieldManager = 'kubectl', forceConflicts: force = false } = flags;
    if (!serverSide && (force || flags.fieldManager !== undefined))
      throw new UsageError(
        '--field-manager and --force-conflicts affect only a server-side apply. Add --server-side, or omit them.',
      );
    const stray = connectionOptions.find((option) => option.attributeName() in flags);
    if (stray && !flags.remote) throw new UsageError(`${stray.long} requires --remote. Add --remote, or omit it.`);
    const manifests = withDefaultNamespace(readManifests(flags.filename), context);
    const namespace = selectNamespace(manifests, context);
    if (flags.remote) {
      const request = { objects: manifests, delete: flags.delete, serverSide: serverSide && { fieldManager, force } };
      return report(cli, await requestRemotePlan({ ...context, namespace }, request, flags), flags);
    }
    const { warnings, ...operator } = await findOperator(context, namespace, flags.operatorFlags);
    const copy = await readClusterCopy(client, cli.kinds, { ...operator, namespace, time: cli.clock.now() });
    const request = {
      copy,
      changes: toChanges(manifests, flags.delete),
      target: { client, serverSide: serverSide && { fieldManager, force } },
      ...(verify && { verify: (objects: readonly KubeObject[]) => verify(client, namespace, objects) }),
    };
    const plan = await (await loadPlanner()).createPlan(cli.kinds, request);
    return report(cli, { ...plan, warnings: [...warnings, ...plan.warnings] }, flags);
  },
});

function toChanges(objects: readonly KubeObject[], isDeletion = false): Change[] {
  return objects.map((object) => ({ verb: isDeletion ? 'delete' : 'apply', object }));
}

function report(cli: CliEnvironment, plan: Plan, { output }: Flags): number {
  cli.print(formats[output](plan, getOperatorOf(cli.kinds)));
  return exitCodes[plan.result];
}
