import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { toStoredMilliValue } from '../../../kube/quantity.ts';
import { Annotation, Label, MANAGED_BY } from '../../engine/annotations.ts';
import type { ManagedResource, Action, Observation } from '../../engine/child.ts';
import { selectorLabels } from '../../engine/ownership.ts';
import { managedResourceName, type RenderContext, type CachedSecret } from '../../engine/scope.ts';
import { withCheckpointOutputs, withWriteAheadOutputs } from '../checkpoint-answers.ts';
import { buildDeleteAction } from '../deletion-of.ts';
import {
  persistentVolumeClaimSpec,
  listStatefulSetClaims,
  findMissingClaim,
  type StorageSpec,
} from '../data/volume.ts';
import type { Quantity } from '../spec.ts';
import { findPodWithUnusableCertificate } from '../tls/pod-certificates.ts';
import {
  type QuorumClusterState,
  formatMemberCount,
  currentClusterSize,
  hasQuorum,
  usesOnDeleteStrategy,
  liveReplicas,
  nextMemberCount,
  clusterRolloutStatus,
  findUnreachableMembers,
  nextMemberToReplace,
  nextClusterReplicas,
} from './members.ts';
import { listComponentPods, findFailingOutdatedPod } from './pods.ts';
import { type WorkloadStatus, statefulSetRolloutStatus } from './rollout.ts';
import { workloadResource, type ReplicatedWorkloadOptions } from './workload.ts';

interface StatefulSetOptions<Spec> extends ReplicatedWorkloadOptions<Spec> {
  readonly service: (scope: RenderContext<Spec>) => string;
  readonly storage: (spec: Spec) => StorageSpec;
  /** Its Pods are members of one cluster: they wait for each other as they start, and too few of them are none. */
  readonly isQuorumCluster?: (spec: Spec) => boolean;
  /** Who is one too many leaves the cluster by itself, before its Pod ends. */
  readonly scaleDownMode?: 'by itself';
}

/** A StatefulSet with one claim template, `data`. */
export function statefulSetResource<Spec>(options: StatefulSetOptions<Spec>): ManagedResource<Spec> {
  const isQuorumCluster = (scope: RenderContext<Spec>): boolean => options.isQuorumCluster?.(scope.cr.spec) === true;
  const resource = workloadResource(
    options,
    Builtin.StatefulSet,
    (live, pods, { cr }) =>
      usesOnDeleteStrategy(live)
        ? clusterRolloutStatus(live, pods, options.replicas(cr.spec))
        : statefulSetRolloutStatus(live),
    (scope) => ({
      replicas: isQuorumCluster(scope)
        ? nextClusterReplicas(getQuorumClusterState(scope, options))
        : options.replicas(scope.cr.spec),
      serviceName: options.service(scope),
      volumeClaimTemplates: [claimTemplate(scope, options.id, options.storage(scope.cr.spec))],
      // Kubernetes would replace one while another is away.
      ...(isQuorumCluster(scope) ? { podManagementPolicy: 'Parallel', updateStrategy: { type: 'OnDelete' } } : {}),
    }),
  );
  return {
    ...resource,
    observe: (scope) => {
      const live = getLiveStatefulSet(scope, options);
      const pods = listComponentPods(scope, options.id);
      const cluster = isQuorumCluster(scope) ? getQuorumClusterState(scope, options) : undefined;
      const claims = cluster === undefined ? options.replicas(scope.cr.spec) : requiredClaimCount(cluster);
      const afterClaims = waitForClaims(
        scope,
        options.id,
        resource.name(scope),
        { from: liveReplicas({ live }), to: claims },
        resource.observe(scope),
      );
      const observation =
        cluster === undefined
          ? afterClaims
          : withQuorumCheck(withRecordedSize(afterClaims, options.id, cluster), live, pods);
      if (
        live === undefined ||
        observation.health === 'absent' ||
        observation.health === 'failed' ||
        observation.health === 'blocked'
      )
        return observation;
      const action =
        recreateForImmutableFields(live, options.storage(scope.cr.spec).size, isQuorumCluster(scope)) ??
        replaceUnusableCertificate(live, pods, scope.now) ??
        replaceOutdatedPod(live, pods);
      return action === undefined ? observation : { ...observation, action };
    },
  };
}

