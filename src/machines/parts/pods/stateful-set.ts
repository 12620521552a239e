import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { storedMillis } from '../../../kube/quantity.ts';
import { Annotation, Label, MANAGED_BY } from '../../engine/annotations.ts';
import type { Child, Due, Finding } from '../../engine/child.ts';
import { selectorFor } from '../../engine/ownership.ts';
import { childName, type Scope, type SecretView } from '../../engine/scope.ts';
import { withAnswers, withAnswersAhead } from '../checkpoint-answers.ts';
import { deletionOf } from '../deletion-of.ts';
import { claimSpec, claimsOf, claimToWaitFor, type Storage } from '../data/volume.ts';
import type { Quantity } from '../spec.ts';
import { findPodWithUnusableCertificate } from '../tls/pod-certificates.ts';
import {
  type Cluster,
  countText,
  currentSize,
  hasMajority,
  isByHand,
  liveReplicas,
  membersNow,
  membersState,
  missingMembers,
  nextMember,
  replicasNow,
} from './members.ts';
import { podsOf, stuckPod } from './pods.ts';
import { type Counts, statefulSetState } from './rollout.ts';
import { workload, type Replicated } from './workload.ts';

interface SetPart<Spec> extends Replicated<Spec> {
  readonly service: (scope: Scope<Spec>) => string;
  readonly storage: (spec: Spec) => Storage;
  /** Its Pods are members of one cluster: they wait for each other as they start, and too few of them are none. */
  readonly areMembers?: (spec: Spec) => boolean;
  /** Who is one too many leaves the cluster by itself, before its Pod ends. */
  readonly leaving?: 'by itself';
}

/** A StatefulSet with one claim template, `data`. */
export function statefulSet<Spec>(part: SetPart<Spec>): Child<Spec> {
  const areMembers = (scope: Scope<Spec>): boolean => part.areMembers?.(scope.cr.spec) === true;
  const set = workload(
    part,
    Builtin.StatefulSet,
    (live, pods, { cr }) =>
      isByHand(live) ? membersState(live, pods, part.replicas(cr.spec)) : statefulSetState(live),
    (scope) => ({
      replicas: areMembers(scope) ? replicasNow(clusterIn(scope, part)) : part.replicas(scope.cr.spec),
      serviceName: part.service(scope),
      volumeClaimTemplates: [claimTemplate(scope, part.id, part.storage(scope.cr.spec))],
      // Kubernetes would replace one while another is away.
      ...(areMembers(scope) ? { podManagementPolicy: 'Parallel', updateStrategy: { type: 'OnDelete' } } : {}),
    }),
  );
  return {
    ...set,
    look: (scope) => {
      const live = liveSet(scope, part);
      const pods = podsOf(scope, part.id);
      const cluster = areMembers(scope) ? clusterIn(scope, part) : undefined;
      const claims = cluster === undefined ? part.replicas(scope.cr.spec) : claimsNeeded(cluster);
      const claimed = withClaims(
        scope,
        part.id,
        set.nameIn(scope),
        { from: liveReplicas({ live }), to: claims },
        set.look(scope),
      );
      const found = cluster === undefined ? claimed : withMajority(withSize(claimed, part.id, cluster), live, pods);
      if (live === undefined || found.is === 'absent' || found.is === 'failed' || found.is === 'blocked') return found;
      const due =
        remade(live, part.storage(scope.cr.spec).size, areMembers(scope)) ??
        replaceUnusableCertificate(live, pods, scope.now) ??
        unstuck(live, pods);
      return due === undefined ? found : { ...found, due };
    },
  };
}

/** The checkpoint entry with the member count of the StatefulSet `id`. */
function sizeEntry(id: string): string {
  return `${id}-size`;
}

/** Records the member count. A change is saved before the StatefulSet is scaled. */
function withSize(found: Finding, id: string, cluster: Cluster): Finding {
  const [next, replicas] = [replicasNow(cluster), liveReplicas(cluster)];
  if (next === 0 && replicas === 0) return found;
  const entry = { [sizeEntry(id)]: String(next || currentSize(cluster)) };
  const isCurrent = next === replicas || (replicas === 0 && cluster.recorded === undefined);
  return isCurrent ? withAnswers(found, entry) : withAnswersAhead(found, entry);
}

/** Returns the number of PVCs that a cluster needs now. During a scale-down, this exceeds the replicas in the spec. */
export function claimsNeeded(cluster: Cluster): number {
  return cluster.wanted === 0 ? 0 : Math.max(cluster.wanted, currentSize(cluster));
}

/** Less than half of a cluster answers, and serves nobody. */
function withMajority(found: Finding, live: KubeObject | undefined, pods: readonly KubeObject[]): Finding {
  if (live === undefined || hasMajority(live, pods)) return found;
  return { ...found, ...(found.is === 'progressing' ? missingMembers(live, pods) : {}), serves: false };
}

export type Membered<Spec> = Pick<SetPart<Spec>, 'id' | 'suffix' | 'replicas' | 'leaving'>;

