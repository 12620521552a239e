import { Builtin, type KubeObject, type ResourceType } from '../../src/kube/object.ts';
import type { Clock } from '../../src/kube/clock.ts';
import { Label } from '../../src/machines/engine/annotations.ts';
import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import type { SandboxApi } from '../../src/tools/sandbox/api/api.ts';
import type { StoreEvent } from '../../src/tools/sandbox/store/store.ts';
import type { SimulatedRequest } from './network.ts';
import { fakeReleaseName } from '../support/fake-release.ts';
import { MANAGED_BY } from '../../src/machines/openstack/operator.ts';
import { allServices } from '../support/services.ts';

/**
 * Checks one or more invariants. It observes only API requests and stored objects, never the operator's internal state.
 */
export interface InvariantChecker {
  onRequestSent?(request: SimulatedRequest): void;
  /** Called when the process receives the response or stops waiting for it. */
  onRequestSettled?(request: SimulatedRequest): void;
  /**
   * Called when the server has processed the request. `error` is a rejection by the server, never an injected fault.
   */
  onRequestProcessed?(request: SimulatedRequest, changed: boolean, error: unknown): void;
  /**
   * Called when a stored object changes. `request` is the operator request that caused the change. It is undefined for
   * changes by users, built-in controllers and the garbage collector.
   */
  onObjectChanged?(event: StoreEvent, request: SimulatedRequest | undefined): void;
  /** Called at the end of a run, after the test scenario has finished and the operator has become idle. */
  onRunEnd?(): void;
}

/** The simulation state that is available to the invariant checkers. */
export interface InvariantContext {
  readonly api: Pick<SandboxApi, 'find' | 'list'>;
  readonly clock: Clock;
  readonly kinds: readonly KindDefinition[];
  /** Number of operator processes. */
  readonly processCount: number;
  /** Returns true while the server is executing a write by a simulated user. */
  isUserWrite(): boolean;
  /** Returns true if an object with this UID has ever existed, even if an etcd restore has removed it. */
  hasEverExisted(uid: string): boolean;
  /**
   * Returns true if the test scenario planted the object with `ScenarioContext.createUnowned`, so the operator does not
   * own it.
   */
  isInjected(object: KubeObject): boolean;
  /**
   * True if the number of spec updates in the test scenario depends on timing. See
   * `SimulationWorkload.ignoreGenerations`.
   */
  readonly ignoreGenerations: boolean;
  /**
   * True if users edit or delete the operator's objects during the first deployment. See `SimulationWorkload.hasDrift`.
   */
  readonly hasDrift: boolean;
  /** Returns true once the scenario has restored etcd, or has changed a Pod's behavior other than by a delay. */
  hasScriptedFaults(): boolean;
  faultCount(): number;
  reportViolation(invariant: string, message: string): void;
}

/** The time within which the operator must observe any change, regardless of the injected faults. */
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

/**
 * Returns the custom resource kind that manages the object, according to the object's labels. Returns undefined if the
 * operator does not manage the object.
 */
export function findManagingKind(ctx: InvariantContext, object: KubeObject): KindDefinition | undefined {
  const { labels } = object.metadata;
  if (labels?.[Label.managedBy] !== MANAGED_BY) return undefined;
  return ctx.kinds.find((kind) => kind.declaration.kind.toLowerCase() === labels[Label.name]);
}

export function listCustomResources(ctx: InvariantContext, kind: string, namespace: string): readonly KubeObject[] {
  const type = ctx.kinds.find((candidate) => candidate.declaration.kind === kind)?.type;
  return type === undefined ? [] : ctx.api.list(type, { namespace }).items;
}

/** Returns true if the namespace is being deleted or no longer exists. */
export function isNamespaceTerminating(ctx: InvariantContext, namespace: string): boolean {
  const found = ctx.api.find(Builtin.Namespace, { name: namespace });
  return found === undefined || found.metadata.deletionTimestamp !== undefined;
}

/** Returns the nested property at `path`, or undefined if any segment is missing. */
export function getPath(object: unknown, ...path: string[]): unknown {
  let value = object;
  for (const name of path) value = (value as Record<string, unknown> | null | undefined)?.[name];
  return value;
}

export function formatKindAndName(object: KubeObject): string {
  return `${object.kind}/${object.metadata.name}`;
}

/** Returns the base64-decoded value of a Secret key, or undefined if the Secret or the key is missing. */
export function decodeSecretValue(secret: KubeObject | undefined, key: string): string | undefined {
  const value = getPath(secret, 'data', key);
  return typeof value === 'string' ? Buffer.from(value, 'base64').toString('latin1') : undefined;
}

