import { pino } from 'pino';
import { loadX509 } from '../../effects/certificate.ts';
import type { CallOptions, KubeClient, WriteOptions } from '../../kube/client.ts';
import { isApiError } from '../../kube/errors.ts';
import {
  apiVersionOf,
  Builtin,
  PersistentVolume,
  qualifiedResourceName,
  type KubeObject,
  type ObjectRef,
  type ResourceType,
} from '../../kube/object.ts';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { KubernetesLabel, Label } from '../../machines/engine/annotations.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { getOperatorOf } from '../../machines/engine/operator-definition.ts';
import { observeCustomResource } from '../../machines/engine/promotion.ts';
import type { Capability } from '../../machines/engine/status/capability.ts';
import type { StoredResource } from '../../machines/engine/status/stored-status.ts';
import { createOperator, type Operator, type OperatorOptions } from '../../runtime/operator.ts';
import { decodeRequestObject } from '../sandbox/api/decode.ts';
import { startSimulatedCluster, type SimulatedCluster } from '../sandbox/cluster.ts';
import { cloneJson, recordAt } from '../sandbox/json.ts';
import { runsToCompletion, type PodBehavior } from '../sandbox/nodes/behavior.ts';
import type { SimulationDelays } from '../sandbox/nodes/delays.ts';
import { unknownMetadata } from '../sandbox/schema/custom-resource.ts';
import type { StoreEvent } from '../sandbox/store/store.ts';
import { seededRandom } from '../sandbox/test-fixtures.ts';
import { Assumptions, assumeStorageResult, buildStubCrd } from './assumptions.ts';
import { buildApplyPatch } from './client-side-patch.ts';
import { isThirdPartyType, listManagedTypes, type ClusterCopy } from './cluster-copy.ts';
import { PodDurations } from './durations.ts';
import { cachedCrdFor } from './frozen-crd.ts';
import {
  buildPatchBetween,
  describeObject,
  lastAppliedAnnotation,
  toAppliedManifest,
  validateSecret,
  withoutServerFields,
  type Change,
} from './manifests.ts';
import { RolloutShortcut } from './rollout-shortcut.ts';
import { PlanError } from './schema.ts';
import { isOwnResource, isPlanInput, isSecret } from './selection.ts';
import { listCorrectableFields } from '../../machines/engine/protected-field.ts';

/** The result of a `Change`. `before` is undefined for a new object, and `after` for a deleted one. */
export interface AppliedChange {
  /** The manifest or the merge patch of the user. */
  readonly request: KubeObject;
  readonly before: KubeObject | undefined;
  readonly after: KubeObject | undefined;
}

interface Observer extends Pick<OperatorOptions, 'onTransition' | 'onRender'> {
  onEvent(event: StoreEvent): void;
  /** Called in each reconcile with the capabilities of the resource, including all their members. */
  onCapabilities?(cr: KubeObject, capabilities: readonly Capability[]): void;
}

const stopMs = 2000;
const none = [0, 0] as const;
const delays: Partial<SimulationDelays> = {
  ...Object.fromEntries(['controller', 'schedule', 'bind', 'kubelet', 'pull', 'init'].map((name) => [name, none])),
  stop: [stopMs, stopMs],
};

/** A Pod that has not started in the real cluster must not start here before the operator has seen the change. */
const firstStartDelayMs = 30_000;

/** A run ends after this long without a change. The longer time exceeds every interval at which the operator polls. */
const quietMs = { ready: 5000, blocked: 130_000 };
const maxRunMs = 7 * 86_400_000;
/** An object that changes more often than this in one run is in a loop. Each Pod raises the limit. */
const maxWritesPerObject = 1000;

/** The Events that report an ignored request or a side effect, although the resource becomes Ready. */
const reportedReasons = new Set([
  'UnknownRotation',
  'InvalidAnnotation',
  'CleanUpSkipped',
  'SecretRegenerated',
  'PEMBlockIgnored',
]);

