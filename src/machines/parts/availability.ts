import { z } from 'zod';
import type { KubeObject } from '../../kube/object.ts';
import type { RenderContext } from '../engine/scope.ts';
import { isResourceNotReady } from './data/in-turn.ts';

/** Of a service. */
export const availabilityField = z
  .enum(['Single', 'HA'])
  .optional()
  .describe(
    'Whether the service is tuned for high availability. HA raises the CPU request of the API Pods and shortens timeouts, so that the service quickly fails over when a database or RabbitMQ cluster member stops responding. Single keeps the standard settings. If omitted, the service is tuned for high availability when its dependencies, such as MariaDB, run as clusters.',
  );

/** The field by which what is used so is a cluster. */
export const clusterEnabledFields = {
  database: 'galeraEnabled',
  messaging: 'clusterEnabled',
  network: 'enableRaftClustering',
};

/** Whether what a service uses so is a cluster, and it is to count on that. */
export function usesClusteredDependency<Spec>(
  scope: RenderContext<Spec>,
  dependency: keyof typeof clusterEnabledFields,
): boolean {
  if (!scope.hasDependency(dependency) || specOf(scope.cr)['availability'] === 'Single') return false;
  return specOf(scope.dependency(dependency).object)[clusterEnabledFields[dependency]] === true;
}

/** Whether a service is meant to lose nodes. */
export function isHighlyAvailable<Spec>(scope: RenderContext<Spec>): boolean {
  return specOf(scope.cr)['availability'] === 'HA' || usesClusteredDependency(scope, 'database');
}

/**
 * The Pods of a lost node all load at once on the others, and processors are shared by what is asked for: so an API asks for
 * more than it needs at rest, and the one that all others ask for most.
 */
export function apiCpuRequest<Spec>(scope: RenderContext<Spec>): { readonly cpu?: string } {
  return isHighlyAvailable(scope) ? { cpu: scope.kind === 'Keystone' ? '300m' : '150m' } : {};
}

/** Of a Pod that is the only one and holds nothing: it leaves a lost node at once, not after Kubernetes' five minutes. */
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
  /** What `availability: HA` makes of its block; what that says itself stays. */
  readonly haOverrides: (configured: ComponentSpec) => object;
  /** The same until it is its turn. */
  readonly pendingOverrides: (configured: ComponentSpec) => object;
  /** By the spec of its resource, and whether the database is a cluster. */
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

/** The parts of a control plane, in the order in which those of a running one become highly available. */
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
  // The node that goes may take Memcached along, and then all ask Keystone for every token: one Pod alone was not enough.
  Keystone: { ...apiStep, haOverrides: ({ replicas = 3 }) => apiStep.haOverrides({ replicas }) },
  Glance: { ...apiStep, haOverrides: () => ({ availability: 'HA' }) },
  Placement: apiStep,
  Neutron: apiStep,
  Nova: apiStep,
  // The last: until their turn its clients do without one that was replaced for five minutes.
  Memcached: {
    haOverrides: (configured) => ({
      tolerations: [...(configured.tolerations ?? []), ...missingTolerations(configured)],
      // With its usual share it took 23 s to start beside the other Pods of a drained node.
      resources: configured.resources ?? { requests: { cpu: '200m' } },
    }),
    pendingOverrides: () => ({}),
    isApplied: (spec) => missingTolerations(spec).length === 0,
  },
};

/**
 * What a part of a highly available control plane has besides its block. Each waits until those before it are Ready so: all
 * at once, nobody was answered for minutes. One that is made anew, or has had its turn, waits for nobody.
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
  // A service that was not told to wait would follow its database at once.
  const areServicesPinned = existing.every(
    ({ live, step, isApplied }) => isApplied || !step.isApplied(specOf(live), true),
  );
  const canSwitchToHa =
    pendingIndex < 0 ||
    (areServicesPinned &&
      existing.slice(0, pendingIndex).every(({ live, isApplied }) => isApplied && !isResourceNotReady(live)));
  return haRolloutOrder[kind]?.[canSwitchToHa ? 'spec' : 'before'](configured) ?? {};
}

function specOf(object: KubeObject | undefined): Readonly<Record<string, unknown>> {
  return (object?.['spec'] ?? {}) as Record<string, unknown>;
}