/** Returns the Secret files that a Pod mounts with `subPath`, as `secret/key`. The kubelet never updates such files. */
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

/** Parses the `openstack.k8s.io/owner` annotation, which has the form `Kind/name`. */
export function parseOwnerAnnotation(object: KubeObject): { kind: string; name: string } | undefined {
  const annotation = object.metadata.annotations?.['openstack.k8s.io/owner'];
  const [kind, name] = annotation?.split('/') ?? [];
  return kind === undefined || name === undefined ? undefined : { kind, name };
}

export function firstContainerImage(object: KubeObject): string | undefined {
  const containers = getPath(object, 'spec', 'template', 'spec', 'containers') as { image?: string }[] | undefined;
  return containers?.[0]?.image;
}

const componentImage = new RegExp(
  `(^|/)(${allServices.map(({ service }) => service.name).join('|')}|ovn)-[a-z\\d-]+(?=[:@]|$)`,
);

/** Replaces the component in the image name of a service or OVN with `*`, as in `nova-*:TAG`. */
export function normalizeServiceImage(image: string): string {
  return image.replace(componentImage, '$1$2-*');
}

/**
 * Maps the release of a schema to the older release that the scenarios roll back to. The pairs are hard-coded, so that
 * the invariants do not depend on the operator's release table.
 */
const rollbackReleases: Readonly<Record<string, string>> = {
  '2026.1': '2025.2',
  '2026.2': '2026.1',
  [fakeReleaseName]: '2026.2',
};

/** Returns true if `image` belongs to an older release that can run on the schema that `schemaImage` created. */
export function isSupportedRollback(image: string, schemaImage: string): boolean {
  const [release, schemaRelease = ''] = [image, schemaImage].map((each) => /:(\d{4}\.\d)-/.exec(each)?.[1]);
  return release !== undefined && rollbackReleases[schemaRelease] === release;
}

/** Returns true if `image` can use the schema that `schemaImage` created. */
export function isImageCompatibleWithSchema(image: string, schemaImage: string): boolean {
  return normalizeServiceImage(image) === normalizeServiceImage(schemaImage) || isSupportedRollback(image, schemaImage);
}

/** Returns the value of an environment variable of the first container of a Job. */
export function getJobEnvValue(job: KubeObject, name: string): string | undefined {
  const containers = getPath(job, 'spec', 'template', 'spec', 'containers') as {
    env?: { name: string; value?: string }[];
  }[];
  return containers?.[0]?.env?.find((item) => item.name === name)?.value;
}

/**
 * Returns true if the Job with this ID uses the database. If a kind depends on MariaDB, all of its Jobs count, except
 * the Keystone catalog Jobs.
 */
export function isDatabaseJob({ plan, managedResources }: KindDefinition, id: string): boolean {
  const usesDatabase = Object.values(plan.dependencies ?? {}).some(({ kind }) => kind === 'MariaDB');
  const isJob = [...managedResources, ...(plan.cleanUp ?? [])].some(
    (resource) => resource.id === id && resource.type === Builtin.Job,
  );
  return usesDatabase && isJob && !catalogJobIds.includes(id) && !apiOnlyJobId.test(id);
}

/** These Jobs call at most Keystone, RabbitMQ, the storage or the Nova API. They do not open the service's database. */
const apiOnlyJobId = /^(app-credential-|broker-|node-user-|node-maintenance|(policy|config|image)-check|\w+-claim)/;

const catalogJobIds: readonly string[] = ['endpoint-create', 'endpoint-remove'];

/**
 * Remembers which custom resources were deleted with orphan or foreground propagation. Only a finalizer shows the
 * policy, and that finalizer can disappear before the resource. Recreating a resource clears its entry.
 */
export class DeletionPropagationTracker {
  readonly #names = new Set<string>();
  readonly #finalizer: 'orphan' | 'foregroundDeletion';

  constructor(finalizer: 'orphan' | 'foregroundDeletion') {
    this.#finalizer = finalizer;
  }

