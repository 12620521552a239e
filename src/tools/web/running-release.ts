import { asWorkload, type KubeObject, type ObjectRef } from '../../kube/object.ts';
import { Label } from '../../machines/engine/annotations.ts';
import type { CachedPod } from '../../machines/engine/render-context.ts';
import type { OperatorView } from '../../runtime/server/operator-view.ts';

/**
 * Returns the release that the Pods of a service run, or `OLD + NEW` during a rollout. The Pods of Jobs do not
 * count. The result is empty if no Pod runs an image whose tag names a release.
 */
export function describeRunningRelease(view: OperatorView, ref: ObjectRef & { readonly kind: string }): string {
  const kind = view.kinds.find(({ type, plan }) => type.kind === ref.kind && plan.api !== undefined);
  const cr = kind && view.find(kind, ref);
  if (kind === undefined || cr === undefined) return '';
  const objects = view.managedResources(kind, cr);
  // A cached Pod has no owner references.
  const componentOf = ({ metadata }: KubeObject) => metadata.labels?.[Label.component];
  const workloads = objects.filter((object) => asWorkload(object) !== undefined).map(componentOf);
  const releases = objects
    .filter((object) => object.kind === 'Pod' && workloads.includes(componentOf(object)))
    .flatMap(({ status }: CachedPod) => (status?.phase === 'Running' ? (status.containerStatuses ?? []) : []))
    .flatMap(({ image }) => kind.operator.releaseOfImage?.(image) ?? []);
  return [...new Set(releases)].sort().join(' + ');
}
