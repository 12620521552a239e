import type { V1Container, V1LifecycleHandler, V1PodSpec } from '@kubernetes/client-node';
import { asset, shellCommand } from '../../engine/asset.ts';
import { readinessPort } from './launch.ts';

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
 * Pod without ports for clients is returned unchanged.
 *
 * With `drainSeconds`, the hooks also wait up to that long until all connections are closed. API servers need this: on
 * SIGTERM, uWSGI finishes the active requests but resets the queued ones.
 */
export function withConnectionDraining(pod: V1PodSpec, drainSeconds: number | undefined): V1PodSpec {
  if (pod.containers.every((container) => clientPorts(container).length === 0)) return pod;
  const containers = pod.containers.map((container) => {
    const ports = clientPorts(container);
    if (ports.length === 0) return container;
    const preStop = drainSeconds ? drainHook(ports, drainSeconds) : { sleep: { seconds: propagationSeconds } };
    return { ...container, lifecycle: { preStop } };
  });
  return { ...pod, containers, ...(drainSeconds ? { terminationGracePeriodSeconds: drainSeconds + 30 } : {}) };
}

function clientPorts({ ports = [] }: V1Container): number[] {
  return ports.map(({ containerPort }) => containerPort).filter((port) => port !== readinessPort);
}

function drainHook(ports: readonly number[], drainSeconds: number): V1LifecycleHandler {
  return { exec: { command: shellCommand(drainScript, propagationSeconds, drainSeconds, ...ports) } };
}
