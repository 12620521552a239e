/**
 * After a reboot, the API server keeps the Pod statuses from before it until the kubelet replaces them. A container
 * that is reported to have been running since before the boot of its node proves that this has not happened yet.
 */
import { hostname, uptime } from 'node:os';
import type { KubeClient } from '../kube/client.ts';
import { sleep, type Clock } from '../kube/clock.ts';
import { isApiError } from '../kube/errors.ts';
import { Builtin } from '../kube/object.ts';
import type { CachedPod } from '../machines/engine/render-context.ts';

/** The node that runs this process, and the time of its boot in epoch milliseconds. */
export interface HostBoot {
  readonly nodeName: string;
  readonly time: number;
}

const recentBootMs = 900_000;
/** Kubernetes marks the Pods of a silent kubelet as not ready within this time. It also limits the effect of a wrong clock. */
const maxWaitMs = 60_000;

/**
 * Returns the boot of this host if it is recent. In a Pod, the host name is the name of that Pod. Elsewhere, it is the
 * default name of a node on this host.
 */
export async function findRecentBoot(
  client: KubeClient,
  clock: Clock,
  namespace: string,
): Promise<HostBoot | undefined> {
  const uptimeMs = uptime() * 1000;
  if (uptimeMs > recentBootMs) return undefined;
  const [name, time] = [hostname().toLowerCase(), clock.now() - uptimeMs];
  const pod = await client.get(Builtin.Pod, { namespace, name }).catch((error: unknown) => {
    if (!isApiError(error)) throw error;
  });
  return { nodeName: pod?.spec?.nodeName ?? name, time };
}

/** Resolves when no Pod status predates the boot, or after `maxWaitMs`. */
export async function waitForPodStatuses(
  boot: HostBoot,
  listPods: () => readonly CachedPod[],
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  const predatesBoot = ({ nodeName, status }: CachedPod): boolean =>
    nodeName === boot.nodeName &&
    (status?.containerStatuses ?? []).some(
      ({ ready, state }) => ready && Date.parse(state?.running?.startedAt ?? '') < boot.time,
    );
  const deadline = clock.monotonic() + maxWaitMs;
  while (!signal.aborted && clock.monotonic() < deadline && listPods().some(predatesBoot))
    await sleep(clock, 1000, signal);
}
