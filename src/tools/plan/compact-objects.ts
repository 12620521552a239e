/** Keeps the copy of a large cloud small. The objects of one compute node have about 150 kB as JSON, and are mostly equal. */
import { sumPodRequests } from '../../kube/node-fit.ts';
import { Builtin, ofType, type KubeObject, type Pod } from '../../kube/object.ts';
import { shareStructure } from '../../kube/structural-sharing.ts';
import { programAnnotationPrefix } from '../../machines/engine/programs.ts';
import { PlanError } from './schema.ts';

export interface CopyLimit {
  readonly maxObjects: number;
  /** The sentences that tell the user how to plan a larger cloud. */
  readonly advice: string;
}

/** Content of this size counts as another object, unless a similar object shares it. */
export const bytesPerObject = 8192;
const revisionAnnotation = 'deployment.kubernetes.io/revision';

/** Collects the objects of a copy. It drops what cannot affect a plan, and stores equal parts once. */
export class CompactObjects {
  readonly #namespace: string;
  readonly #limit: CopyLimit | undefined;
  readonly #objects: KubeObject[] = [];
  /** The last object of each kind, and the last Pod of each revision of a DaemonSet or StatefulSet. */
  readonly #models = new Map<string, KubeObject>();
  /** The current revision of each Deployment, by UID. */
  readonly #revisions = new Map<string | undefined, string | undefined>();
  readonly #podOwners = new Set<string | undefined>();
  /** The requests of all Pods of other namespaces on each node, and the identity of the first one. */
  readonly #otherPods = new Map<string, { metadata: Pod['metadata']; requests: Record<string, number> }>();
  #count = 0;

  constructor(namespace: string, limit?: CopyLimit) {
    [this.#namespace, this.#limit] = [namespace, limit];
  }

  /** Add the Deployments and the Pods before the ReplicaSets. */
  add(object: KubeObject): void {
    const pod = ofType(Builtin.Pod, object);
    if (pod !== undefined && pod.metadata.namespace !== this.#namespace) return this.#addOtherPod(pod);
    if (this.#count > (this.#limit?.maxObjects ?? Infinity) || this.#isOldRevision(object)) return;
    const { uid, labels, annotations, ownerReferences } = object.metadata;
    if (pod !== undefined) this.#podOwners.add(ownerReferences?.[0]?.uid);
    if (object.kind === 'Deployment') this.#revisions.set(uid, annotations?.[revisionAnnotation]);
    const keys = [object.kind, `${object.kind}/${labels?.['controller-revision-hash']}`];
    const model = keys.map((key) => this.#models.get(key)).findLast(Boolean);
    const shared = shareStructure(trim(object), model);
    for (const key of keys) this.#models.set(key, shared);
    this.#objects.push(shared);
    this.#count += 1 + Math.floor(countOwnBytes(shared, model) / bytesPerObject);
  }

  /** @throws PlanError if the copy exceeds its limit, or would with this number of additional objects. */
  assertRoomFor(objects: number): void {
    if (this.#limit === undefined || this.#count + objects <= this.#limit.maxObjects) return;
    throw new PlanError(
      `The namespace ${this.#namespace} and the Nodes have more than ${this.#limit.maxObjects} objects, which is the limit for a plan. ${this.#limit.advice}`,
    );
  }

  /** Returns the objects. One Pod on each node stands for all Pods of other namespaces, with what the scheduler reads. */
  list(): KubeObject[] {
    const tolerations = [{ operator: 'Exists' }];
    const placeholders = Array.from(this.#otherPods, ([nodeName, { metadata, requests }]): Pod => {
      const amounts = Object.entries(requests).map(([name, amount]) => [name, amount.toFixed(3)]);
      const containers = [{ name: 'others', resources: { requests: Object.fromEntries(amounts) } }];
      const spec = { nodeName, containers, restartPolicy: 'Always', tolerations };
      return { apiVersion: 'v1', kind: 'Pod', metadata, spec, status: { phase: 'Running' } };
    });
    return [...this.#objects, ...placeholders];
  }

  #addOtherPod({ metadata: { name, namespace = '', uid = '' }, spec }: Pod): void {
    if (spec?.nodeName === undefined) return;
    const { requests } = this.#otherPods.getOrInsert(spec.nodeName, {
      metadata: { name, namespace, uid },
      requests: {},
    });
    for (const [resource, amount] of Object.entries({ ...sumPodRequests(spec), pods: 1 }))
      requests[resource] = (requests[resource] ?? 0) + amount;
  }

  /** A Deployment keeps ten old ReplicaSets, and each compute node has a Deployment. */
  #isOldRevision(object: KubeObject): boolean {
    const { uid, annotations, ownerReferences } = object.metadata;
    return (
      ofType(Builtin.ReplicaSet, object)?.spec?.replicas === 0 &&
      !this.#podOwners.has(uid) &&
      Number(annotations?.[revisionAnnotation]) < Number(this.#revisions.get(ownerReferences?.[0]?.uid))
    );
  }
}

/** Drops large fields that cannot affect a plan. */
function trim(object: KubeObject): KubeObject {
  const { managedFields: _, ...metadata } = object.metadata;
  const node = ofType(Builtin.Node, object);
  if (node !== undefined) return { ...node, metadata, status: { ...node.status, images: [] } };
  if (object['type'] === 'helm.sh/release.v1') return { ...object, metadata, data: {} };
  if (object.kind !== 'Pod') return object.kind === 'ReplicaSet' ? { ...object, metadata } : object;
  const annotations = Object.entries(metadata.annotations ?? {}).filter(
    ([key]) => !key.startsWith(programAnnotationPrefix),
  );
  return { ...object, metadata: { ...metadata, annotations: Object.fromEntries(annotations) } };
}

/** Estimates the memory of the parts of a JSON value that are not the same objects as those of `model`. */
function countOwnBytes(value: unknown, model: unknown): number {
  if (typeof value !== 'object' || value === null) return typeof value === 'string' ? value.length : 0;
  if (value === model) return 0;
  const modelFields = Object(model) as Record<string, unknown>;
  return Object.entries(value).reduce((sum, [key, field]) => sum + 16 + countOwnBytes(field, modelFields[key]), 0);
}