/** The real controller in a simulated copy of a cluster, on virtual time. Call `stop` when you are done. */
export class Simulation {
  readonly kinds: readonly KindDefinition[];
  readonly copy: ClusterCopy;
  readonly world: SimulatedCluster;
  readonly assumptions: Assumptions;
  readonly durations: PodDurations;
  readonly warnings = new Set<string>();
  readonly #clock: VirtualClock;
  readonly #events: StoreEvent[] = [];
  #operator: Operator | undefined;
  #observer: Observer | undefined;
  /** The virtual time of the last change, or the time at which the last Pod will have started. */
  #busyUntil = 0;

  /** The resources that have never started, as `kind/name` in the form of their labels. */
  readonly #correctable: ReadonlySet<string>;

  constructor(kinds: readonly KindDefinition[], copy: ClusterCopy) {
    [this.kinds, this.copy, this.#clock] = [kinds, copy, new VirtualClock(copy.time)];
    const correctable = copy.objects.filter((object) => listCorrectableFields(object).length > 0);
    this.#correctable = new Set(correctable.map(({ kind, metadata }) => `${kind.toLowerCase()}/${metadata.name}`));
    this.durations = new PodDurations(copy.objects);
    this.world = startSimulatedCluster({
      clock: this.#clock,
      // A test cluster must not have the same seed, or a rotation would generate the current password.
      random: seededRandom(0x70_6c_61_6e),
      nodes: [],
      delays,
      historyLength: 100,
      isCopy: true,
      behavior: (pod) => this.#behaviorOf(pod),
    });
    const { api } = this.world;
    if (!copy.unknownKinds.includes('StorageClass')) api.delete(Builtin.StorageClass, { name: 'standard' });
    api.store.remove(Builtin.Namespace, api.get(Builtin.Namespace, { name: 'default' }));
    const installed = listManagedTypes(kinds).filter(
      (type) => (type.isOptional || isThirdPartyType(kinds, type)) && !copy.missingKinds.includes(type.kind),
    );
    for (const crd of [...kinds.map(cachedCrdFor), ...installed.map(buildStubCrd)])
      api.create(Builtin.CustomResourceDefinition, crd);
    this.world.import(copy.objects);
    const labels = copy.unknownKinds.includes('Namespace') ? { [KubernetesLabel.podSecurity]: 'privileged' } : {};
    for (const name of [copy.namespace, copy.operatorNamespace])
      if (api.find(Builtin.Namespace, { name }) === undefined)
        api.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name, labels } });
    this.assumptions = new Assumptions(api, copy, kinds);
    this.assumptions.provideFor(copy.objects);
    api.store.subscribe(undefined, (event) => {
      if (event.resource !== Builtin.Event) this.#events.push(event);
      else if (reportedReasons.has(String(event.object['reason']))) {
        const { kind, name } = recordAt(event.object, 'regarding');
        this.warnings.add(`${kind}/${name}: ${event.object['note']}`);
      }
    });
  }

  /** Returns the objects in the namespace. */
  listObjects(): KubeObject[] {
    return this.world.api.store.listNamespace(this.copy.namespace).map(({ object }) => object);
  }

  /** Returns the custom resources that are not Ready. */
  listUnready(): StoredResource[] {
    return this.kinds
      .flatMap(({ type }): StoredResource[] => this.world.api.store.list(type))
      .filter(({ status }) => status?.conditions?.find(({ type }) => type === 'Ready')?.status !== 'True');
  }

  /** Returns true if `apply` writes the object, or reports it as invalid. It ignores all other objects. */
  isSupported(object: KubeObject): boolean {
    const isServed = this.world.api.registry.byKind(object.apiVersion, object.kind) !== undefined;
    return (
      isPlanInput(this.kinds, this.copy.namespace, object) &&
      (isServed || isOwnResource(this.kinds, object) || isSecret(object))
    );
  }

  /**
   * Writes the supported changes to the simulated API server.
   *
   * @throws PlanError with one line for each invalid field of each object.
   */
  apply(changes: readonly Change[]): AppliedChange[] {
    const problems: string[] = [];
    const seen = new Set<string>();
    const applied = changes
      .filter(({ object }) => this.isSupported(object))
      .flatMap((change) => {
        const report = (problem: string): void => void problems.push(`${describeObject(change.object)}: ${problem}`);
        if (seen.has(describeObject(change.object)))
          report('the manifests define this object twice. Remove one definition');
        seen.add(describeObject(change.object));
        try {
          return this.#write(change, report);
        } catch (error) {
          if (!isApiError(error)) throw error;
          if (error.causes.length === 0) report(error.message);
          for (const { field, message } of error.causes)
            report(field === '<nil>' ? message.replace(/^Invalid value: \S+ /, '') : `${field}: ${message}`);
          return [];
        }
      });
    if (problems.length > 0) throw new PlanError(problems.join('\n'));
    this.assumptions.provideFor(applied.flatMap(({ after }) => after ?? []));
    return applied;
  }

  #write({ verb, object, result }: Change, report: (problem: string) => void): AppliedChange[] {
    const { api } = this.world;
    const type = api.registry.byKind(object.apiVersion, object.kind);
    if (type === undefined) {
      const known = this.kinds.map((kind) => kind.type);
      report(
        `apiVersion must be ${apiVersionOf(known[0]!)}, and kind must be one of ${known.map(({ kind }) => kind).join(', ')}`,
      );
      return [];
    }
    const ref = { name: object.metadata.name, ...(type.namespaced && { namespace: this.copy.namespace }) };
    if (verb === 'apply') this.assumptions.withdraw(type, ref);
    const before = api.find(type, ref);
    const manifest = toAppliedManifest(object, ref, before);
    if (verb === 'delete') {
      api.delete(type, ref);
      return [{ request: manifest, before, after: undefined }];
    }
    for (const path of unknownMetadata(object)) report(`unknown field "${path}"`);
    if (object.kind === 'Secret') validateSecret(object).forEach(report);
    const options = { manager: 'kubectl', warn: (text: string) => text.startsWith('unknown field') && report(text) };
    if (result !== undefined) {
      // The dry run of a patch drops unknown fields, but kubectl rejects them.
      decodeRequestObject(api.registry.find(type), cloneJson(manifest), undefined, options);
      const { manager } = options;
      const after = before
        ? api.mergePatch(type, ref, buildPatchBetween(before, result), { manager })
        : api.create(type, withoutServerFields(result), { manager });
      return [{ request: manifest, before, after }];
    }
    if (before === undefined) {
      const annotations = { ...manifest.metadata.annotations, [lastAppliedAnnotation]: JSON.stringify(manifest) };
      const after = api.create(type, { ...manifest, metadata: { ...manifest.metadata, annotations } }, options);
      return [{ request: manifest, before, after }];
    }
    const patch = verb === 'patch' ? manifest : buildApplyPatch(api.registry.find(type), before, manifest);
    return [{ request: manifest, before, after: api.mergePatch(type, ref, patch, options) }];
  }

  /**
   * Runs the controller until nothing changes any more. Resolves to the virtual milliseconds until the last change.
   *
   * @throws PlanError if the changes do not end.
   */
  async run(observer?: Observer): Promise<number> {
    const clock = this.#clock;
    const start = (this.#busyUntil = clock.monotonic());
    const writes = new Map<string, number>();
    const shortcut = new RolloutShortcut(this.world, (pod) => stopMs + this.durations.of(pod));
    this.#observer = observer;
    await this.assumptions.provideSecrets();
    this.#operator ??= await this.#startOperator();
    const remainingMs = (): number =>
      this.#busyUntil + quietMs[this.listUnready().length === 0 ? 'ready' : 'blocked'] - clock.monotonic();
    while (await clock.advanceUntil(() => this.#events.length > 0, remainingMs())) {
      for (const event of this.#events.splice(0)) {
        observer?.onEvent(event);
        await this.assumptions.respond(event);
        if (event.resource === Builtin.DaemonSet && shortcut.advance(event.object))
          this.assumptions.used.add('A node rollout that succeeds on its first nodes also succeeds on the others.');
        if (isProgress(event)) this.#busyUntil = Math.max(this.#busyUntil, clock.monotonic());
        const name = describeObject(event.object);
        writes.set(name, (writes.get(name) ?? 0) + 1);
        if (writes.get(name)! > maxWritesPerObject + 10 * writes.size || clock.monotonic() - start > maxRunMs)
          throw new PlanError(`The simulation does not end, because ${name} keeps changing. Report this bug.`);
      }
    }
    return this.#busyUntil - start + shortcut.skippedMs;
  }

  stop(): void {
    this.#operator?.kill();
    this.world.stop();
  }

  async #startOperator(): Promise<Operator> {
    await loadX509();
    const { kinds, copy, world } = this;
    const operator = await createOperator({
      // The lag merges the writes of the simulated controllers into one reconcile.
      client: withVolumes(
        withRequestInErrors(world.client({ manager: getOperatorOf(kinds).name, watchLagMs: 20 })),
        copy,
      ),
      clock: this.#clock,
      random: world.api.random,
      kinds,
      settings: copy.settings,
      identity: 'plan',
      hasPublicPodMessages: copy.hasPublicPodMessages === true,
      namespace: copy.namespace,
      ownNamespace: copy.operatorNamespace,
      log: pino({ level: 'silent' }),
      observe: (kind, cr, ...inputs) => {
        const observed = observeCustomResource(kind, cr, ...inputs);
        this.#observer?.onCapabilities?.(cr, observed.capabilities ?? []);
        return observed;
      },
      onTransition: (...args) => this.#observer?.onTransition?.(...args),
      onRender: (...args) => this.#observer?.onRender?.(...args),
    });
    void operator.runAsLeader();
    return operator;
  }

  #behaviorOf(pod: KubeObject): PodBehavior {
    const ms = this.durations.of(pod);
    this.#busyUntil = Math.max(this.#busyUntil, this.#clock.monotonic() + ms);
    const result = assumeStorageResult(pod);
    if (result.hang)
      this.warnings.add(
        'The plan ends at the check of the restore, because it cannot read the backup storage. A confirmed restore stops the APIs and replaces all databases.',
      );
    if (runsToCompletion(pod)) return { runMs: ms, ...result };
    return { readyAfterMs: ms, ...(this.#isAwaitingFirstStart(pod) && { pullMs: firstStartDelayMs }) };
  }

  #isAwaitingFirstStart({ metadata: { uid, labels = {} } }: KubeObject): boolean {
    const owner = this.#correctable.has(`${labels[Label.name]}/${labels[Label.instance]}`);
    return owner && this.copy.objects.some(({ metadata }) => metadata.uid === uid);
  }
}

