/** Plays the part of the simulated controllers and nodes in a direct deployment, where everything succeeds at once. */
import {
  Builtin,
  asWorkload,
  ofType,
  type KubeObject,
  type ResourceType,
  type WithPodTemplate,
} from '../../kube/object.ts';
import { toKubernetesTime } from '../../kube/time.ts';
import type { SandboxApi } from '../sandbox/api/api.ts';
import { newControllerRef } from '../sandbox/controllers/controller.ts';
import { REVISION_HASH_LABEL } from '../sandbox/controllers/daemonset-placement.ts';
import { recordAt, recordsAt } from '../sandbox/json.ts';
import { emulateComponentBehavior } from '../sandbox/nodes/component-behavior.ts';
import { matchesNodeSelection } from '../sandbox/nodes/nodes.ts';

/** Binds a claim, completes a Job, or rolls out a workload. */
export function finishObject(api: SandboxApi, type: ResourceType, object: KubeObject): void {
  const setStatus = (status: object): void => void api.store.put(type, { ...object, status });
  const claim = ofType(Builtin.PersistentVolumeClaim, object);
  if (claim !== undefined) return setStatus({ phase: 'Bound', capacity: claim.spec?.resources?.requests });
  if (type === Builtin.Job) {
    addPod(api, type, object, '0');
    return setStatus({ succeeded: 1, conditions: [trueCondition(api, 'Complete')] });
  }
  const workload = asWorkload(object);
  if (workload === undefined) return;
  const suffixes =
    workload.kind === 'DaemonSet'
      ? api.store
          .list(Builtin.Node)
          .filter((node) => matchesNodeSelection(recordAt(object, 'spec', 'template', 'spec'), node))
          .map(({ metadata }) => metadata.name)
      : Array.from({ length: workload.spec?.replicas ?? 1 }, (_, ordinal) => String(ordinal));
  for (const suffix of suffixes) addPod(api, type, object, suffix);
  setStatus({
    observedGeneration: object.metadata.generation,
    ...Object.fromEntries(podCounts[workload.kind].map((name) => [name, suffixes.length])),
    currentRevision: revision,
    updateRevision: revision,
  });
}

/** Deletes an object together with its Pods, such as a Job that must run again. */
export function removeObject({ store }: SandboxApi, type: ResourceType, object: KubeObject): void {
  for (const each of store.dependents(object.metadata.uid ?? ''))
    if (each.kind === 'Pod') store.remove(Builtin.Pod, each);
  store.remove(type, object);
}

const podCounts = {
  Deployment: ['replicas', 'updatedReplicas', 'readyReplicas', 'availableReplicas'],
  StatefulSet: ['replicas', 'updatedReplicas', 'readyReplicas', 'availableReplicas'],
  DaemonSet: [
    'desiredNumberScheduled',
    'currentNumberScheduled',
    'updatedNumberScheduled',
    'numberReady',
    'numberAvailable',
  ],
};
const revision = 'current';

const trueCondition = ({ clock }: SandboxApi, type: string): object => ({
  type,
  status: 'True',
  lastTransitionTime: toKubernetesTime(clock.now()),
});

/** Stores a Pod that is ready or, for a Job, has succeeded. `suffix` is its ordinal or, for a DaemonSet, its node. */
function addPod(api: SandboxApi, type: ResourceType, owner: WithPodTemplate, suffix: string): void {
  const template = recordAt(owner, 'spec', 'template');
  const { name, namespace = '' } = owner.metadata;
  const time = toKubernetesTime(api.clock.now());
  const metadata = {
    ...recordAt(template, 'metadata'),
    name: `${name}-${suffix}`,
    namespace,
    uid: api.generateUid(),
    creationTimestamp: time,
    labels: { ...owner.spec?.template?.metadata?.labels, ...podLabelsOf(owner) },
    ownerReferences: [newControllerRef(type, owner)],
  };
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata,
    spec: { ...recordAt(template, 'spec'), ...(type === Builtin.DaemonSet && { nodeName: suffix }) },
  };
  const isJob = type === Builtin.Job;
  const { terminationMessage: message } = emulateComponentBehavior(
    pod,
    () => undefined,
    () => [],
  );
  const state = isJob ? { terminated: { exitCode: 0, finishedAt: time, message } } : { running: { startedAt: time } };
  const status = {
    phase: isJob ? 'Succeeded' : 'Running',
    conditions: isJob ? [] : [trueCondition(api, 'Ready')],
    containerStatuses: recordsAt(pod, 'spec', 'containers').map((container) => ({
      name: container['name'],
      ready: !isJob,
      restartCount: 0,
      state,
    })),
  };
  api.store.put(Builtin.Pod, { ...pod, status });
}

const podLabelsOf = ({ kind, metadata: { uid = '' } }: KubeObject): Record<string, string> =>
  kind === 'Job' ? { 'batch.kubernetes.io/controller-uid': uid } : { [REVISION_HASH_LABEL]: revision };
