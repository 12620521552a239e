import { Builtin, type KubeObject, type ResourceType } from '../../src/kube/object.ts';
import type { Clock } from '../../src/kube/ports.ts';
import { Label, MANAGED_BY } from '../../src/machines/engine/annotations.ts';
import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import type { SandboxApi } from '../../src/sandbox/api/api.ts';
import type { StoreEvent } from '../../src/sandbox/store/store.ts';
import type { SimulatedRequest } from './faults.ts';

/** One promise, watched from outside: it sees the wire and the store, never what the operator thinks. */
export interface InvariantChecker {
  onRequestSent?(request: SimulatedRequest): void;
  /** The process has its answer, or waits no more. */
  onRequestSettled?(request: SimulatedRequest): void;
  /** At the server; `refused` is its own refusal, never one of the weather. */
  onRequestProcessed?(request: SimulatedRequest, changed: boolean, error: unknown): void;
  /** `by` is the operator's request that did it; undefined: a person, a controller or the garbage collector. */
  onObjectChanged?(event: StoreEvent, request: SimulatedRequest | undefined): void;
  /** The workload has ended, and all was quiet for a while. */
  onRunEnd?(): void;
}

/** What the checks may ask. */
export interface InvariantContext {
  readonly api: SandboxApi;
  readonly clock: Clock;
  readonly kinds: readonly KindDefinition[];
  /** How many processes there are. */
  readonly processCount: number;
  /** A person is at work at this very moment. */
  isUserWrite(): boolean;
  /** There was a resource with this uid, also in a time that was undone since. */
  hasEverExisted(uid: string): boolean;
  /** It was put there by somebody who has nothing to do with us. */
  isInjected(object: KubeObject): boolean;
  /** The story takes back what it changes, at moments of its own. */
  readonly ignoreGenerations: boolean;
  /** See `Workload.hasDrift`. */
  readonly hasDrift: boolean;
  faultCount(): number;
  reportViolation(invariant: string, message: string): void;
}

/** By then the operator has heard of everything, however bad the weather was. */
export const maxObservationDelayMs = 600_000;

export const writeVerbs: readonly string[] = ['create', 'apply', 'replace', 'mergePatch', 'delete'];

export function findStoredObject(
  ctx: Pick<InvariantContext, 'api'>,
  type: ResourceType,
  namespace: string,
  name: string,
): KubeObject | undefined {
  return ctx.api.find(type, type.namespaced ? { namespace, name } : { name });
}

/** The kind whose label an object carries. */
export function findManagingKind(ctx: InvariantContext, object: KubeObject): KindDefinition | undefined {
  const { labels } = object.metadata;
  if (labels?.[Label.managedBy] !== MANAGED_BY) return undefined;
  return ctx.kinds.find((kind) => kind.declaration.kind.toLowerCase() === labels[Label.name]);
}

export function listCustomResources(ctx: InvariantContext, kind: string, namespace: string): readonly KubeObject[] {
  const type = ctx.kinds.find((candidate) => candidate.declaration.kind === kind)?.type;
  return type === undefined ? [] : ctx.api.list(type, { namespace }).items;
}

export function isNamespaceTerminating(ctx: InvariantContext, namespace: string): boolean {
  const found = ctx.api.find(Builtin.Namespace, { name: namespace });
  return found === undefined || found.metadata.deletionTimestamp !== undefined;
}

export function getPath(object: unknown, ...path: string[]): unknown {
  let value = object;
  for (const name of path) value = (value as Record<string, unknown> | null | undefined)?.[name];
  return value;
}

export function formatKindAndName(object: KubeObject): string {
  return `${object.kind}/${object.metadata.name}`;
}

/** The value of a key of a Secret, as text. */
export function decodeSecretValue(secret: KubeObject | undefined, key: string): string | undefined {
  const value = getPath(secret, 'data', key);
  return typeof value === 'string' ? Buffer.from(value, 'base64').toString('latin1') : undefined;
}

