import type { V1ContainerPort, V1LifecycleHandler, V1PodSpec } from '@kubernetes/client-node';

/** Time for every node to remove a terminating Pod from its Service endpoints. */
const propagationSeconds = 5;
/** Longest wait for the connections that are still open after that. */
const drainSeconds = 60;

/**
 * Adds preStop hooks that keep a terminating Pod serving until no node routes new connections to it. A Pod without ports is
 * returned unchanged.
 *
 * With `drainsConnections`, the hooks also wait until all connections are closed. API servers need this: on SIGTERM, uWSGI
 * finishes the active requests but resets the queued ones.
 */
export function withConnectionDraining(pod: V1PodSpec, drainsConnections: boolean): V1PodSpec {
  if (pod.containers.every(({ ports }) => ports === undefined)) return pod;
  const containers = pod.containers.map((container) => {
    if (container.ports === undefined) return container;
    const preStop = drainsConnections ? drainHook(container.ports) : { sleep: { seconds: propagationSeconds } };
    return { ...container, lifecycle: { preStop } };
  });
  return { ...pod, containers, ...(drainsConnections ? { terminationGracePeriodSeconds: drainSeconds + 30 } : {}) };
}

function drainHook(ports: readonly V1ContainerPort[]): V1LifecycleHandler {
  const hasClients = tcpConnectionCheckCommand(
    'local',
    ports.map(({ containerPort }) => containerPort),
  );
  const script = `sleep ${propagationSeconds}; left=${drainSeconds}; while [ $left -gt 0 ] && ${hasClients}; do sleep 1; left=$((left - 1)); done`;
  return { exec: { command: ['sh', '-c', script] } };
}

/**
 * Returns a shell command that succeeds while an established TCP connection uses one of these ports on the given side.
 * Connections in the accept queue also count.
 */
export function tcpConnectionCheckCommand(side: 'local' | 'remote', ports: readonly number[]): string {
  const hex = ports.map((port) => port.toString(16).toUpperCase().padStart(4, '0')).join('|');
  const portFilter = hex === '' ? '' : ` && ${side === 'local' ? '$2' : '$3'} ~ /:(${hex})$/`;
  return `cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | awk '$4 == "01"${portFilter} { found = 1 } END { exit !found }'`;
}
