import type { EffectContext } from '../../effects/context.ts';
import { executeAction } from '../../effects/execute.ts';
import { renderObjectFiles } from '../../effects/render.ts';
import { isApiError, TerminalError } from '../../kube/errors.ts';
import { memoizeByIdentity } from '../../kube/memoize.ts';
import { Builtin, getBase64Data, type KubeObject, type ObjectRef, type ResourceType } from '../../kube/object.ts';
import { Label } from '../../machines/engine/annotations.ts';
import { applyCheckpointPatches, emptyCheckpoint, type Checkpoint } from '../../machines/engine/checkpoint.ts';
import type { ClusterSnapshot } from '../../machines/engine/cluster-snapshot.ts';
import type { CustomResource } from '../../machines/engine/custom-resource.ts';
import { applyGates } from '../../machines/engine/gate.ts';
import { observeWithImagePolicy } from '../../machines/engine/images.ts';
import { parseSpec, type KindDefinition } from '../../machines/engine/kind.ts';
import { lifecycleOf } from '../../machines/engine/machine/machine-input.ts';
import { PROVISIONING } from '../../machines/engine/machine/state-value.ts';
import { expandInstances, type Action, type ManagedResource } from '../../machines/engine/managed-resource.ts';
import { ObservationCache } from '../../machines/engine/observation-cache.ts';
import { createRenderContext, observeSpec } from '../../machines/engine/observe.ts';
import { getOperatorOf } from '../../machines/engine/operator-definition.ts';
import type { Cached, CachedSecret, CacheReader, RenderContext } from '../../machines/engine/render-context.ts';
import { isResourceNotReady } from '../../machines/engine/status/dependencies.ts';
import { buildStatus } from '../../machines/engine/status/status.ts';
import { readStatusCheckpoint } from '../../machines/engine/status/stored-status.ts';
import { cacheTransform } from '../../runtime/cache/transform.ts';
import { parseCustomResource } from '../../runtime/controller/snapshot.ts';
import { createDigestFunction } from '../../runtime/digest.ts';
import type { SandboxApi } from '../sandbox/api/api.ts';
import { recordAt } from '../sandbox/json.ts';
import type { ClusterCopy } from './cluster-copy.ts';
import { finishObject, removeObject } from './finished-objects.ts';
import { PlaceholderCertificates } from './placeholder-certificates.ts';
import { Simulation } from './simulation.ts';

/** A custom resource, and what its deployment has recorded so far. */
interface Progress {
  readonly kind: KindDefinition;
  readonly cache: ObservationCache;
  cr: CustomResource<unknown>;
  checkpoint: Checkpoint;
}

/** Limits each loop, so that a declaration that never settles ends the attempt. */
const maxRepeats = 20;

/**
 * Deploys the manifests that `apply` writes to a simulation of an empty cluster. Do not run the returned simulation
 * again, and stop it when you are done.
 *
 * Only the controller can explain why a resource does not become Ready. It then runs in a second simulation.
 */
export async function deployFromScratch(
  kinds: readonly KindDefinition[],
  copy: ClusterCopy,
  apply: (simulation: Simulation) => void,
): Promise<Simulation> {
  const direct = new Simulation(kinds, copy);
  apply(direct);
  if (await deployDirectly(direct)) return direct;
  direct.stop();
  const full = new Simulation(kinds, copy);
  apply(full);
  await full.run();
  return full;
}

/**
 * Creates the objects that a first deployment results in, without the controller, the simulated controllers and the
 * nodes. It visits each declared object in order, and every Job and rollout ends at once.
 *
 * Resolves to true if all custom resources are Ready. Otherwise, the objects are incomplete.
 */
export async function deployDirectly(simulation: Simulation): Promise<boolean> {
  try {
    return await new DirectDeployment(simulation).run();
  } catch (error) {
    if (isApiError(error) || error instanceof TerminalError) return false;
    throw error;
  }
}

class DirectDeployment {
  readonly #simulation: Simulation;
  readonly #api: SandboxApi;
  readonly #effects: EffectContext;
  readonly #certificates: PlaceholderCertificates;
  readonly #viewerOf: (type: ResourceType) => (object: KubeObject) => KubeObject;
  readonly #progress = new Map<string | undefined, Progress>();

