import { type KubeObject, type ResourceType, Builtin, ofType } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { nextState } from '../../machines/engine/machine/next-state.ts';
import {
  deletionSteps,
  findFault,
  findPlannedChange,
  type StepProgress,
} from '../../machines/engine/machine/machine-input.ts';
import type { ObservedState } from '../../machines/engine/observe.ts';
import { isOperatingState, type MachineTransition } from '../../machines/engine/machine/state-value.ts';
import { getTransitionHistory } from '../../machines/engine/status/run.ts';
import { isOutageTransition } from '../../machines/engine/status/status.ts';
import { readStoredStatus, type StoredResource } from '../../machines/engine/status/stored-status.ts';
import { firstPodStatusDelayMs } from '../../machines/resources/clustering/cluster-members.ts';
import type { AsyncRepair } from '../../tools/sandbox/faults/fault.ts';
import type { ModelCluster } from './cluster.ts';
import { isSameStepChange, type FaultSelection } from './fault-selection.ts';
import {
  transitionName,
  isRepeatedStep,
  type InputChange,
  type PathSegment,
  type ModelPath,
  type FaultTiming,
} from './graph.ts';
import { ignoreNotFound, getLiveObject, type FaultTarget, patchTargetSpec, setPaused } from './fault-target.ts';
import { injectResourcePodFault, isCustomResource, isWorkload, type InjectableFault } from './faults.ts';
import { resourceFaults } from './resource-faults.ts';
import { observeLiveCluster } from './observed.ts';
import {
  buildCustomResource,
  hasDeletionPolicy,
  kindOfManagedResource,
  mergeSpecs,
  testResourceName,
  defaultDependenciesOf,
  type ModelKind,
  type ModelObject,
} from './specs.ts';
import type { Scenario } from './scenarios.ts';
import { isReady } from '../test-cluster.ts';
import type { Trace } from '../report/trace.ts';
import { recordTrace } from './recording.ts';

/** One run of a model test. */
export interface ReplayPlan {
  readonly path: ModelPath;
  /** The fault to inject if several faults can cause a change of the path. */
  readonly preferredFault?: InjectableFault;
  /** A merge patch for the spec. It is applied after the path, while the path's faults are still active. */
  readonly specChange?: object;
  /** Runs instead of the path, which has no segments. */
  readonly scenario?: Scenario;
}

/** Returns true if the objects in the cluster are in an allowed state. */
export type Invariant = (cluster: Pick<ModelCluster, 'get' | 'list'>) => boolean;

export interface ReplayResult {
  readonly plan: ReplayPlan;
  /** The names of the transitions that the operator took. */
  readonly takenTransitions: ReadonlySet<string>;
  readonly injectedFaults: readonly InjectableFault[];
  /** Describes the actions of the test, in order. If the replay failed, the last action caused the failure. */
  readonly actions: readonly string[];
  /** The failure message, or undefined if the operator behaved as the model predicts. */
  readonly failure: string | undefined;
  /** The recording of a failed replay. */
  readonly trace: Trace | undefined;
}

export interface ReplaySubject {
  readonly kind: KindDefinition;
  readonly faultSelection: FaultSelection;
  /** Additional spec fields for the custom resource under test. */
  readonly spec: object;
  readonly invariants: Readonly<Record<string, Invariant>>;
  /** The objects that exist before the custom resource under test. */
  readonly objects: readonly ModelObject[];
}

/** The time for which the operator can act on a changed spec before the test removes the faults. */
const specChangeHoldMs = 60_000;

/**
 * Replays one test path (a sequence of input changes) in a new cluster, and then closes the cluster.
 *
 * Each change must become visible in the cluster, and the operator must settle in the state that `nextState` computes.
 * Finally, the test removes all faults. The resource must then become Ready or finish its deletion.
 */
export async function replayPath(
  subject: ReplaySubject,
  plan: ReplayPlan,
  cluster: ModelCluster,
): Promise<ReplayResult> {
  const { path, preferredFault, specChange, scenario } = plan;
  const replayer = new PathReplayer(subject, cluster, preferredFault);
  const getTrace = recordTrace(cluster, replayer.log);
  let failure: string | undefined;
  try {
    if (scenario === undefined) {
      await replayer.setUp(path);
      for (const segment of path.segments) await replayer.replaySegment(segment);
      if (specChange !== undefined) await replayer.changeSpec(specChange);
      await replayer.removeFaultsAndConverge();
    } else await replayer.runScenario(scenario);
  } catch (error) {
    failure = error instanceof Error ? error.message : String(error);
  }
  const trace = failure === undefined ? undefined : getTrace();
  await cluster.close();
  return {
    plan,
    actions: replayer.log,
    takenTransitions: new Set(replayer.transitionsSince(0)),
    injectedFaults: replayer.injectedFaults,
    failure,
    trace,
  };
}

