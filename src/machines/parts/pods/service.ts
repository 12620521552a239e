import { Builtin } from '../../../kube/object.ts';
import type { ManagedResource } from '../../engine/child.ts';
import { buildManagedObject, selectorLabels } from '../../engine/ownership.ts';
import type { RenderContext } from '../../engine/scope.ts';
import { serverSideAppliedResource } from '../applied.ts';

/** A Service in front of one component. `headless` gives each Pod a name of its own, ready or not. */
export function serviceResource<Spec>(options: {
  readonly id: string;
  readonly suffix?: string;
  /** The id of the workload it leads to. */
  readonly workloadId: string | ((scope: RenderContext<Spec>) => string);
  readonly ports: Readonly<Record<string, number>> | ((scope: RenderContext<Spec>) => Readonly<Record<string, number>>);
  /** Where all of them lead to one. */
  readonly targetPort?: number;
  readonly headless?: boolean;
  /** The Pod of a StatefulSet that it leads to, by its number: then it is a name of that one. */
  readonly podIndex?: string;
  /** It leads to Pods that are not ready, too. */
  readonly alsoRoutesTo?: 'not ready';
  /** Where a headless one is to name only those that are ready. */
  readonly publishesOnlyReady?: (scope: RenderContext<Spec>) => boolean;
}): ManagedResource<Spec> {
  const resolveWorkloadId = (scope: RenderContext<Spec>): string =>
    typeof options.workloadId === 'string' ? options.workloadId : options.workloadId(scope);
  return serverSideAppliedResource<Spec>({
    id: options.id,
    ...(options.suffix === undefined ? {} : { suffix: options.suffix }),
    type: Builtin.Service,
    desired: (scope, self) => ({
      object: {
        ...buildManagedObject(scope, self, options.podIndex === undefined ? resolveWorkloadId(scope) : self.id),
        spec: {
          ...(options.headless === true ? { clusterIP: 'None' } : {}),
          ...((options.headless === true && options.publishesOnlyReady?.(scope) !== true) ||
          options.alsoRoutesTo === 'not ready'
            ? { publishNotReadyAddresses: true }
            : {}),
          selector: {
            ...selectorLabels(scope, resolveWorkloadId(scope)),
            ...(options.podIndex === undefined ? {} : { 'apps.kubernetes.io/pod-index': options.podIndex }),
          },
          ports: Object.entries(typeof options.ports === 'function' ? options.ports(scope) : options.ports).map(
            ([name, port]) => ({ name, port, protocol: 'TCP', targetPort: options.targetPort ?? port }),
          ),
        },
      },
    }),
    assessHealth: (_, { metadata: { name }, spec }) => {
      // Otherwise only probes would tell, by a connection that is refused.
      if ((spec as { ipFamilies?: readonly string[] } | undefined)?.ipFamilies?.[0] !== 'IPv6')
        return { health: 'ready', completed: true, reason: 'Exists', message: `Service/${name} exists` };
      const message = `Service/${name} uses IPv6 as its primary IP family, but the operator supports only IPv4. Use a cluster whose primary Service IP family is IPv4`;
      return { health: 'failed', completed: false, stalled: true, reason: 'IPv6Unsupported', message };
    },
  });
}
