/** Keeps Pods on the nodes that can run their images, for an operator whose images have one CPU architecture each. */

import type { V1PodSpec } from '@kubernetes/client-node';
import { architectureLabel } from '../../kube/node-fit.ts';
import type { KubeObject } from '../../kube/object.ts';
import type { OperatorConfig, OperatorDefinition } from './operator-definition.ts';
import type { RenderContext } from './render-context.ts';

/**
 * Returns the default architecture of a namespace. Its workloads record it, so that a change of the nodes never replaces
 * a running Pod. Workloads without a record predate it. They keep running without a node selector.
 */
export function findNamespaceArchitecture(
  { annotations, architectures }: OperatorDefinition,
  settings: OperatorConfig,
  workloads: readonly KubeObject[],
): string | undefined {
  if (workloads.length === 0) return settings.architecture;
  return workloads
    .map(({ metadata }) => metadata.annotations?.[annotations.architecture] ?? '')
    .find((name) => architectures?.names.includes(name));
}

/** Returns the architecture that the `nodeSelector` of a spec names, or else the default of the namespace. */
export function desiredArchitecture(settings: OperatorConfig, spec: object | undefined): string | undefined {
  const { nodeSelector }: Pick<V1PodSpec, 'nodeSelector'> = spec ?? {};
  return nodeSelector?.[architectureLabel] ?? settings.architecture;
}

/** Adds the architecture of its images to the node selector of a Pod, unless the user has selected one. */
export function withArchitecture({ operator, settings, cr }: RenderContext<unknown>, pod: V1PodSpec): V1PodSpec {
  if (settings.architecture === undefined) return pod;
  const [ofImages] = pod.containers.flatMap(({ image = '' }) => operator.architectures?.ofImage(image) ?? []);
  const architecture = ofImages ?? desiredArchitecture(settings, cr.spec as object) ?? settings.architecture;
  return { ...pod, nodeSelector: { [architectureLabel]: architecture, ...pod.nodeSelector } };
}
