import type { KubeClient } from '../../kube/client.ts';
import type { KindOutline } from '../../machines/engine/kind-outline.ts';
import { reconcileGracePeriodMs } from '../diagnosis/summary.ts';
import { getOperatorOf } from '../../machines/engine/operator-definition.ts';
import type { CliEnvironment } from './environment.ts';
import { listCustomResources, type ResourceEntry } from './resource-entries.ts';
import { getOperatorNamespace, checkOperatorHealth, adviceForMissingLeader } from './operator-health.ts';
import { formatOperatorDownWarning, formatLeaseForbiddenWarning } from './format.ts';

/**
 * Lists the custom resources and checks that their operators are running. A resource whose operator is down gets the
 * health `unknown`.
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
  const all = await listCustomResources(client, kinds, namespace, clock.now());
  // Find the operators to check, and skip new resources. A new resource still lacks the annotation that names its
  // operator's namespace.
  const isNew = ({ cr: { metadata } }: ResourceEntry<Kind>): boolean =>
    clock.now() - Date.parse(metadata.creationTimestamp ?? '') < reconcileGracePeriodMs;
  const operatorNamespaces = new Set(
    all.filter((entry) => !isNew(entry)).map(({ cr }) => getOperatorNamespace(operator, cr)),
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
  const down = checks.filter(({ health }) => health.state === 'unresponsive' || health.state === 'notFound');
  const isOperatorDown = ({ cr }: ResourceEntry<Kind>): boolean =>
    down.some(({ name }) => name === getOperatorNamespace(operator, cr));
  return {
    all: all.map((entry) =>
      isOperatorDown(entry) ? { ...entry, summary: { ...entry.summary, health: 'unknown' } } : entry,
    ),
    warnings: warnings.join(''),
    lastHeartbeat: checks.flatMap(({ health }) => (health.state === 'running' ? health.renewedAt : [])).sort()[0],
  };
}
