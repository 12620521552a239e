import type { V1PodSpec } from '@kubernetes/client-node';
import type { KubeObject } from '../../../../kube/object.ts';
import type { ActionGate, ManagedResource } from '../../../engine/managed-resource.ts';
import { cachedPerContext, type RenderContext } from '../../../engine/render-context.ts';
import type { StoredResource } from '../../../engine/status/stored-status.ts';
import { isSettled } from '../../../engine/status/dependencies.ts';
import { defineWorkflow, type Workflow } from '../../../engine/workflow.ts';
import { clusterEnabledFields, specFields } from '../../config/availability.ts';
import type { ServerOptionsSpec } from '../../config/server-options.ts';
import type { OpenStackServiceKind } from '../../service/service-descriptor.ts';
import { containerResourcesFor, podAntiAffinityFor, type PodScheduling } from '../../../resources/pods/pod-spec.ts';
import { checkScheduling } from '../../../resources/workloads/change-checks.ts';
import { galeraOptionKeys } from '../mariadb/tuning.ts';
import { applyOverrides, matchOverrides } from '../../../resources/pods/overrides.ts';
import { withCloudPodSettings, type CloudPodSettings } from './pod-settings.ts';
import { withReport } from '../../../resources/refinement.ts';

interface AvailabilitySpec {
  readonly availability?: string | undefined;
}

type Scope = RenderContext<AvailabilitySpec>;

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