  constructor(simulation: Simulation) {
    const { kinds, world, copy } = simulation;
    const operator = getOperatorOf(kinds);
    const { api } = world;
    const digest = createDigestFunction(api.random.bytes(32));
    const client = world.client({ manager: operator.name });
    const { signal } = new AbortController();
    [this.#simulation, this.#api] = [simulation, api];
    this.#effects = { operator, client, random: api.random, digest, signal, updateCache: () => {} };
    this.#certificates = new PlaceholderCertificates((name) =>
      getBase64Data(api.get(Builtin.Secret, { namespace: copy.namespace, name })),
    );
    this.#viewerOf = memoizeByIdentity((type: ResourceType) => {
      const trim = cacheTransform(operator, digest)(type);
      return memoizeByIdentity((object: KubeObject) =>
        type === Builtin.Secret ? this.#certificates.describe(trim(object) as CachedSecret) : trim(object),
      );
    });
  }

  async run(): Promise<boolean> {
    const { store } = this.#api;
    for (let round = 0, version = 0; round < maxRepeats && version !== store.version; round++) {
      version = store.version;
      for (const kind of this.#simulation.kinds)
        for (const object of this.#list(kind.type).filter(isResourceNotReady)) await this.#deploy(kind, object);
    }
    return this.#simulation.kinds.every(({ type }) => !store.list(type).some(isResourceNotReady));
  }

  async #deploy(kind: KindDefinition, object: KubeObject): Promise<void> {
    const cr = parseCustomResource(kind, object);
    if (typeof cr === 'string' || !this.#areDependenciesReady(kind, cr)) return;
    if (kind.plan.operation !== undefined || lifecycleOf(kind.operator, cr) !== 'live') return;
    const initial = { kind, cr, cache: new ObservationCache(), checkpoint: emptyCheckpoint };
    const progress = Object.assign(this.#progress.getOrInsert(cr.metadata.uid, initial), { cr });
    for (let sweep = 0, version = 0; sweep < maxRepeats && version !== this.#api.store.version; sweep++) {
      version = this.#api.store.version;
      if (await this.#sweep(progress)) return this.#confirm(progress);
    }
  }

  /** Visits each object of a custom resource once. An object can wait for a later one, and then needs another sweep. */
  async #sweep(progress: Progress): Promise<boolean> {
    const { kind } = progress;
    let isComplete = true;
    for (const { order, resources } of Object.values(kind.plan.steps)) {
      if (order === 'sticky' && !isComplete) break;
      for (const declared of resources)
        for (const managed of expandInstances([declared], this.#createScope(progress)))
          isComplete = (await this.#settle(progress, declared.id, managed)) && isComplete;
    }
    return isComplete;
  }

  #areDependenciesReady({ plan }: KindDefinition, { spec }: CustomResource<unknown>): boolean {
    return Object.values(plan.dependencies ?? {}).every(({ kind, ref }) => {
      const name = ref(spec);
      const object = name === undefined ? undefined : this.#getCustomResource(kind, name);
      return name === undefined || (object !== undefined && !isResourceNotReady(object));
    });
  }

  /** Performs the actions of one object until it needs no more. Resolves to true if nothing has to wait for it. */
  async #settle(progress: Progress, declarationId: string, managed: ManagedResource<unknown>): Promise<boolean> {
    const { kind } = progress;
    for (let attempt = 0; attempt < maxRepeats; attempt++) {
      const target = { scope: this.#createScope(progress), declarationId, managed };
      const own = observeWithImagePolicy(kind, target.scope, managed);
      const observation = applyGates(kind.plan.gates ?? [], target, own);
      const { action, checkpointPatch = {}, reason, involvedObject } = observation;
      progress.checkpoint = applyCheckpointPatches(progress.checkpoint, checkpointPatch, action?.writeAhead ?? {});
      const { version } = this.#api.store;
      if (action !== undefined) await this.#execute(action);
      else await this.#simulation.assumptions.provideInput({ reason, name: involvedObject.name }, progress.cr.spec);
      if (version === this.#api.store.version) return observation.completed || observation.nonBlocking === true;
    }
    return false;
  }

  async #execute(action: Action): Promise<void> {
    const api = this.#api;
    const { type } = action;
    const ref = 'ref' in action ? action.ref : action.object.metadata;
    const previous = api.find(type, ref);
    if (action.verb === 'delete') return previous && removeObject(api, type, previous);
    const kind = this.#simulation.kinds.find((each) => each.type === type);
    if (kind !== undefined && 'object' in action) return this.#storeComponent(kind, action.object, previous);
    if (action.verb === 'create' && api.registry.find(type).definition === undefined)
      api.insert(type, await renderObjectFiles(action, this.#effects));
    else if ('keys' in action)
      await executeAction({ ...action, keys: this.#certificates.replace(action.keys) }, this.#effects);
    else await executeAction(action, this.#effects);
    const object = api.find(type, ref);
    if (object === undefined || object === previous) return;
    await this.#simulation.assumptions.respond({ type: 'MODIFIED', resource: type, object });
    finishObject(api, type, api.get(type, ref));
  }

  /** Stores a nested custom resource without the API server, which would first have to compile its CRD. */
  #storeComponent(kind: KindDefinition, object: KubeObject, previous: KubeObject | undefined): void {
    const spec = parseSpec(kind, recordAt(object, 'spec'));
    if (typeof spec === 'string') return;
    const { generation = 0, uid = this.#api.generateUid() } = previous?.metadata ?? {};
    const metadata = { ...object.metadata, uid, generation: generation + 1 };
    this.#api.store.put(kind.type, { ...previous, ...object, metadata, spec });
  }

  /** Observes the custom resource as the controller does, and stores its status if it has nothing left to do. */
  #confirm(progress: Progress): void {
    const { kind, cr, cache } = progress;
    const snapshot = this.#createSnapshot(progress);
    const observed = observeSpec(kind, cr, snapshot, cache);
    progress.checkpoint = observed.checkpoint;
    if (observed.actions.size > 0) return;
    const decision = { state: 'Ready', value: { [PROVISIONING]: 'Ready' }, transitions: [] };
    const status = buildStatus(kind, cr, observed, decision, snapshot.now, []);
    this.#api.store.put(kind.type, { ...this.#api.get(kind.type, cr.metadata), status });
  }

  #createScope(progress: Progress): RenderContext<unknown> {
    const { kind, cr, checkpoint, cache } = progress;
    return createRenderContext(kind, cr, this.#createSnapshot(progress), checkpoint, cache);
  }

  #createSnapshot({ cr, checkpoint }: Progress): ClusterSnapshot {
    const { kinds, copy } = this.#simulation;
    return {
      kinds,
      checkpoint,
      settings: copy.settings,
      now: copy.time,
      digest: this.#effects.digest,
      lookup: this.#createLookup(cr),
      getCustomResource: (kind, name) => this.#getCustomResource(kind, name),
      statusCheckpoint: readStatusCheckpoint(cr),
      attempts: {},
      deployedImages: (object) => Object.values(readStatusCheckpoint(object)?.completed ?? {}),
      dependents: () => [],
      referrer: undefined,
      namespaceTerminating: false,
      crdTerminating: false,
    };
  }

  #createLookup(cr: KubeObject): CacheReader {
    const listOwned = <T extends KubeObject>(type: ResourceType<T>, kind: string, name: string, labels = {}) =>
      this.#list(type, { ...labels, [Label.name]: kind.toLowerCase(), [Label.instance]: name });
    return {
      get: (type, ref) => this.#get(type, ref),
      query: ({ type }) => this.#list(type),
      listLabeled: (type, { kind, name } = { kind: cr.kind, name: cr.metadata.name }) => listOwned(type, kind, name),
      pods: (_, labels) => this.#list(Builtin.Pod, labels),
      namespacePods: () => this.#list(Builtin.Pod),
      namespaceResources: () => this.#simulation.kinds.flatMap(({ type }) => this.#list(type)),
      nodesRunning: ({ kind, name }, component) =>
        listOwned(Builtin.Pod, kind, name, { [Label.component]: component }).flatMap(({ nodeName }) => nodeName ?? []),
      isServed: () => true,
      isExistenceUnknown: () => false,
      diagnosis: () => undefined,
      imagePull: () => undefined,
      replacementVerdict: () => undefined,
    };
  }

  #getCustomResource(kind: string, name: string): KubeObject | undefined {
    const { kinds, copy } = this.#simulation;
    const type = kinds.find((each) => each.type.kind === kind)?.type;
    return type && this.#get(type, { namespace: copy.namespace, name });
  }

  #get<T extends KubeObject>(type: ResourceType<T>, ref: ObjectRef): Cached<T> | undefined {
    const object = this.#api.find(type, ref);
    return object && (this.#viewerOf(type)(object) as Cached<T>);
  }

  #list<T extends KubeObject>(type: ResourceType<T>, labels: Readonly<Record<string, string>> = {}): Cached<T>[] {
    const entries = Object.entries(labels);
    return this.#api.store
      .list(type)
      .filter(({ metadata }) => entries.every(([name, value]) => metadata.labels?.[name] === value))
      .map(this.#viewerOf(type)) as Cached<T>[];
  }
}
