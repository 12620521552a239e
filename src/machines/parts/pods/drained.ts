import type { V1Container, V1LifecycleHandler, V1PodSpec } from '@kubernetes/client-node';
import type { Scope } from '../../engine/scope.ts';
import { isHighlyAvailable } from '../availability.ts';
import { hasConnection } from './program.ts';

/** Time for every node to remove a terminating Pod from its Service endpoints. */
const propagationSeconds = 5;
/** Longest wait for the connections that are still open after that. */
const drainSeconds = 60;

/**
 * Adds preStop hooks that keep a terminating Pod serving until no node routes new connections to it.
 *
 * HTTP servers also wait for their open connections: on SIGTERM, uWSGI finishes the active requests but resets the queued
 * ones. In a highly available cloud, all servers wait. A Pod without ports is returned unchanged.
 */
export function drained<Spec>(scope: Scope<Spec>, pod: V1PodSpec): V1PodSpec {
  const waitsForConnections = ({ ports, readinessProbe }: V1Container): boolean =>
    ports !== undefined && (readinessProbe?.httpGet !== undefined || isHighlyAvailable(scope));
  const containers = pod.containers.map((container) => {
    if (container.ports === undefined) return container;
    const preStop = waitsForConnections(container) ? drainHook(container) : { sleep: { seconds: propagationSeconds } };
    return { ...container, lifecycle: { preStop } };
  });
  const grace = containers.some(waitsForConnections) ? { terminationGracePeriodSeconds: drainSeconds + 30 } : {};
  return { ...pod, containers, ...grace };
}

function drainHook({ ports = [] }: V1Container): V1LifecycleHandler {
  const hasClients = hasConnection(
    'local',
    ports.map(({ containerPort }) => containerPort),
  );
  const script = `sleep ${propagationSeconds}; left=${drainSeconds}; while [ $left -gt 0 ] && ${hasClients}; do sleep 1; left=$((left - 1)); done`;
  return { exec: { command: ['sh', '-c', script] } };
}