class PathReplayer {
  readonly log: string[] = [];
  readonly injectedFaults: InjectableFault[] = [];
  readonly #subject: ReplaySubject;
  readonly #target: FaultTarget;
  readonly #preferredFault: InjectableFault | undefined;
  /**
   * For each step, the functions that undo its active faults, oldest first. This includes the faults that block the
   * step.
   */
  readonly #undoByStep = new Map<string, AsyncRepair[]>();

  constructor(subject: ReplaySubject, cluster: ModelCluster, preferredFault: InjectableFault | undefined) {
    this.#subject = subject;
    this.#preferredFault = preferredFault;
    this.#target = { cluster, kind: subject.kind, name: testResourceName(subject.kind), backups: new Map() };
  }

  /**
   * Returns the names of the transitions that the kind under test has taken. Reads the cluster's transition log from
   * index `from`.
   */
  transitionsSince(from: number): string[] {
    const { cluster, kind } = this.#target;
    return cluster.transitions
      .slice(from)
      .filter((transition) => transition.kind === kind.declaration.kind)
      .map(transitionName);
  }

  /**
   * Prepares the replay. Deploys the dependencies and waits until they are Ready. Then blocks each step with a fault
   * and creates the custom resource.
   */
  async setUp(path: ModelPath): Promise<void> {
    const { cluster, kind, name } = this.#target;
    const { faultSelection } = this.#subject;
    this.log.push('the custom resource is created, with a fault that blocks each step');
    await this.#prepareCluster();
    for (const step of kind.stepNames) await this.#blockStep(step);
    const hasDeletionSteps = path.segments.some((segment) => segment.change.field === 'deletion');
    const policy = hasDeletionSteps && hasDeletionPolicy(kind) ? { deletionPolicy: 'Delete' } : {};
    const spec = kind.stepNames
      .map((step) => faultSelection.blockerFor(step)?.spec ?? {})
      .reduce(mergeSpecs, { ...this.#subject.spec, ...policy });
    await cluster.client.create(
      kind.type,
      buildCustomResource(kind, cluster.namespace, name, spec as Readonly<Record<string, unknown>>),
    );
    const { state } = path.start;
    const firstBlocked = kind.stepNames.find((step) => faultSelection.initialProgress(step) !== 'done');
    const isBlocked = (observedState: ObservedState) =>
      firstBlocked === undefined ||
      observedState.machineInput.steps[firstBlocked]?.progress === faultSelection.initialProgress(firstBlocked);
    await this.#waitFor(`settled in ${state}`, () => this.#isSettledIn(state, isBlocked));
  }

  async runScenario({ run }: Scenario): Promise<void> {
    const { cluster, kind, name } = this.#target;
    this.log.push('the operator starts');
    await this.#prepareCluster();
    await run({
      target: this.#target,
      log: (action) => void this.log.push(action),
      create: () =>
        cluster.client.create(kind.type, buildCustomResource(kind, cluster.namespace, name, { ...this.#subject.spec })),
      runUntil: (predicate) => this.#runUntil(predicate),
      waitFor: (expectation, predicate) => this.#waitFor(expectation, predicate),
    });
  }

  /** Starts the operator, and creates the objects and the dependencies. All custom resources are Ready afterwards. */
  async #prepareCluster(): Promise<void> {
    const { cluster, kind } = this.#target;
    await cluster.startOperator();
    const types = [...cluster.kinds.map(({ type }) => type), ...Object.values<ResourceType>(Builtin)];
    for (const object of this.#subject.objects) {
      const { name } = object.metadata;
      const type = types.find((each) => each.kind === object.kind);
      if (type === undefined)
        throw new Error(`the kind of ${object.kind}/${name} is unknown. Add it to the option kinds`);
      await cluster.client.apply(type, { ...object, metadata: { ...object.metadata, namespace: cluster.namespace } });
      if (type.group === kind.operator.group)
        await this.#waitFor(`found ${object.kind}/${name} Ready`, () => isReady(cluster.get(type, name)));
    }
    await this.#createDependencies(kind);
  }

  async replaySegment(segment: PathSegment): Promise<void> {
    const { change, timing, expectedState, transitions } = segment;
    const { cluster, kind } = this.#target;
    this.log.push(describeChange(change));
    const before = cluster.transitions.length;
    const includesTransition = (names: readonly string[], transition: MachineTransition): boolean =>
      names.includes(transitionName(transition));
    const isPersistent = await this.#applyChange(change, timing);
    if (isRepeatedStep(segment)) return await this.#awaitRepeatedStep(change, isPersistent, before);
    const hasMachineTransitions = () => {
      const taken = this.transitionsSince(before);
      return transitions.every((transition) => includesTransition(taken, transition));
    };
    const expectation = `settled in ${expectedState} through ${transitions.map(transitionName).join(', ') || 'no transition'}`;
    if (!isPersistent) await this.#waitFor(expectation, hasMachineTransitions);
    else if (expectedState === `Deleting.${deletionSteps.at(-1)}`)
      await this.#waitFor(expectation, () => hasMachineTransitions() && this.#cr() === undefined);
    else {
      await this.#waitFor(
        expectation,
        () =>
          hasMachineTransitions() &&
          this.#isSettledIn(expectedState, (observedState) => hasTakenEffect(observedState, change)),
      );
      const history = getTransitionHistory(this.#cr() ?? buildCustomResource(kind, '', '')).map(transitionName);
      const unrecorded = transitions.filter(
        (transition) => !isOutageTransition(transition) && !includesTransition(history, transition),
      );
      if (unrecorded.length > 0)
        throw new Error(`The history does not contain ${unrecorded.map(transitionName).join(', ')}`);
    }
  }

  async changeSpec(patch: object): Promise<void> {
    const { cluster } = this.#target;
    this.log.push(`the spec is patched with ${JSON.stringify(patch)}`);
    await patchTargetSpec(this.#target, patch);
    const end = cluster.now() + specChangeHoldMs;
    await this.#runUntil(() => cluster.now() >= end);
  }

  /** Waits for the effect of a change that repeats a step. The resource must not return to the state of a step. */
  async #awaitRepeatedStep(change: InputChange, isPersistent: boolean, before: number): Promise<void> {
    // A stalled Pod or deletion is planned at first and becomes a fault at its deadline, so both states are valid.
    const isFault = ['failed', 'blocked', 'lost'].includes(change.value);
    const states = isFault ? ['Degraded'] : ['Degraded', 'Progressing'];
    if (isPersistent)
      await this.#waitFor(`settled in ${states.join(' or ')}`, () =>
        states.some((state) => this.#isSettledIn(state, (observedState) => hasTakenEffect(observedState, change))),
      );
    // A stale image in the checkpoint also starts the Upgrade workflow, which is not a return to a step.
    const { workflows = [] } = this.#subject.kind.plan;
    const regression = this.transitionsSince(before)
      .filter((name) => !workflows.some((workflow) => name.startsWith(`${workflow.name}.`)))
      .find((name) => !name.split(' → ').every(isOperatingState));
    if (regression !== undefined) throw new Error(`the resource took the transition ${regression}`);
  }

  /**
   * Removes all faults. Then waits until the resource is Ready, or until it is deleted according to its deletion
   * policy.
   */
  async removeFaultsAndConverge(): Promise<void> {
    this.log.push('all faults are removed');
    const cr = this.#cr();
    for (const undo of [...this.#undoByStep.values()].flat().toReversed()) await undo();
    this.#undoByStep.clear();
    if (cr === undefined || cr.metadata.deletionTimestamp !== undefined) {
      await this.#waitFor('finished its deletion', () => this.#cr() === undefined);
      if (cr !== undefined) this.#checkData(cr);
      return;
    }
    await setPaused(this.#target, false);
    const isHealthy = (observedState: ObservedState) =>
      Object.values(observedState.machineInput.steps).every(({ progress, healthy }) => progress === 'done' && healthy);
    await this.#waitFor('became Ready', () => isReady(this.#cr()) && this.#isSettledIn('Ready', isHealthy));
  }

  /**
   * Checks the effect of the deletion policy. `Retain` must have kept every object that holds data, and `Delete` must
   * have removed them all.
   */
  #checkData(cr: StoredResource): void {
    const { cluster } = this.#target;
    const shouldDelete = cr.spec?.deletionPolicy === 'Delete';
    for (const [id, backup] of this.#target.backups) {
      const resource = this.#subject.kind.managedResources.find((candidate) => candidate.id === id);
      if (resource?.retain !== true || resource.verb === 'require') continue;
      const exists = cluster.get(resource.type, backup.metadata.name) !== undefined;
      if (exists === shouldDelete)
        throw new Error(`${backup.kind}/${backup.metadata.name} is ${exists ? 'still present' : 'gone'}`);
    }
  }

  /** Applies the change to the cluster. Returns false if the operator should revert the change immediately. */
  async #applyChange(change: InputChange, timing: FaultTiming): Promise<boolean> {
    const { cluster, kind, name } = this.#target;
    const ref = { namespace: cluster.namespace, name };
    switch (change.field) {
      case 'lifecycle':
        if (change.value === 'deleting') {
          this.#takeBackups();
          for (const step of deletionSteps) await this.#blockStep(step);
          await cluster.client.delete(kind.type, ref);
        } else await setPaused(this.#target, change.value === 'paused');
        return true;
      case 'health':
        if (change.value === 'healthy') await this.#releaseStep('health');
        else if (change.value === 'changing') this.#registerUndo('health', await holdRollout(this.#target));
        else this.#registerUndo('health', await this.#failMainWorkload());
        return true;
      case 'stored':
        await resourceFaults['state-restored'].inject(this.#target, change.value);
        return true;
      case 'step':
      case 'deletion': {
        if (change.value === 'done') {
          await this.#releaseStep(change.step);
          return true;
        }
        const candidates = this.#subject.faultSelection.faults.filter(
          (candidate) => candidate.timing === timing && isSameStepChange(candidate.change, change),
        );
        const fault = candidates.find((candidate) => candidate === this.#preferredFault) ?? candidates[0];
        if (fault === undefined) throw new Error('no fault causes this change');
        this.log.push(`${this.log.pop()}, because ${fault.description}`);
        this.injectedFaults.push(fault);
        const { undo, isPersistent, releasesBlocker = false } = await fault.inject(this.#target);
        if (releasesBlocker) await this.#releaseStep(change.step);
        this.#registerUndo(change.step, undo);
        return isPersistent;
      }
    }
  }

  async #failMainWorkload(): Promise<AsyncRepair> {
    const { cluster, kind } = this.#target;
    const workload = mainResourceWithPods(kind);
    const { replicas = 1 } = ofType(Builtin.StatefulSet, getLiveObject(this.#target, workload))?.spec ?? {};
    // A cluster member that fails right after its creation cannot be distinguished from one that is still joining.
    const end = cluster.now() + firstPodStatusDelayMs;
    if (replicas > 1) await this.#runUntil(() => cluster.now() >= end);
    return injectResourcePodFault(this.#target, workload, 'neverReady');
  }

  #takeBackups(): void {
    for (const resource of this.#subject.kind.managedResources) {
      const live = resource.verb === 'require' ? undefined : getLiveObject(this.#target, resource);
      if (live?.metadata.annotations?.[this.#subject.kind.operator.annotations.owner] !== undefined)
        this.#target.backups.set(resource.id, live);
    }
  }

  async #blockStep(step: string): Promise<void> {
    const blocker = this.#subject.faultSelection.blockerFor(step);
    if (blocker !== undefined) this.#registerUndo(step, await blocker.inject(this.#target));
  }

  async #releaseStep(step: string): Promise<void> {
    for (const undo of (this.#undoByStep.get(step) ?? []).toReversed()) await undo();
    this.#undoByStep.delete(step);
  }

  #registerUndo(step: string, undo: AsyncRepair): void {
    this.#undoByStep.getOrInsert(step, []).push(undo);
  }

  async #createDependencies(kind: ModelKind): Promise<void> {
    const { cluster } = this.#target;
    for (const secret of kind.fixture?.secrets ?? [])
      await cluster.client.create(Builtin.Secret, {
        ...secret,
        metadata: { ...secret.metadata, namespace: cluster.namespace },
      });
    for (const dependency of defaultDependenciesOf(kind, cluster.kinds)) {
      if (cluster.get(dependency.kind.type, dependency.name) !== undefined) continue;
      await this.#createDependencies(dependency.kind);
      await ignoreNotFound(
        cluster.client.apply(
          dependency.kind.type,
          buildCustomResource(dependency.kind, cluster.namespace, dependency.name),
        ),
      );
      const label = `${dependency.kind.declaration.kind}/${dependency.name}`;
      await this.#waitFor(`found ${label} Ready`, () => isReady(cluster.get(dependency.kind.type, dependency.name)));
    }
  }

  #cr(): KubeObject | undefined {
    return this.#target.cluster.get(this.#subject.kind.type, this.#target.name);
  }

  /**
   * Returns true if the resource has settled in `state` and `predicate` is true. Settled means that the stored state
   * and the state recomputed from the cluster both equal `state`.
   */
  #isSettledIn(state: string, predicate: (observedState: ObservedState) => boolean): boolean {
    const { cluster, kind } = this.#target;
    const cr = this.#cr();
    const persisted = cr === undefined ? undefined : readStoredStatus(cr)?.machine;
    if (cr === undefined || readStoredStatus(cr)?.state !== state) return false;
    const observedState = observeLiveCluster(cluster, kind, cr);
    return predicate(observedState) && nextState(kind, persisted, observedState.machineInput).state === state;
  }

  /** Runs the cluster until `predicate` is true. Resolves to false on timeout. Throws if an invariant fails. */
  async #runUntil(predicate: () => boolean): Promise<boolean> {
    const { cluster } = this.#target;
    let violated: string | undefined;
    const isDone = await cluster.waitFor(() => {
      violated ??= Object.entries(this.#subject.invariants).find(([, holds]) => !holds(cluster))?.[0];
      return violated !== undefined || predicate();
    });
    if (violated !== undefined) throw new Error(`the invariant '${violated}' is violated`);
    return isDone;
  }

  async #waitFor(expectation: string, predicate: () => boolean): Promise<void> {
    if (await this.#runUntil(predicate)) return;
    const cr = this.#cr();
    if (cr === undefined) throw new Error(`the resource never ${expectation}: it does not exist`);
    const { machineInput } = observeLiveCluster(this.#target.cluster, this.#subject.kind, cr);
    const { state, waitingFor } = readStoredStatus(cr) ?? { state: 'no state' };
    const steps = Object.entries({
      ...machineInput.steps,
      ...(machineInput.lifecycle === 'deleting' && machineInput.deletion),
    });
    throw new Error(
      `the resource never ${expectation}: it is ${machineInput.lifecycle} in ${state}, waiting for: ${waitingFor ?? 'nothing'}; ` +
        steps.map(([step, { progress }]) => `${step} ${progress}`).join(', '),
    );
  }
}

/** Returns a managed resource whose Pods can be made unready. Prefers the main workload, because others are optional. */
function mainResourceWithPods(kind: KindDefinition) {
  const candidates = kind.managedResources.filter(
    (candidate) => isWorkload(candidate) || isCustomResource(kind, candidate),
  );
  const resource = candidates.find(({ id }) => id === kind.plan.scaleTarget) ?? candidates[0];
  if (resource === undefined) throw new Error(`${kind.declaration.kind} has no Pods`);
  return resource;
}

/**
 * Starts a rollout that does not finish until the returned function is called. The rollout belongs to the main
 * workload of the resource, or of its first component.
 */
async function holdRollout(target: FaultTarget): Promise<AsyncRepair> {
  const resource = mainResourceWithPods(target.kind);
  const kind = kindOfManagedResource(resource, target.cluster.kinds);
  if (kind !== undefined) return await holdRollout({ ...target, kind, name: `${target.name}-${resource.id}` });
  await target.cluster.stopOperator();
  const undo = await injectResourcePodFault(target, resource, 'neverReady');
  await resourceFaults['checkpoint-entry-lost'].inject(target, resource);
  return undo;
}

function hasTakenEffect({ machineInput }: ObservedState, change: InputChange): boolean {
  const hasProgress = (found: { readonly progress: StepProgress } | undefined): boolean =>
    'step' in change && found?.progress === change.value;
  switch (change.field) {
    case 'lifecycle':
      return machineInput.lifecycle === change.value;
    case 'health':
      if (findFault(machineInput) !== undefined) return change.value === 'unhealthy';
      return change.value === (findPlannedChange(machineInput) === undefined ? 'healthy' : 'changing');
    case 'step':
      return hasProgress(machineInput.steps[change.step]);
    case 'deletion':
      return hasProgress(machineInput.deletion[change.step]);
    case 'stored':
      return true;
  }
}

export function describeChange(change: InputChange): string {
  switch (change.field) {
    case 'lifecycle':
    case 'health':
      return `it becomes ${change.value}`;
    case 'stored':
      return `the stored state is restored to ${change.value}`;
    case 'step':
    case 'deletion':
      return `${change.step} becomes ${change.value}`;
  }
}