/** Returns false for an update that changes only a message or metadata, which a blocked resource can repeat forever. */
function isProgress({ type, object, previous }: StoreEvent): boolean {
  const [before, after]: (StoredResource | undefined)[] = [previous, object];
  return (
    type !== 'MODIFIED' ||
    before?.spec !== after?.spec ||
    before?.['data'] !== after?.['data'] ||
    before?.status?.machine?.value !== after?.status?.machine?.value
  );
}

/** Serves the PersistentVolumes of the copy, because the simulated cluster does not have that kind. */
function withVolumes(client: KubeClient, { volumes = [] }: ClusterCopy): KubeClient {
  const get = <T extends KubeObject>(type: ResourceType<T>, ref: ObjectRef, options?: CallOptions) => {
    const volume = type.kind === PersistentVolume.kind && volumes.find(({ metadata }) => metadata.name === ref.name);
    return volume ? Promise.resolve(volume as T) : client.get(type, ref, options);
  };
  return { ...client, get };
}

/** Names the request in the error of a rejected object, as the HTTP client does. The status shows that message. */
function withRequestInErrors(client: KubeClient): KubeClient {
  const wrap =
    (verb: 'create' | 'apply') =>
    <T extends KubeObject>(type: ResourceType<T>, object: KubeObject, options?: WriteOptions) =>
      client[verb](type, object, options).catch((error: Error) => {
        const { namespace, name } = object.metadata;
        error.message = `${verb} ${qualifiedResourceName(type)} ${namespace}/${name}: ${error.message}`;
        throw error;
      });
  return { ...client, create: wrap('create'), apply: wrap('apply') };
}