/** How many are to be members now, which a spec of more or fewer changes step by step. */
export function membersIn<Spec>(scope: Scope<Spec>, part: Membered<Spec>): number {
  return membersNow(clusterIn(scope, part));
}

/** Returns the observed and the desired state of the cluster that the StatefulSet `part` runs. */
export function clusterIn<Spec>(scope: Scope<Spec>, part: Membered<Spec>): Cluster {
  const { id, suffix = id, leaving } = part;
  const recorded = Number(scope.record.jobOutputs[sizeEntry(id)]);
  const claims = () => claimsOf(scope, childName(scope, suffix));
  return {
    live: liveSet(scope, part),
    pods: podsOf(scope, id),
    wanted: part.replicas(scope.cr.spec),
    told: () => {
      const ref = { namespace: scope.namespace, name: `${childName(scope, suffix)}-members` };
      const { digests } = (scope.lookup.get(Builtin.Secret, ref) ?? {}) as Partial<SecretView>;
      return [1, 2, 3, 4, 5].find((count) => scope.digest(btoa(countText(count))) === digests?.['count']);
    },
    leaving,
    recorded: recorded > 0 ? recorded : undefined,
    claims: () => claims().length,
    holdsData: (ordinal) => {
      const { uid = '', deletionTimestamp } = claims()[ordinal]?.metadata ?? {};
      return deletionTimestamp === undefined && Object.values(scope.record.volumes).includes(uid);
    },
  };
}

function liveSet<Spec>(scope: Scope<Spec>, { id, suffix = id }: Pick<SetPart<Spec>, 'id' | 'suffix'>) {
  return scope.lookup.get(Builtin.StatefulSet, { namespace: scope.namespace, name: childName(scope, suffix) });
}

/** A set takes whatever has the name of a claim of its: so each is there, and ours, before the set makes a Pod for it. */
function withClaims<Spec>(
  scope: Scope<Spec>,
  id: string,
  set: string,
  ordinals: { readonly from: number; readonly to: number },
  found: Finding,
): Finding {
  const { due, ...rest } = found;
  if (due?.verb !== 'create' && due?.verb !== 'apply') return found;
  const claim = claimToWaitFor(scope, set, id, ordinals);
  if (claim === undefined) return found;
  const message = `StatefulSet/${set} is waiting for PersistentVolumeClaim/${claim}`;
  return due.verb === 'create' ? { ...rest, reason: 'Waiting', message } : rest;
}

function claimTemplate<Spec>(scope: Scope<Spec>, component: string, storage: Storage) {
  return {
    metadata: {
      name: 'data',
      labels: { ...selectorFor(scope, component), [Label.managedBy]: MANAGED_BY },
      annotations: { [Annotation.owner]: `${scope.kind}/${scope.name}` },
    },
    spec: claimSpec(storage),
  };
}

interface SetSpec {
  readonly podManagementPolicy?: string;
  readonly volumeClaimTemplates?: readonly { spec?: { resources?: { requests?: { storage?: string } } } }[];
}

/** What cannot be changed of a set: it is deleted without its Pods and made again. */
function remade(live: KubeObject, size: Quantity, areMembers: boolean): Due | undefined {
  const { volumeClaimTemplates: templates = [], podManagementPolicy: policy } = (live['spec'] ?? {}) as SetSpec;
  const now = templates[0]?.spec?.resources?.requests?.storage;
  const why =
    now !== undefined && storedMillis(now) !== storedMillis(size)
      ? `the storage size in volumeClaimTemplates must change from ${now} to ${size}`
      : areMembers && policy !== 'Parallel'
        ? 'clustering requires podManagementPolicy: Parallel, and that field is immutable'
        : undefined;
  if (why === undefined) return undefined;
  return deletionOf(
    Builtin.StatefulSet,
    live,
    'Orphan',
    `recreating the StatefulSet because ${why}. The existing Pods keep running`,
  );
}

function replaceUnusableCertificate(live: KubeObject, pods: readonly KubeObject[], now: number): Due | undefined {
  const pod = findPodWithUnusableCertificate(live, pods, now);
  const why =
    'replacing the Pod because updated Pods cannot connect to it: its TLS certificate has expired or was signed by a CA that has been replaced';
  return pod === undefined ? undefined : deletionOf(Builtin.Pod, pod, 'Background', why);
}

function unstuck(live: KubeObject, pods: readonly KubeObject[]): Due | undefined {
  const { updateRevision } = (live['status'] ?? {}) as Counts;
  const stuck = stuckPod(pods, updateRevision);
  const pod = stuck ?? (isByHand(live) ? nextMember(live, pods) : undefined);
  if (pod === undefined) return undefined;
  const why =
    stuck === undefined
      ? 'replacing the outdated Pod now that all other cluster members are ready'
      : 'replacing the outdated Pod, because it is failing and blocks the rollout of the StatefulSet';
  // One that answers by now is to be taken in its turn.
  const { resourceVersion } = pod.metadata;
  return { ...deletionOf(Builtin.Pod, pod, 'Background', why), resourceVersion };
}