/** Files of Secrets that a container reads as it starts and never again, as `secret/key`. */
export function subPathSecretFiles(pod: KubeObject): readonly string[] {
  const { volumes = [], containers = [] } = pod['spec'] as {
    volumes?: { name: string; secret?: { secretName: string } }[];
    containers?: { volumeMounts?: { name: string; subPath?: string }[] }[];
  };
  return containers
    .flatMap(({ volumeMounts = [] }) => volumeMounts)
    .flatMap(({ name, subPath }) => {
      const secret = volumes.find((volume) => volume.name === name)?.secret?.secretName;
      return secret === undefined || subPath === undefined ? [] : [`${secret}/${subPath}`];
    });
}

/** Names a resource as the annotation `owner` of its data does. */
export function parseOwnerAnnotation(object: KubeObject): { kind: string; name: string } | undefined {
  const annotation = object.metadata.annotations?.['openstack.k8s.io/owner'];
  const [kind, name] = annotation?.split('/') ?? [];
  return kind === undefined || name === undefined ? undefined : { kind, name };
}

export function firstContainerImage(object: KubeObject): string | undefined {
  const containers = getPath(object, 'spec', 'template', 'spec', 'containers') as { image?: string }[] | undefined;
  return containers?.[0]?.image;
}

/** What an image is of: those of one service with several are told by one name. */
export function normalizeServiceImage(image: string): string {
  return image.replace(/(^|\/)(nova|ovn)-[a-z-]+(?=[:@]|$)/, '$1$2-*');
}

/** Whether what an image runs does its work on data that this other one has made: its own, and by hand those of a release after it. */
export function isImageCompatibleWithSchema(image: string, schemaImage: string): boolean {
  const [release, schemaRelease] = [image, schemaImage].map((each) => /:(\d{4}\.\d)-/.exec(each)?.[1]);
  return (
    normalizeServiceImage(image) === normalizeServiceImage(schemaImage) ||
    (release === '2026.1' && schemaRelease === '2026.2')
  );
}

/** The value of a variable of the environment of a Job. */
export function getJobEnvValue(job: KubeObject, name: string): string | undefined {
  const containers = getPath(job, 'spec', 'template', 'spec', 'containers') as {
    env?: { name: string; value?: string }[];
  }[];
  return containers?.[0]?.env?.find((item) => item.name === name)?.value;
}

/** By the declaration all Jobs of a kind with a database, but those that speak to Keystone only. */
export function isDatabaseJob({ plan, managedResources }: KindDefinition, id: string): boolean {
  const usesDatabase = Object.values(plan.dependencies ?? {}).some(({ kind }) => kind === 'MariaDB');
  const isJob = [...managedResources, ...(plan.cleanUp ?? [])].some(
    (resource) => resource.id === id && resource.type === Builtin.Job,
  );
  return usesDatabase && isJob && !catalogJobIds.includes(id);
}

const catalogJobIds: readonly string[] = ['endpoint-create', 'endpoint-remove'];

/**
 * Resources whose deletion is of one kind: `orphan`, so that what they made stays as it is, or `foregroundDeletion`, so
 * that it goes first. The finalizer that tells may go before the resource does. One that is made anew is none.
 */
export class DeletionPropagationTracker {
  readonly #names = new Set<string>();
  readonly #finalizer: 'orphan' | 'foregroundDeletion';

  constructor(finalizer: 'orphan' | 'foregroundDeletion') {
    this.#finalizer = finalizer;
  }

