import type { KubeClient } from '../../kube/client.ts';
import type { KubeObject } from '../../kube/object.ts';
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
  adviceForMissingLeader,
  type OperatorHealth,
} from './operator-health.ts';
import { formatOperatorDownWarning, formatLeaseForbiddenWarning } from './format.ts';

/**
 * Lists the custom resources and checks that their operators are running. A resource whose status may be out of
 * date gets the health `unknown`.
 *
 * @returns The resources, the warning text to print, and the oldest Lease renewal time among the running operators.
 */
export async function listWithStaleness<Kind extends KindOutline>(
  client: KubeClient,
  { kinds, clock }: CliEnvironment<Kind>,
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
    [...operatorNamespaces].map(async (name) => ({
      name,
      health: await checkOperatorHealth(operator, client, clock, name),
    })),
  );
  const warnings = await Promise.all(
    checks.map(async ({ name, health }) => {
      if (health.state === 'running') return '';
      if (health.state === 'forbidden') return formatLeaseForbiddenWarning(name);
      return formatOperatorDownWarning(health, await adviceForMissingLeader(operator, client, name), clock.now());
    }),
  );
  const leaders = new Map(checks.map(({ name, health }) => [name, toLeader(operator, health)]));
  const reader = {
    now: () => clock.now(),
    staleness: (cr: KubeObject): string | undefined => {
      const name = getOperatorNamespace(operator, cr);
      return leaders.has(name) ? explainStaleness(leaders.get(name), cr) : undefined;
    },
  };
  // The resources were read before the Lease, and the leader may have finished its first pass in between.
  const isListOutdated = checks.some(({ health }) => hasJustFinishedFirstPass(operator, health));
  const entries = isListOutdated ? await listCustomResources(client, kinds, namespace) : listed;
  const summaries = withAllOwnerProblems(entries.map(({ kind, cr }) => summarizeCurrent(kind, cr, reader)));
  const all = entries.map((entry, index) => ({ ...entry, summary: summaries[index]! }));
  // An operator that is down has its own warning.
  const reasons = all.flatMap(({ cr, summary }) =>
    leaders.get(getOperatorNamespace(operator, cr)) === undefined ? [] : (summary.staleness ?? []),
  );
  return {
    all,
    warnings: [...warnings, ...[...new Set(reasons)].map((reason) => `Warning: ${reason}\n\n`)].join(''),
    lastHeartbeat: checks.flatMap(({ health }) => (health.state === 'running' ? health.renewedAt : [])).sort()[0],
  };
}

/** A user without permission to read the Lease gets a warning and the stored statuses. */
function toLeader(operator: OperatorDefinition, health: OperatorHealth): Leader {
  if (health.state === 'running') return readLeaderInfo(operator, health.lease) ?? {};
  return health.state === 'forbidden' ? {} : undefined;
}

/** Both times come from the clock of the leader. */
function hasJustFinishedFirstPass(operator: OperatorDefinition, health: OperatorHealth): boolean {
  if (health.state !== 'running') return false;
  const finishedAt = toLeader(operator, health)?.firstPass?.finishedAt ?? '';
  return Date.parse(health.lease.spec?.renewTime ?? '') - Date.parse(finishedAt) < 60_000;
}
