import { Builtin } from '../../../kube/object.ts';
import type { Child } from '../../engine/child.ts';
import { objectFor, selectorFor } from '../../engine/ownership.ts';
import type { Scope } from '../../engine/scope.ts';
import { applied } from '../applied.ts';

/** A Service in front of one component. `headless` gives each Pod a name of its own, ready or not. */
export function service<Spec>(part: {
  readonly id: string;
  readonly suffix?: string;
  /** The id of the workload it leads to. */
  readonly to: string | ((scope: Scope<Spec>) => string);
  readonly ports: Readonly<Record<string, number>> | ((scope: Scope<Spec>) => Readonly<Record<string, number>>);
  /** Where all of them lead to one. */
  readonly targetPort?: number;
  readonly headless?: boolean;
  /** The Pod of a StatefulSet that it leads to, by its number: then it is a name of that one. */
  readonly member?: string;
  /** It leads to Pods that are not ready, too. */
  readonly even?: 'not ready';
  /** Where a headless one is to name only those that are ready. */
  readonly onlyReady?: (scope: Scope<Spec>) => boolean;
}): Child<Spec> {
  const to = (scope: Scope<Spec>): string => (typeof part.to === 'string' ? part.to : part.to(scope));
  return applied<Spec>({
    id: part.id,
    ...(part.suffix === undefined ? {} : { suffix: part.suffix }),
    type: Builtin.Service,
    want: (scope, self) => ({
      object: {
        ...objectFor(scope, self, part.member === undefined ? to(scope) : self.id),
        spec: {
          ...(part.headless === true ? { clusterIP: 'None' } : {}),
          ...((part.headless === true && part.onlyReady?.(scope) !== true) || part.even === 'not ready'
            ? { publishNotReadyAddresses: true }
            : {}),
          selector: {
            ...selectorFor(scope, to(scope)),
            ...(part.member === undefined ? {} : { 'apps.kubernetes.io/pod-index': part.member }),
          },
          ports: Object.entries(typeof part.ports === 'function' ? part.ports(scope) : part.ports).map(
            ([name, port]) => ({ name, port, protocol: 'TCP', targetPort: part.targetPort ?? port }),
          ),
        },
      },
    }),
    judge: (_, { metadata: { name }, spec }) => {
      // Otherwise only probes would tell, by a connection that is refused.
      if ((spec as { ipFamilies?: readonly string[] } | undefined)?.ipFamilies?.[0] !== 'IPv6')
        return { is: 'ready', settled: true, reason: 'Exists', message: `Service/${name} exists` };
      const message = `Service/${name} uses IPv6 as its primary IP family, but the operator supports only IPv4. Use a cluster whose primary Service IP family is IPv4`;
      return { is: 'failed', settled: false, stalled: true, reason: 'IPv6Unsupported', message };
    },
  });
}