  /** Told of each change of a resource of ours. */
  observe({ type, object }: StoreEvent): void {
    const name = `${object.metadata.namespace}/${formatKindAndName(object)}`;
    if (type === 'ADDED') this.#names.delete(name);
    else if (object.metadata.finalizers?.includes(this.#finalizer) === true) this.#names.add(name);
  }

  has(namespace: string, kind: string, name: string): boolean {
    return this.#names.has(`${namespace}/${kind}/${name}`);
  }
}

/** Whether people have told a resource to take over that very object, and handed it over. */
export function isAdoptionRequested(ctx: InvariantContext, { kind, metadata }: KubeObject): boolean {
  const { namespace = '', name, uid, annotations } = metadata;
  return ctx.kinds
    .flatMap((item) => ctx.api.list(item.type, { namespace }).items)
    .filter((cr) => annotations?.['openstack.k8s.io/allow-adoption-by'] === `${cr.kind}/${cr.metadata.name}`)
    .flatMap((cr) => cr.metadata.annotations?.['openstack.k8s.io/adopt']?.split(/[\s,]+/) ?? [])
    .includes(`${kind}/${name}=${uid}`);
}

/** Whether the end of a resource is the end of its data too. */
export function isDataDeletedWithResource(cr: KubeObject): boolean {
  return getPath(cr, 'spec', 'deletionPolicy') === 'Delete' && cr.metadata.finalizers?.includes('orphan') !== true;
}

/** The resource that an object was made by, with its kind: the one that controls it. */
export function findControllingResource(
  ctx: InvariantContext,
  object: KubeObject,
): { kind: KindDefinition; cr: KubeObject } | undefined {
  const owner = object.metadata.ownerReferences?.find((reference) => reference.controller === true);
  const kind = ctx.kinds.find((candidate) => candidate.declaration.kind === owner?.kind);
  const cr = kind && findStoredObject(ctx, kind.type, object.metadata.namespace ?? '', owner?.name ?? '');
  return kind === undefined || cr === undefined || cr.metadata.uid !== owner?.uid ? undefined : { kind, cr };
}

/** All resources of our kinds in a namespace that this one made. */
export function listControlledResources(ctx: InvariantContext, owner: KubeObject): readonly KubeObject[] {
  return ctx.kinds
    .flatMap((kind) => listCustomResources(ctx, kind.declaration.kind, owner.metadata.namespace ?? ''))
    .filter(({ metadata: { ownerReferences = [] } }) =>
      ownerReferences.some(({ uid, controller }) => controller === true && uid === owner.metadata.uid),
    );
}

/** A control plane's phases, in order: kinds, which are the blocks of its spec. */
export const controlPlanePhases: readonly (readonly string[])[] = [
  ['MariaDB', 'RabbitMQ', 'Memcached', 'OVNNetwork'],
  ['Keystone'],
  ['Glance', 'Placement', 'Neutron', 'Nova'],
];

export function controlPlanePhaseOf(kind: string): number {
  return controlPlanePhases.findIndex((phase) => phase.includes(kind));
}

/** What a control plane says of a service; undefined: it is to have none. */
export function componentSpecFor(
  controlPlane: KubeObject,
  kind: string,
): Readonly<Record<string, unknown>> | undefined {
  const spec = (controlPlane['spec'] ?? {}) as Record<string, Record<string, unknown>>;
  return Object.entries(spec).find(([field]) => field.toLowerCase() === kind.toLowerCase())?.[1];
}

export function isConditionTrue(object: KubeObject | undefined, type: string): boolean {
  const conditions = (getPath(object, 'status', 'conditions') ?? []) as { type: string; status: string }[];
  return conditions.some((condition) => condition.type === type && condition.status === 'True');
}

/** The Job of which a change tells that it has succeeded: by its own condition, or earlier by its Pod's phase. */
export function findSucceededJob(ctx: Pick<InvariantContext, 'api'>, object: KubeObject): KubeObject | undefined {
  if (object.kind === 'Job') return isConditionTrue(object, 'Complete') ? object : undefined;
  if (object.kind !== 'Pod' || getPath(object, 'status', 'phase') !== 'Succeeded') return undefined;
  const { namespace = '', labels = {} } = object.metadata;
  const job = findStoredObject(ctx, Builtin.Job, namespace, labels['batch.kubernetes.io/job-name'] ?? '');
  const isOwnJob = job?.metadata.uid === labels['batch.kubernetes.io/controller-uid'];
  return isOwnJob && !isConditionTrue(job, 'Failed') ? job : undefined;
}

/** The names of the resources of a kind that this one uses. */
export function dependencyNamesOf(ctx: InvariantContext, cr: KubeObject, kind: string): readonly string[] {
  const definition = ctx.kinds.find((candidate) => candidate.declaration.kind === cr.kind);
  const dependencies = definition?.plan.dependencies ?? {};
  const parsed = definition?.declaration.spec.safeParse(cr['spec'] ?? {});
  if (parsed?.success !== true) return [];
  return Object.values(dependencies)
    .filter((dependency) => dependency.kind === kind)
    .flatMap((dependency) => dependency.ref(parsed.data) ?? []);
}
