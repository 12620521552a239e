import type { V1ContainerPort, V1LifecycleHandler, V1PodSpec } from '@kubernetes/client-node';
import type { Scope } from '../../engine/scope.ts';
import { isHighlyAvailable } from '../availability.ts';
import { hasConnection } from './program.ts';

/** How long an address may be used after its Pod was told to end: until every node has left it out. */
const drainSeconds = 5;
/** How long those are waited for who have called by then. */
const patienceSeconds = 60;

/** A Pod that goes on answering for a while when another has taken its place; where nobody calls, there is nothing to wait for. */
export function drained<Spec>(scope: Scope<Spec>, pod: V1PodSpec): V1PodSpec {
  if (pod.containers.every(({ ports }) => ports === undefined)) return pod;
  const isPatient = isHighlyAvailable(scope);
  const containers = pod.containers.map((one) => {
    if (one.ports === undefined) return one;
    return {
      ...one,
      lifecycle: { preStop: isPatient ? untilAnswered(one.ports) : { sleep: { seconds: drainSeconds } } },
    };
  });
  return { ...pod, containers, ...(isPatient ? { terminationGracePeriodSeconds: patienceSeconds + 30 } : {}) };
}

/** At SIGTERM uwsgi finishes what its workers have taken, and resets who waits for one: as a node is drained, somebody does. */
function untilAnswered(ports: readonly V1ContainerPort[]): V1LifecycleHandler {
  const isCalled = hasConnection(
    'local',
    ports.map(({ containerPort }) => containerPort),
  );
  const script = `sleep ${drainSeconds}; left=${patienceSeconds}; while [ $left -gt 0 ] && ${isCalled}; do sleep 1; left=$((left - 1)); done`;
  return { exec: { command: ['sh', '-c', script] } };
}
