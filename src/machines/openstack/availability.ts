import { z } from 'zod';
import type { StoredResource } from '../engine/status/stored-status.ts';
import type { KubeObject } from '../../kube/object.ts';
import type { RenderContext } from '../engine/render-context.ts';
import { isResourceNotReady } from '../engine/status/dependencies.ts';

/** The `spec.availability` field of an OpenStack service. */
export const availabilityField = z
  .enum(['Single', 'HA'])
  .optional()
  .describe(
    'Whether the service is tuned for high availability. HA raises the CPU request of the API Pods and shortens timeouts, so that the service quickly fails over when a database or RabbitMQ cluster member stops responding. Single keeps the standard settings. If omitted, the service is tuned for high availability when its dependencies, such as MariaDB, run as clusters.',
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
  if (!scope.hasDependency(dependency) || specOf(scope.cr)['availability'] === 'Single') return false;
  return specOf(scope.dependency(dependency).object)[clusterEnabledFields[dependency]] === true;
}

/**
 * Returns true if the service is tuned to tolerate node loss, either explicitly or because its database is a cluster.
 */
export function isHighlyAvailable<Spec>(scope: RenderContext<Spec>): boolean {
  return specOf(scope.cr)['availability'] === 'HA' || usesClusteredDependency(scope, 'database');
}

/**
 * Returns the CPU request for the API Pods of a highly available service.
 *
 * After a node loss, all replacement Pods start at the same time and share the CPU in proportion to their requests. An
 * API therefore requests more than it needs when idle. Keystone requests the most, because all other services call it.
 */
export function apiCpuRequest<Spec>(scope: RenderContext<Spec>): { readonly cpu?: string } {
  return isHighlyAvailable(scope) ? { cpu: scope.kind === 'Keystone' ? '300m' : '150m' } : {};
}

/**
 * Tolerations for a stateless single Pod. The Pod is evicted from a lost node immediately, instead of after the default
 * five minutes.
 */
const immediateEvictionTolerations = ['not-ready', 'unreachable'].map((taint) => ({
  key: `node.kubernetes.io/${taint}`,
  operator: 'Exists',
  effect: 'NoExecute',
  tolerationSeconds: 0,
}));

interface ComponentSpec {
  readonly replicas?: number;
  readonly northboundDBReplicas?: number;
  readonly southboundDBReplicas?: number;
  readonly northdReplicas?: number;
  readonly resources?: object;
  readonly tolerations?: readonly { readonly key?: string }[];
}

interface HaRolloutStep {
  /**
   * Returns the spec fields that `availability: HA` sets for the component. Values that the user configured take
   * precedence.
   */
  readonly haOverrides: (configured: ComponentSpec) => object;
  /** Returns the spec fields that apply while the component waits for earlier components to switch to HA. */
  readonly pendingOverrides: (configured: ComponentSpec) => object;
  /** Returns true if the spec of the live component shows that it has already switched to HA. */
  readonly isApplied: (spec: ReturnType<typeof specOf>, isDatabaseClustered: boolean) => boolean;
}

const clusterStep = (flag: string): HaRolloutStep => ({
  haOverrides: ({ replicas = 3 }) => ({ [flag]: true, replicas }),
  pendingOverrides: ({ replicas = 1 }) => (replicas > 1 ? { replicas: 1 } : {}),
  isApplied: (spec) => spec[flag] === true,
});

const apiStep: HaRolloutStep = {
  haOverrides: ({ replicas = 2 }) => ({ availability: 'HA', replicas }),
  pendingOverrides: () => ({ availability: 'Single' }),
  isApplied: ({ availability: mode }, isDatabaseClustered) =>
    mode === undefined ? isDatabaseClustered : mode === 'HA',
};

const missingTolerations = ({ tolerations = [] }: ComponentSpec) =>
  immediateEvictionTolerations.filter(({ key }) => tolerations.every((configured) => configured.key !== key));

/**
 * The components of a control plane, in the order in which a running control plane switches them to high availability.
 */
const haRolloutOrder: Readonly<Record<string, HaRolloutStep>> = {
  MariaDB: clusterStep(clusterEnabledFields.database),
  RabbitMQ: clusterStep(clusterEnabledFields.messaging),
  OVNNetwork: {
    ...clusterStep(clusterEnabledFields.network),
    haOverrides: (configured) => ({
      enableRaftClustering: true,
      northboundDBReplicas: configured.northboundDBReplicas ?? 3,
      southboundDBReplicas: configured.southboundDBReplicas ?? 3,
      northdReplicas: configured.northdReplicas ?? 2,
    }),
    pendingOverrides: () => ({ northboundDBReplicas: 1, southboundDBReplicas: 1 }),
  },
  // If the lost node also ran Memcached, all services validate every token with Keystone. One remaining Pod could not
  // handle that load.
  Keystone: { ...apiStep, haOverrides: ({ replicas = 3 }) => apiStep.haOverrides({ replicas }) },
  Glance: { ...apiStep, haOverrides: () => ({ availability: 'HA' }) },
  Placement: apiStep,
  Neutron: apiStep,
  Nova: apiStep,
  // Memcached is last, because a client that has not switched to HA yet ignores a replaced Memcached for five minutes.
  Memcached: {
    haOverrides: (configured) => ({
      tolerations: [...(configured.tolerations ?? []), ...missingTolerations(configured)],
      // With its default CPU request, Memcached took 23 s to start alongside the other Pods from a drained node.
      resources: configured.resources ?? { requests: { cpu: '200m' } },
    }),
    pendingOverrides: () => ({}),
    isApplied: (spec) => missingTolerations(spec).length === 0,
  },
};

/**
 * Returns the fields that a highly available control plane adds to the spec of one component.
 *
 * A component switches to HA only after all earlier components have switched and are Ready. Switching all of them
 * together caused an outage of several minutes. A new component, or one that has already switched, does not wait.
 */
export function haSpecOverrides(
  kind: string,
  configured: ComponentSpec,
  getLiveComponent: (kind: string) => KubeObject | undefined,
): object {
  const isDatabaseClustered = specOf(getLiveComponent('MariaDB'))[clusterEnabledFields.database] === true;
  const existing = Object.entries(haRolloutOrder).flatMap(([name, step]) => {
    const live = getLiveComponent(name);
    return live === undefined ? [] : [{ live, step, isApplied: step.isApplied(specOf(live), isDatabaseClustered) }];
  });
  const pendingIndex = existing.findIndex(({ live, isApplied }) => live.kind === kind && !isApplied);
  // Services must be pinned to `availability: Single` first. Otherwise they would switch to HA as soon as the database
  // does.
  const areServicesPinned = existing.every(
    ({ live, step, isApplied }) => isApplied || !step.isApplied(specOf(live), true),
  );
  const canSwitchToHa =
    pendingIndex < 0 ||
    (areServicesPinned &&
      existing.slice(0, pendingIndex).every(({ live, isApplied }) => isApplied && !isResourceNotReady(live)));
  return haRolloutOrder[kind]?.[canSwitchToHa ? 'haOverrides' : 'pendingOverrides'](configured) ?? {};
}

function specOf(object: KubeObject | undefined): Readonly<Record<string, unknown>> {
  const resource: StoredResource | undefined = object;
  return { ...resource?.spec };
}
