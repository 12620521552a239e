import { checksConditionType, checksStatusSchema, type ChecksStatus } from '../../machines/engine/status/checks.ts';
import type { StoredResource } from '../../machines/engine/status/stored-status.ts';
import type { ResourceHealth } from './health.ts';

/** The checks of a custom resource, as the CLI and the web UI show them. */
export interface CheckSummary {
  readonly health: ResourceHealth;
  readonly message: string;
  /** The worst result of each service, and the names of its checks that have not passed. */
  readonly services: readonly {
    readonly name: string;
    readonly health: ResourceHealth;
    readonly notPassed: string[];
  }[];
}

const healthOfCondition = { True: 'done', False: 'failed', Unknown: 'unknown' } as const;

/**
 * Returns the summary of the checks, or undefined if the custom resource has none. `health` is the health of that
 * resource. If it is unknown, the stored results are out of date.
 */
export function summarizeChecks({ status }: StoredResource, health: ResourceHealth): CheckSummary | undefined {
  const condition = status?.conditions?.find(({ type }) => type === checksConditionType);
  if (condition === undefined) return undefined;
  if (health === 'unknown') return { health, message: 'The results of the checks are out of date', services: [] };
  const byService = Map.groupBy(checksStatusSchema.safeParse(status?.['checks']).data ?? [], ({ service }) => service);
  const services = Array.from(byService, ([name, checks]) => ({
    name,
    health: getWorstHealth(checks),
    notPassed: checks.flatMap((check) => (check.status === 'Passed' ? [] : check.name)),
  }));
  return { health: healthOfCondition[condition.status], message: condition.message, services };
}

function getWorstHealth(checks: ChecksStatus): ResourceHealth {
  const results = new Set(checks.map(({ status }) => status));
  if (results.has('Failed')) return 'failed';
  if (results.has('Failing')) return 'waiting';
  return results.has('Unknown') ? 'unknown' : 'done';
}

/** Returns the label of a service, such as `nova` or `nova (write, queue)`. */
export function labelCheckedService({ name, notPassed }: CheckSummary['services'][number]): string {
  return notPassed.length === 0 ? name : `${name} (${notPassed.join(', ')})`;
}