/** The checkpoint entry with the member count of the StatefulSet `id`. */
function sizeCheckpointKey(id: string): string {
  return `${id}-size`;
}

/** Records the member count. A change is saved before the StatefulSet is scaled. */
function withRecordedSize(observation: Observation, id: string, cluster: QuorumClusterState): Observation {
  const [next, replicas] = [nextClusterReplicas(cluster), liveReplicas(cluster)];
  if (next === 0 && replicas === 0) return observation;
  const entry = { [sizeCheckpointKey(id)]: String(next || currentClusterSize(cluster)) };
  const isCurrent = next === replicas || (replicas === 0 && cluster.recorded === undefined);
  return isCurrent ? withCheckpointOutputs(observation, entry) : withWriteAheadOutputs(observation, entry);
}

/** Returns the number of PVCs that a cluster needs now. During a scale-down, this exceeds the replicas in the spec. */
export function requiredClaimCount(cluster: QuorumClusterState): number {
  return cluster.desired === 0 ? 0 : Math.max(cluster.desired, currentClusterSize(cluster));
}

/** Less than half of a cluster answers, and serves nobody. */
function withQuorumCheck(
  observation: Observation,
  live: KubeObject | undefined,
  pods: readonly KubeObject[],
): Observation {
  if (live === undefined || hasQuorum(live, pods)) return observation;
  return {
    ...observation,
    ...(observation.health === 'progressing' ? findUnreachableMembers(live, pods) : {}),
    available: false,
  };
}

export type QuorumClusterOptions<Spec> = Pick<StatefulSetOptions<Spec>, 'id' | 'suffix' | 'replicas' | 'scaleDownMode'>;

/** How many are to be members now, which a spec of more or fewer changes step by step. */
export function memberCountToPublish<Spec>(scope: RenderContext<Spec>, options: QuorumClusterOptions<Spec>): number {
  return nextMemberCount(getQuorumClusterState(scope, options));
}

/** Returns the observed and the desired state of the cluster that the StatefulSet `part` runs. */
export function getQuorumClusterState<Spec>(
  scope: RenderContext<Spec>,
  options: QuorumClusterOptions<Spec>,
): QuorumClusterState {
  const { id, suffix = id, scaleDownMode } = options;
  const recorded = Number(scope.checkpoint.jobOutputs[sizeCheckpointKey(id)]);
  const claims = () => listStatefulSetClaims(scope, managedResourceName(scope, suffix));
  return {
    live: getLiveStatefulSet(scope, options),
    pods: listComponentPods(scope, id),
    desired: options.replicas(scope.cr.spec),
    publishedCount: () => {
      const ref = { namespace: scope.namespace, name: `${managedResourceName(scope, suffix)}-members` };
      const { digests } = (scope.lookup.get(Builtin.Secret, ref) ?? {}) as Partial<CachedSecret>;
      return [1, 2, 3, 4, 5].find((count) => scope.digest(btoa(formatMemberCount(count))) === digests?.['count']);
    },
    scaleDownMode,
    recorded: recorded > 0 ? recorded : undefined,
    claims: () => claims().length,
    holdsData: (ordinal) => {
      const { uid = '', deletionTimestamp } = claims()[ordinal]?.metadata ?? {};
      return deletionTimestamp === undefined && Object.values(scope.checkpoint.volumes).includes(uid);
    },
  };
}

