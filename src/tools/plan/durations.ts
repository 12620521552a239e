import { Builtin, ofType, type KubeObject, type Pod } from '../../kube/object.ts';
import { Label } from '../../machines/engine/annotations.ts';

const defaultMs = 5000;

/** Gives each simulated Pod the time that its predecessor in the real cluster needed to become ready or to succeed. */
export class PodDurations {
  readonly #measured = new Map<string, number>();
  readonly #requested = new Set<string>();

  constructor(objects: readonly KubeObject[]) {
    for (const pod of objects.flatMap((object) => ofType(Builtin.Pod, object) ?? [])) {
      const ms = measure(pod);
      if (ms >= 0) this.#measured.set(keyOf(pod), Math.max(1000, ms));
    }
  }

  /** Returns the duration in milliseconds. */
  of(pod: KubeObject): number {
    if (pod.metadata.labels !== undefined) this.#requested.add(keyOf(pod));
    return this.#measured.get(keyOf(pod)) ?? defaultMs;
  }

  /** True if at least half of the simulated components had a measured duration. */
  get isRepresentative(): boolean {
    const count = [...this.#requested].filter((key) => this.#measured.has(key)).length;
    return count > 0 && count * 2 >= this.#requested.size;
  }
}

function keyOf({ metadata: { labels = {} } }: KubeObject): string {
  return `${labels[Label.name]}/${labels[Label.component]}`;
}

/** Returns NaN if the Pod does not show its duration. A later change of readiness overwrites the first one. */
function measure({ status = {} }: Pod): number {
  const since = (time = ''): number => Date.parse(time) - Date.parse(status.startTime ?? '');
  const [container] = status.containerStatuses ?? [];
  if (status.phase === 'Succeeded') return since(container?.state?.terminated?.finishedAt);
  const ready = status.conditions?.find((condition) => condition.type === 'Ready' && condition.status === 'True');
  const ms = since(ready?.lastTransitionTime);
  return container?.restartCount === 0 && ms < 300_000 ? ms : Number.NaN;
}
