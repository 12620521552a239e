import type { KubeObject } from '../../../kube/object.ts';
import { isResourceNotReady } from '../../engine/status/dependencies.ts';
import { clusterEnabledFields, specFields } from '../../openstack/availability.ts';
import type { OpenStackService } from '../../openstack/service-descriptor.ts';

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
  readonly isApplied: (spec: ReturnType<typeof specFields>, isDatabaseClustered: boolean) => boolean;
}

const clusterStep = (flag: string): HaRolloutStep => ({
  haOverrides: ({ replicas = 3 }) => ({ [flag]: true, replicas }),
  pendingOverrides: ({ replicas = 1 }) => (replicas > 1 ? { replicas: 1 } : {}),
  isApplied: (spec) => spec[flag] === true,
});

/** A service that stays at one Pod keeps `replicas` unset, so that manual scaling is not reverted. */
const apiStep = (haReplicas: number): HaRolloutStep => ({
  haOverrides: ({ replicas = haReplicas }) => ({ availability: 'HA', ...(haReplicas > 1 && { replicas }) }),
  pendingOverrides: () => ({ availability: 'Single' }),
  isApplied: ({ availability: mode }, isDatabaseClustered) =>
    mode === undefined ? isDatabaseClustered : mode === 'HA',
});

/** Returns the default number of API Pods of a service in a highly available control plane. */
export const haReplicasOf = ({ service }: OpenStackService): number => service.controlPlane.haReplicas ?? 2;

const missingTolerations = ({ tolerations = [] }: ComponentSpec) =>
  immediateEvictionTolerations.filter(({ key }) => tolerations.every((configured) => configured.key !== key));

/** The step of each kind. A running control plane switches the kinds to high availability in the order of the keys. */
export type HaRolloutOrder = Readonly<Record<string, HaRolloutStep>>;

/** Returns the HA rollout: the clustered infrastructure, the `services` in the given order, and then Memcached. */
export const haRolloutOrder = (services: readonly OpenStackService[]): HaRolloutOrder => ({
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
  ...Object.fromEntries(services.map((service) => [service.type.kind, apiStep(haReplicasOf(service))])),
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
});

/**
 * Returns the fields that a highly available control plane adds to the spec of one component.
 *
 * A component switches to HA only after all earlier components have switched and are Ready. Switching all of them
 * together caused an outage of several minutes. A new component, or one that has already switched, does not wait.
 */
export function haSpecOverrides(
  order: HaRolloutOrder,
  kind: string,
  configured: ComponentSpec,
  getLiveComponent: (kind: string) => KubeObject | undefined,
): object {
  const isDatabaseClustered = specFields(getLiveComponent('MariaDB'))[clusterEnabledFields.database] === true;
  const existing = Object.entries(order).flatMap(([name, step]) => {
    const live = getLiveComponent(name);
    return live === undefined ? [] : [{ live, step, isApplied: step.isApplied(specFields(live), isDatabaseClustered) }];
  });
  const pendingIndex = existing.findIndex(({ live, isApplied }) => live.kind === kind && !isApplied);
  // Services must be pinned to `availability: Single` first. Otherwise they would switch to HA as soon as the database
  // does.
  const areServicesPinned = existing.every(
    ({ live, step, isApplied }) => isApplied || !step.isApplied(specFields(live), true),
  );
  const canSwitchToHa =
    pendingIndex < 0 ||
    (areServicesPinned &&
      existing.slice(0, pendingIndex).every(({ live, isApplied }) => isApplied && !isResourceNotReady(live)));
  return order[kind]?.[canSwitchToHa ? 'haOverrides' : 'pendingOverrides'](configured) ?? {};
}
