import type { KubeObject } from '../../../kube/object.ts';
import { isSidecar, upsertCondition } from '../controllers/pods.ts';
import { type JsonObject, recordAt, recordsAt } from '../json.ts';
import { type SimulatedContainer, buildContainerStatus } from './container.ts';
import { toKubernetesTime } from '../../../kube/time.ts';

/** Builds a Pod's status from the state of its containers, as the kubelet does. */
export function buildPodStatus(
  pod: KubeObject,
  init: readonly SimulatedContainer[],
  main: readonly SimulatedContainer[],
  now: number,
  { ip, hostIP }: { readonly ip: string; readonly hostIP: string },
): JsonObject {
  const old = recordAt(pod, 'status');
  const phase = computePhase(pod, init, main);
  const isFinished = phase === 'Succeeded' || phase === 'Failed';
  const isInitialized = init.every((container) => container.exit?.exitCode === 0 && container.state === 'terminated');
  const unready = main.filter((container) => !container.ready).map((container) => container.name);
  const finishedReason = { reason: phase === 'Succeeded' ? 'PodCompleted' : 'PodFailed' };
  const notReadyReason = isFinished
    ? finishedReason
    : { reason: 'ContainersNotReady', message: `containers with unready status: [${unready.join(' ')}]` };
  const hasStarted = [...init, ...main].some((container) => container.state !== 'created');
  let conditions = recordsAt(old, 'conditions');
  const setCondition = (type: string, isTrue: boolean, reason: JsonObject): void => {
    const status = isTrue ? 'True' : 'False';
    const condition = {
      type,
      status,
      ...(isTrue ? {} : reason),
      lastProbeTime: null,
      lastTransitionTime: toKubernetesTime(now),
    };
    conditions = upsertCondition(conditions, condition);
  };
  setCondition('PodReadyToStartContainers', hasStarted && !isFinished, {});
  setCondition('Initialized', isInitialized, {
    reason: 'ContainersNotInitialized',
    message: `containers with incomplete status: [${init
      .filter((container) => container.state !== 'terminated')
      .map((container) => container.name)
      .join(' ')}]`,
  });
  setCondition('Ready', unready.length === 0 && !isFinished, notReadyReason);
  setCondition('ContainersReady', unready.length === 0 && !isFinished, notReadyReason);
  const toStatus = (container: SimulatedContainer) => containerStatusEntry(isInitialized, container, pod);
  const initStatuses = [...init, ...main.filter(({ spec }) => isSidecar(spec))].map(toStatus);
  return {
    ...old,
    phase,
    conditions,
    hostIP,
    startTime: old['startTime'] ?? toKubernetesTime(now),
    ...(hasStarted ? { podIP: ip, podIPs: [{ ip }] } : {}),
    ...(initStatuses.length === 0 ? {} : { initContainerStatuses: initStatuses }),
    containerStatuses: main.filter(({ spec }) => !isSidecar(spec)).map(toStatus),
  };
}

/** Computes the Pod's phase from its containers, following the real kubelet's `getPhase` function. */
function computePhase(
  pod: KubeObject,
  init: readonly SimulatedContainer[],
  main: readonly SimulatedContainer[],
): string {
  const isStarting = (container: SimulatedContainer): boolean =>
    container.exit === undefined && container.state !== 'running';
  if (init.some((container) => container.state !== 'terminated') || main.some(isStarting)) return 'Pending';
  if (main.some((container) => container.state !== 'terminated')) return 'Running';
  const restartPolicy = recordAt(pod, 'spec')['restartPolicy'];
  if (restartPolicy === 'Always' && pod.metadata.deletionTimestamp === undefined) return 'Running';
  return main.every((container) => container.exit?.exitCode === 0) ? 'Succeeded' : 'Failed';
}

function containerStatusEntry(isInitialized: boolean, container: SimulatedContainer, pod: KubeObject): JsonObject {
  const status = buildContainerStatus(container, pod);
  if (isInitialized || container.state !== 'created' || container.exit !== undefined) return status;
  return recordsAt(pod, 'spec', 'initContainers').length === 0
    ? status
    : { ...status, state: { waiting: { reason: 'PodInitializing' } } };
}
