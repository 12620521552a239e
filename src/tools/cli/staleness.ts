import type { KubeClient } from '../../kube/client.ts';
import type { KubeObject } from '../../kube/object.ts';
import { sanitizeForTerminal } from '../../kube/sanitize.ts';
import { readLeaderInfo } from '../../runtime/leader-info.ts';
import { explainStaleness, type Leader } from '../../runtime/staleness.ts';
import type { KindOutline } from '../../machines/engine/kind-outline.ts';
import { withAllOwnerProblems } from '../diagnosis/problems.ts';
import { reconcileGracePeriodMs, summarizeCurrent } from '../diagnosis/summary.ts';
import { getOperatorOf, type OperatorDefinition } from '../../machines/engine/operator-definition.ts';
import type { CliEnvironment } from './environment.ts';
import { listCustomResources, type ResourceEntry } from './resource-entries.ts';
import {
  getOperatorNamespace,
  checkOperatorHealth,
  diagnoseOperatorDeployment,
  type OperatorHealth,
} from './operator-health.ts';
import { formatAdvice, formatTimeWithAge } from './format.ts';

/**
 * Lists the custom resources and checks that their operators are running. A resource whose status may be out of
 * date gets the health `unknown`.
 *
 * @returns The resources, the warning text to print, and the oldest Lease renewal time among the running operators.
 */
export async function listWithStaleness<Kind extends KindOutline>(
  client: KubeClient,
  { kinds, clock }: Pick<CliEnvironment<Kind>, 'kinds' | 'clock'>,
  namespace: string | undefined,
): Promise<{
  readonly all: readonly ResourceEntry<Kind>[];
  readonly warnings: string;
  readonly lastHeartbeat: string | undefined;
}> {
  const operator = getOperatorOf(kinds);
  const listed = await listCustomResources(client, kinds, namespace);
  // Find the operators to check, and skip new resources. A new resource still lacks the annotation that names its
  // operator's namespace.
  const isNew = ({ cr: { metadata } }: ResourceEntry<Kind>): boolean =>
    clock.now() - Date.parse(metadata.creationTimestamp ?? '') < reconcileGracePeriodMs;
  const operatorNamespaces = new Set(
    listed.filter((entry) => !isNew(entry)).map(({ cr }) => getOperatorNamespace(operator, cr)),
  );
  const checks = await Promise.all(
    [...operatorNamespaces].map(async (name) => {
      const health = await checkOperatorHealth(operator, client, clock, name);
      // A user without permission to read the Lease gets a warning and the stored statuses.
      const isTrusted = health.state === 'running' || health.state === 'forbidden';
      const leader: Leader = isTrusted ? (readLeaderInfo(operator, health.lease) ?? {}) : undefined;
      return { ...health, name, leader, warning: await describeOperator(operator, client, name, health, clock.now()) };
    }),
  );
  const leaders = new Map(checks.map(({ name, leader }) => [name, leader]));
  const reader = {
    now: () => clock.now(),
    staleness: (cr: KubeObject): string | undefined => {
      const name = getOperatorNamespace(operator, cr);
      return leaders.has(name) ? explainStaleness(leaders.get(name), cr) : undefined;
    },
  };
  // The resources were read before the Lease, and the leader may have finished its first pass in between. Both
  // times come from the clock of the leader.
  const isListOutdated = checks.some(
    ({ lease, leader }) =>
      Date.parse(lease?.spec?.renewTime ?? '') - Date.parse(leader?.firstPass?.finishedAt ?? '') < 60_000,
  );
  const entries = isListOutdated ? await listCustomResources(client, kinds, namespace) : listed;
  const summaries = withAllOwnerProblems(entries.map(({ kind, cr }) => summarizeCurrent(kind, cr, reader)));
  const all = entries.map((entry, index) => ({ ...entry, summary: summaries[index]! }));
  // An operator that is down has its own warning.
  const reasons = all.flatMap(({ cr, summary }) =>
    leaders.get(getOperatorNamespace(operator, cr)) === undefined ? [] : (summary.staleness ?? []),
  );
  const warnings = [...checks.flatMap(({ warning }) => warning ?? []), ...new Set(reasons)];
  return {
    all,
    warnings: warnings.map((text) => `Warning: ${sanitizeForTerminal(text)}\n\n`).join(''),
    lastHeartbeat: checks.flatMap(({ state, renewedAt }) => (state === 'running' && renewedAt) || []).sort()[0],
  };
}

/** Returns the warning about an operator that is not known to be running. */
async function describeOperator(
  operator: OperatorDefinition,
  client: KubeClient,
  namespace: string,
  { state, renewedAt }: OperatorHealth,
  now: number,
): Promise<string | undefined> {
  if (state === 'running') return undefined;
  if (state === 'forbidden')
    return `Could not check whether the operator is running, because you do not have permission to get its Lease in namespace ${namespace}.`;
  const problem =
    renewedAt === undefined
      ? 'The operator has never run in this cluster, so the status of the custom resources is not being updated.'
      : `The last heartbeat of the operator was at ${formatTimeWithAge(renewedAt, now)}. The status of the custom resources may be out of date.`;
  const advice = (await diagnoseOperatorDeployment(operator, client, namespace)) ?? {
    description: 'The operator Pods are running, but none holds the leader election Lease. Check their logs.',
    commands: [`kubectl -n ${namespace} logs deployment/${operator.name} --tail=50`],
  };
  return `${problem}\n${formatAdvice(advice, '  ').trimEnd()}`;
}
