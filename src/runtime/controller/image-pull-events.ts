import type { KubeEvent } from '../../kube/object.ts';
import type { ImagePull } from '../../machines/engine/render-context.ts';
import { firstObservedAt, lastObservedAt } from './list-events.ts';

/**
 * Returns the state of a Pod's image pulls, or undefined if its Events show none. The kubelet records `Pulling` at the
 * start of each attempt, and `Pulled` or `Failed` at its end (`pkg/kubelet/images/image_manager.go`).
 */
export function readImagePull(events: readonly KubeEvent[]): ImagePull | undefined {
  const withReason = (wanted: string) => events.filter(({ reason }) => reason === wanted);
  const [start] = withReason('Pulling').sort((a, b) => lastObservedAt(b) - lastObservedAt(a));
  if (start === undefined) return undefined;
  const { fieldPath = '' } = start.regarding ?? {};
  const ofContainer = (reason: string) =>
    withReason(reason).filter(({ regarding }) => regarding?.fieldPath === fieldPath);
  const [pulled, failed] = [ofContainer('Pulled'), ofContainer('Failed')];
  const hasEnded = [...pulled, ...failed].some((end) => lastObservedAt(end) >= lastObservedAt(start));
  return {
    container: hasEnded ? undefined : /^spec\.\w+\{(.+)\}$/.exec(fieldPath)?.[1],
    attempts: start.series?.count ?? start.deprecatedCount ?? 1,
    startedAt: firstObservedAt(start),
    failingSince: failed.length === 0 ? undefined : Math.min(...failed.map(firstObservedAt)),
    finishedAt: pulled.length === 0 ? undefined : Math.max(...pulled.map(lastObservedAt)),
  };
}