interface ComponentSpec extends ServerOptionsSpec {
  readonly replicas?: number;
  readonly external?: object;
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

const atMostOneReplica = ({ replicas = 1 }: ComponentSpec) => (replicas > 1 ? { replicas: 1 } : {});

/** Defines how a server becomes a cluster. An external server needs no change. */
const clusterStep = (flag: string): HaRolloutStep => ({
  haOverrides: ({ replicas = 3, external }) => (external ? {} : { [flag]: true, replicas }),
  pendingOverrides: atMostOneReplica,
  isApplied: (spec) => spec[flag] === true || spec['external'] !== undefined,
});

/**
 * Defines how an API service switches to high availability. If the API is limited to one Pod, `replicas` is left unset,
 * so that the control plane does not revert manual scaling.
 */
const apiStep = (kind: OpenStackServiceKind): HaRolloutStep => ({
  haOverrides: (configured) => ({
    availability: 'HA',
    ...(!kind.service.usesExclusiveVolume(configured) && { replicas: configured.replicas ?? haReplicasOf(kind) }),
  }),
  pendingOverrides: () => ({ availability: 'Single' }),
  isApplied: ({ availability: mode }, isDatabaseClustered) =>
    mode === undefined ? isDatabaseClustered : mode === 'HA',
});

/** Returns the default number of API Pods of a service in a highly available control plane. */
export const haReplicasOf = ({ service }: OpenStackServiceKind): number => service.controlPlane.haReplicas ?? 2;

const missingTolerations = ({ tolerations = [] }: ComponentSpec) =>
  immediateEvictionTolerations.filter(({ key }) => tolerations.every((configured) => configured.key !== key));

/**
 * Maps each kind to the settings that switch it to high availability. A running control plane switches the kinds in the
 * order of the keys.
 */
export type HaRolloutOrder = Readonly<Record<string, HaRolloutStep>>;

/**
 * Returns the order in which components switch to high availability: the clustered infrastructure, Memcached, and then
 * the `services` in the given order.
 */
export const haRolloutOrder = (services: readonly OpenStackServiceKind[]): HaRolloutOrder => ({
  MariaDB: {
    ...clusterStep(clusterEnabledFields.database),
    pendingOverrides: (configured) => ({
      ...atMostOneReplica(configured),
      ...(configured.extraConfig && {
        extraConfig: configured.extraConfig.filter(({ key }) => !galeraOptionKeys.includes(key)),
      }),
    }),
  },
  RabbitMQ: clusterStep(clusterEnabledFields.messaging),
  OVNNetwork: {
    ...clusterStep(clusterEnabledFields.network),
    haOverrides: (configured) => ({
      enableRaftClustering: true,
      northboundDBReplicas: configured.northboundDBReplicas ?? 3,
      southboundDBReplicas: configured.southboundDBReplicas ?? 3,
      northdReplicas: configured.northdReplicas ?? 2,
    }),
    pendingOverrides: () => ({ northboundDBReplicas: 1, southboundDBReplicas: 1, electionTimer: undefined }),
  },
  // Each service starts to use the second server when it switches, which saves one restart.
  Memcached: {
    haOverrides: (configured) => ({
      replicas: configured.replicas ?? 2,
      tolerations: [...(configured.tolerations ?? []), ...missingTolerations(configured)],
      // Raise the CPU request so that Memcached restarts quickly. With the default request, startup took 23 s while
      // other Pods from a drained node competed for CPU.
      resources: configured.resources ?? { requests: { cpu: '200m' } },
    }),
    pendingOverrides: () => ({}),
    isApplied: (spec) => missingTolerations(spec).length === 0,
  },
  ...Object.fromEntries(services.map((service) => [service.type.kind, apiStep(service)])),
});

/** The components that cannot be converted back, with their sections in the control plane spec. */
const clusterSections = { MariaDB: 'mariadb', RabbitMQ: 'rabbitmq', OVNNetwork: 'ovnNetwork' } as const;

type ClusterSpec = ComponentSpec & PodScheduling & { readonly spread?: 'Required' | 'Preferred' };

/** Checks that the nodes can run all members of the clusters. */
function checkClusterScheduling(scope: Scope, order: HaRolloutOrder) {
  const cloud = scope.cr.spec as CloudPodSettings & Readonly<Record<string, ClusterSpec | undefined>>;
  return checkScheduling(scope, (misfitOf) => {
    for (const [kind, section] of Object.entries(clusterSections)) {
      const configured = cloud[section];
      if (configured === undefined || order[kind] === undefined) continue;
      const spec = { ...withCloudPodSettings(cloud, section, configured), ...order[kind].haOverrides(configured) };
      const { replicas = 0, northboundDBReplicas = 0, southboundDBReplicas = 0, overrides: entries = [] } = spec;
      const pod = {
        ...(spec as Pick<V1PodSpec, 'nodeSelector' | 'tolerations'>),
        ...podAntiAffinityFor({ ...scope, cr: { ...scope.cr, spec } }, section, spec.spread),
        containers: [{ name: section, ...containerResourcesFor({ scheduling: spec }) }],
      };
      const misfit = Object.entries({ server: replicas, 'nb-db': northboundDBReplicas, 'sb-db': southboundDBReplicas })
        .filter(([, count]) => count > 0)
        .map(([id, count]) =>
          misfitOf(applyOverrides(pod, matchOverrides({ entries, componentIds: [], owner: '' }, id)), count),
        )
        .find((each) => each !== undefined);
      if (misfit) return { field: 'availability', message: `${misfit.message}, so ${kind} could not run as a cluster` };
    }
    return undefined;
  });
}

/** The conversion of a control plane to high availability. */
export interface HaRollout {
  readonly workflow: Workflow<AvailabilitySpec>;
  /** Returns `status.availability`. */
  readonly acceptedAvailability: (scope: Scope) => 'Single' | 'HA';
  /** Returns the state of the check that precedes the conversion, or undefined if it has passed or is not needed. */
  readonly findCheckResult: (scope: Scope) => 'running' | 'failed' | undefined;
  /** Makes a resource of the first step report why the conversion has not started. Its actions are not affected. */
  readonly withStartCheck: <Spec extends AvailabilitySpec>(resource: ManagedResource<Spec>) => ManagedResource<Spec>;
  /**
   * Delays the first creation of the clusters until the nodes can run all members. A member that starts alone would
   * prevent the return to Single.
   */
  readonly creationGate: ActionGate<AvailabilitySpec>;
  /** Returns the fields that a highly available control plane adds to the spec of one component. */
  readonly specOverrides: (scope: Scope, kind: string, configured: object) => object;
}

export const haRolloutName = 'HARollout';

const switchingState = (kind: string): string => `Switching${kind}`;
const switchedGuard = (kind: string): string => `${kind} is HA and Ready`;

/**
 * Defines the workflow that switches a control plane to high availability: Idle → PinningServices → SwitchingMariaDB →
 * SwitchingRabbitMQ → ….
 *
 * Existing components switch one at a time, because switching them together caused an outage of several minutes. Each
 * waits until all earlier components have switched and are Ready. New and already switched components do not wait.
 */
export function defineHaRollout(
  order: HaRolloutOrder,
  getComponentId: (kind: string) => string,
  getLiveComponent: (scope: Scope, kind: string) => KubeObject | undefined,
  isNewComponent: (scope: Scope, kind: string) => boolean,
): HaRollout {
  const kinds = Object.keys(order);
  /** Returns true if the component exists and does not run in HA mode. */
  const isPending = (scope: Scope, kind: string, assumeClusteredDatabase = false): boolean => {
    const live = getLiveComponent(scope, kind);
    const isDatabaseClustered = specFields(getLiveComponent(scope, 'MariaDB'))[clusterEnabledFields.database] === true;
    return (
      live !== undefined &&
      order[kind]?.isApplied(specFields(live), assumeClusteredDatabase || isDatabaseClustered) === false
    );
  };
  // The CRD allows a revert while the stored `status.availability` is Single, so no component may switch until the
  // status has changed. Without a stored value, the database shows whether the conversion has started.
  const checkStart = cachedPerContext((scope: Scope) => {
    const { status }: StoredResource<unknown, { availability: string }> = scope.cr;
    const pending = Object.entries(order).filter(([kind]) => kind in clusterSections && isPending(scope, kind));
    const isRevertible = status?.availability === 'Single' && pending.length > 0;
    const isUnchecked = isRevertible || (status?.availability === undefined && isPending(scope, 'MariaDB'));
    if (scope.cr.spec.availability !== 'HA' || !isUnchecked) return undefined;
    const check = checkClusterScheduling(scope, Object.fromEntries(pending));
    return { ...check, mustWait: isRevertible || check.wait !== undefined };
  });
  const checkCreation = cachedPerContext((scope: Scope) =>
    scope.cr.spec.availability === 'HA' && Object.keys(clusterSections).every((kind) => isNewComponent(scope, kind))
      ? checkClusterScheduling(scope, order)
      : undefined,
  );
  const ifHa = (guard: (scope: Scope) => boolean) => (scope: Scope) =>
    scope.cr.spec.availability === 'HA' && checkStart(scope)?.mustWait !== true && guard(scope);
  const hasSwitched = (kind: string) =>
    ifHa((scope) => {
      const live = getLiveComponent(scope, kind);
      return live === undefined || (!isPending(scope, kind) && isSettled(live));
    });
  const switchingStates = kinds.map((kind, index) => {
    const next = kinds[index + 1];
    const transitions = next === undefined ? [] : [{ guard: switchedGuard(kind), target: switchingState(next) }];
    const description = `${kind} switches to high availability.`;
    const isSkipped = (scope: Scope): boolean => getLiveComponent(scope, kind) === undefined;
    return [switchingState(kind), { description, runs: [getComponentId(kind)], isSkipped, transitions }] as const;
  });
  const workflow = defineWorkflow<AvailabilitySpec, string, string>({
    name: haRolloutName,
    description: 'Switches the components of a running control plane to high availability, one at a time.',
    activity: 'Progressing',
    guards: {
      'HA conversion pending': ifHa((scope) => kinds.some((kind) => isPending(scope, kind))),
      'services pinned': ifHa((scope) =>
        kinds.every((kind) => isPending(scope, kind) === isPending(scope, kind, true)),
      ),
      ...Object.fromEntries(kinds.slice(0, -1).map((kind) => [switchedGuard(kind), hasSwitched(kind)])),
    },
    states: {
      Idle: {
        description: 'High availability is not requested, or all components have switched to it.',
        transitions: [{ guard: 'HA conversion pending', target: 'PinningServices' }],
      },
      PinningServices: {
        description:
          'The database must switch to high availability first, so the operator temporarily sets spec.availability to Single on each OpenStack service.',
        transitions: [{ guard: 'services pinned', target: switchingState(kinds[0] ?? '') }],
      },
      ...Object.fromEntries(switchingStates),
    },
  });
  return {
    workflow,
    acceptedAvailability: (scope) =>
      scope.cr.spec.availability === 'HA' && checkStart(scope)?.wait === undefined ? 'HA' : 'Single',
    findCheckResult: (scope) => {
      const { mustWait = false, wait } = checkStart(scope) ?? {};
      if (!mustWait) return undefined;
      return wait?.stalled === true ? 'failed' : 'running';
    },
    withStartCheck: (resource) =>
      withReport(resource, (scope, { health }) => {
        const { mustWait = false, wait, watches = checkCreation(scope)?.watches ?? [] } = checkStart(scope) ?? {};
        if (!mustWait || health !== 'ready') return { watches };
        const message = 'The conversion to high availability is starting';
        const starting = { health: 'progressing', reason: 'Waiting', message, requeueAt: scope.now + 100 } as const;
        return { watches, ...(wait ?? starting), involvedObject: { kind: scope.kind, name: scope.name } };
      }),
    creationGate: {
      name: 'cluster-scheduling',
      until: ({ scope, action }) => {
        const wait =
          action.verb === 'create' && action.type.kind in clusterSections ? checkCreation(scope)?.wait : undefined;
        return wait && { ...wait, involvedObject: { kind: scope.kind, name: scope.name } };
      },
    },
    specOverrides: (scope, kind, configured) => {
      if (scope.cr.spec.availability !== 'HA') return {};
      if (checkStart(scope)?.mustWait === true && !(kind in clusterSections)) return {};
      const mustWait =
        getLiveComponent(scope, kind) === undefined
          ? checkStart(scope)?.mustWait === true
          : isPending(scope, kind) && scope.workflowState(workflow) !== switchingState(kind);
      return order[kind]?.[mustWait ? 'pendingOverrides' : 'haOverrides'](configured) ?? {};
    },
  };
}