function getLiveStatefulSet<Spec>(
  scope: RenderContext<Spec>,
  { id, suffix = id }: Pick<StatefulSetOptions<Spec>, 'id' | 'suffix'>,
) {
  return scope.lookup.get(Builtin.StatefulSet, {
    namespace: scope.namespace,
    name: managedResourceName(scope, suffix),
  });
}

/** A set takes whatever has the name of a claim of its: so each is there, and ours, before the set makes a Pod for it. */
function waitForClaims<Spec>(
  scope: RenderContext<Spec>,
  id: string,
  statefulSetName: string,
  ordinals: { readonly from: number; readonly to: number },
  observation: Observation,
): Observation {
  const { action, ...rest } = observation;
  if (action?.verb !== 'create' && action?.verb !== 'apply') return observation;
  const claim = findMissingClaim(scope, statefulSetName, id, ordinals);
  if (claim === undefined) return observation;
  const message = `StatefulSet/${statefulSetName} is waiting for PersistentVolumeClaim/${claim}`;
  return action.verb === 'create' ? { ...rest, reason: 'Waiting', message } : rest;
}

function claimTemplate<Spec>(scope: RenderContext<Spec>, component: string, storage: StorageSpec) {
  return {
    metadata: {
      name: 'data',
      labels: { ...selectorLabels(scope, component), [Label.managedBy]: MANAGED_BY },
      annotations: { [Annotation.owner]: `${scope.kind}/${scope.name}` },
    },
    spec: persistentVolumeClaimSpec(storage),
  };
}

interface StatefulSetSpec {
  readonly podManagementPolicy?: string;
  readonly volumeClaimTemplates?: readonly { spec?: { resources?: { requests?: { storage?: string } } } }[];
}

/** What cannot be changed of a set: it is deleted without its Pods and made again. */
function recreateForImmutableFields(live: KubeObject, size: Quantity, isQuorumCluster: boolean): Action | undefined {
  const { volumeClaimTemplates: templates = [], podManagementPolicy: policy } = (live['spec'] ?? {}) as StatefulSetSpec;
  const currentSizeRequest = templates[0]?.spec?.resources?.requests?.storage;
  const why =
    currentSizeRequest !== undefined && toStoredMilliValue(currentSizeRequest) !== toStoredMilliValue(size)
      ? `the storage size in volumeClaimTemplates must change from ${currentSizeRequest} to ${size}`
      : isQuorumCluster && policy !== 'Parallel'
        ? 'clustering requires podManagementPolicy: Parallel, and that field is immutable'
        : undefined;
  if (why === undefined) return undefined;
  return buildDeleteAction(
    Builtin.StatefulSet,
    live,
    'Orphan',
    `recreating the StatefulSet because ${why}. The existing Pods keep running`,
  );
}

function replaceUnusableCertificate(live: KubeObject, pods: readonly KubeObject[], now: number): Action | undefined {
  const pod = findPodWithUnusableCertificate(live, pods, now);
  const why =
    'replacing the Pod because updated Pods cannot connect to it: its TLS certificate has expired or was signed by a CA that has been replaced';
  return pod === undefined ? undefined : buildDeleteAction(Builtin.Pod, pod, 'Background', why);
}

function replaceOutdatedPod(live: KubeObject, pods: readonly KubeObject[]): Action | undefined {
  const { updateRevision } = (live['status'] ?? {}) as WorkloadStatus;
  const stuck = findFailingOutdatedPod(pods, updateRevision);
  const pod = stuck ?? (usesOnDeleteStrategy(live) ? nextMemberToReplace(live, pods) : undefined);
  if (pod === undefined) return undefined;
  const why =
    stuck === undefined
      ? 'replacing the outdated Pod now that all other cluster members are ready'
      : 'replacing the outdated Pod, because it is failing and blocks the rollout of the StatefulSet';
  // One that answers by now is to be taken in its turn.
  const { resourceVersion } = pod.metadata;
  return { ...buildDeleteAction(Builtin.Pod, pod, 'Background', why), resourceVersion };
}