  /** Updates the tracker from a store event. Call it for every change of a custom resource. */
  observe({ type, object }: StoreEvent): void {
    const name = `${object.metadata.namespace}/${formatKindAndName(object)}`;
    if (type === 'ADDED') this.#names.delete(name);
    else if (object.metadata.finalizers?.includes(this.#finalizer) === true) this.#names.add(name);
  }

  has(namespace: string, kind: string, name: string): boolean {
    return this.#names.has(`${namespace}/${kind}/${name}`);
  }
}

/**
 * Returns true if a user has requested the adoption of the object. A request needs two annotations. The object's
 * annotation permits the adoption. The custom resource's annotation lists the object's UID.
 */
export function isAdoptionRequested(ctx: InvariantContext, { kind, metadata }: KubeObject): boolean {
  const { namespace = '', name, uid, annotations } = metadata;
  return ctx.kinds
    .flatMap((item) => ctx.api.list(item.type, { namespace }).items)
    .filter((cr) => annotations?.['openstack.k8s.io/allow-adoption-by'] === `${cr.kind}/${cr.metadata.name}`)
    .flatMap((cr) => cr.metadata.annotations?.['openstack.k8s.io/adopt']?.split(/[\s,]+/) ?? [])
    .includes(`${kind}/${name}=${uid}`);
}

/** Returns true if deleting the custom resource also deletes its data. */
export function isDataDeletedWithResource(cr: KubeObject): boolean {
  return getPath(cr, 'spec', 'deletionPolicy') === 'Delete' && cr.metadata.finalizers?.includes('orphan') !== true;
}

/** Returns the custom resource that controls the object, together with its kind. */
export function findControllingResource(
  ctx: InvariantContext,
  object: KubeObject,
): { kind: KindDefinition; cr: KubeObject } | undefined {
  const owner = object.metadata.ownerReferences?.find((reference) => reference.controller === true);
  const kind = ctx.kinds.find((candidate) => candidate.declaration.kind === owner?.kind);
  const cr = kind && findStoredObject(ctx, kind.type, object.metadata.namespace ?? '', owner?.name ?? '');
  return kind === undefined || cr === undefined || cr.metadata.uid !== owner?.uid ? undefined : { kind, cr };
}

/** Returns the custom resources that `owner` controls. */
export function listControlledResources(ctx: InvariantContext, owner: KubeObject): readonly KubeObject[] {
  return ctx.kinds
    .flatMap((kind) => listCustomResources(ctx, kind.declaration.kind, owner.metadata.namespace ?? ''))
    .filter(({ metadata: { ownerReferences = [] } }) =>
      ownerReferences.some(({ uid, controller }) => controller === true && uid === owner.metadata.uid),
    );
}

/**
 * The kinds that a control plane deploys, grouped into phases in deployment order. Each phase starts when the previous
 * one is Ready.
 */
export const controlPlanePhases: readonly (readonly string[])[] = [
  ['MariaDB', 'RabbitMQ', 'Memcached', 'OVNNetwork'],
  ['Keystone'],
  ['Glance', 'Placement', 'Neutron', 'Nova'],
];

/** Returns the index of the control plane deployment phase that contains the kind, or -1. */
export function controlPlanePhaseOf(kind: string): number {
  return controlPlanePhases.findIndex((phase) => phase.includes(kind));
}

/** Returns the section for `kind` in a control plane's spec. Returns undefined if that component is disabled. */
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

/**
 * Returns the Job if `object` shows that the Job succeeded. `object` can be a Complete Job or a Succeeded Pod. Pods
 * count because they show the success earlier.
 */
export function findSucceededJob(ctx: Pick<InvariantContext, 'api'>, object: KubeObject): KubeObject | undefined {
  if (object.kind === 'Job') return isConditionTrue(object, 'Complete') ? object : undefined;
  if (object.kind !== 'Pod' || getPath(object, 'status', 'phase') !== 'Succeeded') return undefined;
  const { namespace = '', labels = {} } = object.metadata;
  const job = findStoredObject(ctx, Builtin.Job, namespace, labels['batch.kubernetes.io/job-name'] ?? '');
  const isOwnJob = job?.metadata.uid === labels['batch.kubernetes.io/controller-uid'];
  return isOwnJob && !isConditionTrue(job, 'Failed') ? job : undefined;
}

/** Returns the names of the resources of the given kind that `cr` depends on. */
export function dependencyNamesOf(ctx: InvariantContext, cr: KubeObject, kind: string): readonly string[] {
  const definition = ctx.kinds.find((candidate) => candidate.declaration.kind === cr.kind);
  const dependencies = definition?.plan.dependencies ?? {};
  const parsed = definition?.declaration.spec.safeParse(cr['spec'] ?? {});
  if (parsed?.success !== true) return [];
  return Object.values(dependencies)
    .filter((dependency) => dependency.kind === kind)
    .flatMap((dependency) => dependency.ref(parsed.data) ?? []);
}
