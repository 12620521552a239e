import * as z from 'zod';
import type { KubeObject } from '../../../kube/object.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import type { StoredResource } from '../../engine/status/stored-status.ts';

/** The `spec.availability` field of an OpenStack service. */
export const availabilityField = z
  .enum(['Single', 'HA'])
  .optional()
  .describe(
    'Tuning profile of the service: HA or Single. HA raises the CPU request of the API Pods and shortens the MariaDB and RabbitMQ timeouts for faster failover. Single does neither. If omitted, the operator uses HA when a dependency of the service, such as MariaDB, runs as a cluster.',
  );

/** Maps each dependency to the boolean spec field that makes it run as a cluster. */
export const clusterEnabledFields = {
  database: 'galeraEnabled',
  messaging: 'clusterEnabled',
  network: 'enableRaftClustering',
};

/** Returns true if the dependency runs as a cluster and the service does not set `availability: Single`. */
export function usesClusteredDependency<Spec>(
  scope: RenderContext<Spec>,
  dependency: keyof typeof clusterEnabledFields,
): boolean {
  if (!scope.hasDependency(dependency) || specFields(scope.cr)['availability'] === 'Single') return false;
  return specFields(scope.dependency(dependency).object)[clusterEnabledFields[dependency]] === true;
}

/**
 * Returns true if the service must be configured to tolerate the loss of a node. That is the case if it sets
 * `availability: HA` or uses a clustered database.
 */
export function isHighlyAvailable<Spec>(scope: RenderContext<Spec>): boolean {
  return specFields(scope.cr)['availability'] === 'HA' || usesClusteredDependency(scope, 'database');
}

/** The CPU request of an API Pod for each value of `spec.availability`. */
export type ApiCpuRequests = Readonly<Record<'Single' | 'HA', string>>;

/**
 * Returns the CPU request for the API Pods of a service.
 *
 * After a node loss, all replacement Pods start at the same time and share the CPU in proportion to their requests. A
 * highly available API therefore requests more than it needs when idle.
 */
export function apiCpuRequest<Spec>(
  scope: RenderContext<Spec>,
  requests: ApiCpuRequests = { Single: '50m', HA: '150m' },
): string {
  return requests[isHighlyAvailable(scope) ? 'HA' : 'Single'];
}

/** Returns the spec of a custom resource of any kind, or an empty object if the resource does not exist. */
export function specFields(object: KubeObject | undefined): Readonly<Record<string, unknown>> {
  const resource: StoredResource | undefined = object;
  return { ...resource?.spec };
}
