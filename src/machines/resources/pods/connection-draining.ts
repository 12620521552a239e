import type { V1ContainerPort, V1LifecycleHandler, V1PodSpec } from '@kubernetes/client-node';
import { asset, shellCommand } from '../../engine/asset.ts';

/** The time allowed for all nodes to stop routing Service traffic to a terminating Pod. */
const propagationSeconds = 5;
/**
 * The longest time that a terminating API Pod waits for its open connections to close. `transfers` is for services with
 * long uploads or downloads, and `requests` is for all others.
 */
export const drainTimeoutSeconds = { requests: 60, transfers: 600 } as const;
const drainScript = asset(import.meta.url, 'scripts/drain_connections.sh');

/**
 * Adds preStop hooks, so that a terminating Pod continues to serve until all nodes stop sending it new connections. A
 * Pod without ports is returned unchanged.
 *
 * With `drainSeconds`, the hooks also wait up to that long until all connections are closed. API servers need this: on
 * SIGTERM, uWSGI finishes the active requests but resets the queued ones.
 */
export function withConnectionDraining(pod: V1PodSpec, drainSeconds: number | undefined): V1PodSpec {
  if (pod.containers.every(({ ports }) => ports === undefined)) return pod;
  const containers = pod.containers.map((container) => {
    if (container.ports === undefined) return container;
    const preStop = drainSeconds
      ? drainHook(container.ports, drainSeconds)
      : { sleep: { seconds: propagationSeconds } };
    return { ...container, lifecycle: { preStop } };
  });
  return { ...pod, containers, ...(drainSeconds ? { terminationGracePeriodSeconds: drainSeconds + 30 } : {}) };
}

function drainHook(ports: readonly V1ContainerPort[], drainSeconds: number): V1LifecycleHandler {
  const numbers = ports.map(({ containerPort }) => containerPort);
  return { exec: { command: shellCommand(drainScript, propagationSeconds, drainSeconds, ...numbers) } };
}
