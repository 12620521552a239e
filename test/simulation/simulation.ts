import { Builtin, type KubeObject, type ResourceType } from '../../src/kube/object.ts';
import { VirtualClock } from '../../src/kube/virtual-clock.ts';
import { Label } from '../../src/machines/engine/annotations.ts';
import { kinds as allKinds } from '../../src/machines/index.ts';
import type { StoreEvent } from '../../src/tools/sandbox/store/store.ts';
import { seededRandom } from '../../src/tools/sandbox/test-fixtures.ts';
import { startSimulatedCluster, type SimulatedCluster } from '../../src/tools/sandbox/cluster.ts';
import { faultCatalog } from '../faults/catalog.ts';
import {
  OperatorReplicas,
  operatorNamespace,
  secondOperatorNamespace,
  type BugInjection,
} from './operator-replicas.ts';
import { createInvariantCheckers } from './invariants.ts';
import { SimulatedNetwork, type FaultProfile } from './network.ts';
import { captureNormalizedState, type RunOutcome } from './oracle.ts';
import { getPath, isConditionTrue, parseOwnerAnnotation, type InvariantContext } from './invariant-context.ts';
import type { ScenarioContext, SimulationWorkload } from './workload.ts';
import { cachedCrdFor } from '../support/test-cluster.ts';
import { API_GROUP, API_VERSION } from '../../src/machines/openstack/operator.ts';
import { backUpBeforeUpgrades } from '../support/upgrade-backup.ts';

export interface SimulationOptions {
  readonly seed: number;
  readonly faultProfile: FaultProfile | undefined;
  /** Number of operator processes. Defaults to 1. */
  readonly size?: number;
  readonly injection?: BugInjection;
  /** Called for each stored write, with the virtual time in milliseconds. */
  readonly onWrite?: ((event: StoreEvent, time: number) => void) | undefined;
  /** Schedules user actions that run concurrently with the workload. */
  readonly scheduleUserActions?: (ctx: ScenarioContext, after: (ms: number, run: () => Promise<void>) => void) => void;
}

/** The result of one run, including its invariant violations and injected faults. */
export interface SimulationReport extends RunOutcome {
  readonly violations: readonly string[];
  readonly requests: number;
  readonly events: number;
  readonly steps: number;
  readonly faults: SimulatedNetwork['faults'];
  readonly log: SimulatedNetwork['log'];
}

const minuteMs = 60_000;
const namespace = 'cloud';
/**
 * The maximum virtual time that a scenario waits for a condition. It is longer than all back-offs, leases, watchdogs
 * and Job retries combined.
 */
const waitTimeoutMs = 90 * minuteMs;

/**
 * Runs one test scenario with one fault profile. The run starts from an empty cluster and ends after the operator is
 * idle for 30 virtual minutes. The same options always produce the same run.
 */
export async function runSimulation(
  workload: SimulationWorkload,
  options: SimulationOptions,
): Promise<SimulationReport> {
  const clock = new VirtualClock();
  const random = seededRandom(options.seed);
  const world = startSimulatedCluster({ clock, random, ...workload.world });
  backUpBeforeUpgrades(world);
  const violations: string[] = [];
  const reportViolation = (invariant: string, message: string): void => {
    const violation = `${invariant}: ${message}`;
    if (violations.length < 10 && !violations.includes(violation)) violations.push(violation);
  };
  const kinds = allKinds.filter((kind) => workload.kinds.includes(kind.declaration.kind));
  const size = options.size ?? 1;
  const log: string[] = [];
  let isUserWriting = false;
  let hasScriptedFaults = false;
  const injectedUids = new Set<string>();
  const seenUids = new Set<string>();
  const invariantContext: InvariantContext = {
    api: world.api,
    clock,
    kinds,
    processCount: size,
    isUserWrite: () => isUserWriting,
    hasEverExisted: (uid) => seenUids.has(uid),
    isInjected: ({ metadata: { uid = '' } }) => injectedUids.has(uid),
    ignoreGenerations: workload.ignoreGenerations === true,
    hasDrift: workload.hasDrift === true,
    hasScriptedFaults: () => hasScriptedFaults,
    faultCount: () => network.faults.length,
    reportViolation,
  };
  let checkers = createInvariantCheckers(invariantContext, log);
  const network = new SimulatedNetwork(clock, world.api.store, {
    onRequestSent: (request) => checkers.all.forEach((checker) => checker.onRequestSent?.(request)),
    onRequestSettled: (request) => checkers.all.forEach((checker) => checker.onRequestSettled?.(request)),
    onRequestProcessed: (request, changed, error) =>
      checkers.all.forEach((checker) => checker.onRequestProcessed?.(request, changed, error)),
  });
  network.faultProfile = options.faultProfile;
  let isRestoring = false;
  const restoreEvents: StoreEvent[] = [];
  const counts = new Map<string, number>();
  const secretValues = new Map<string, string>();
  world.api.store.subscribe(undefined, (event) => {
    network.steps += 1;
    options.onWrite?.(event, clock.now());
    seenUids.add(event.object.metadata.uid ?? '');
    if (!isRestoring) countEvent(counts, event.type, event.object, isUserWriting);
    if (event.object.kind === 'Secret') recordSecretValues(secretValues, event.object);
    if (isRestoring) restoreEvents.push(event);
    else for (const checker of checkers.all) checker.onObjectChanged?.(event, network.currentRequest);
  });
  const userClient = world.client({ manager: 'kubectl' });
  const runAsUser = <T>(run: () => Promise<T>): Promise<T> => {
    isUserWriting = true;
    // Resets `isUserWriting` without awaiting the response. This is safe because the simulated API server applies the
    // write synchronously inside `run`.
    const response = run();
    isUserWriting = false;
    return response;
  };
  const createNamespace = (name: string) =>
    userClient.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
  await createNamespace(operatorNamespace);
  await createNamespace(namespace);
  for (const kind of kinds) await userClient.create(Builtin.CustomResourceDefinition, cachedCrdFor(kind));
  const snapshotEtcd = (): (() => void) => {
    const snapshot = world.api.snapshot();
    return () => {
      hasScriptedFaults = true;
      network.epoch += 1;
      isRestoring = true;
      world.api.restore(snapshot);
      isRestoring = false;
      // Creates new invariant checkers and replays the restored objects to them. The etcd restore has invalidated the
      // history in the old checkers.
      checkers = createInvariantCheckers(invariantContext, log);
      restoreEvents.sort((left, right) => replayOrderOf(left) - replayOrderOf(right));
      for (const event of restoreEvents)
        for (const checker of checkers.all) checker.onObjectChanged?.(event, undefined);
      restoreEvents.length = 0;
    };
  };
  const sharedOptions = {
    world,
    clock,
    network,
    kinds,
    log,
    onProcessError: (message: string) => reportViolation('alive', message),
  };
  const { seed, injection = {} } = options;
  const replicas = new OperatorReplicas({ ...sharedOptions, seed, size, injection });
  const secondOperator = new OperatorReplicas({
    ...sharedOptions,
    seed: seed + 1,
    size: 1,
    injection,
    namespace: secondOperatorNamespace,
  });
  const ctx = createScenarioContext(world, clock, kinds, runAsUser, {
    snapshotEtcd,
    onPodOverride: () => void (hasScriptedFaults = true),
    onInjected: (uid) => void injectedUids.add(uid),
    check: (description, isTrue) => {
      if (!isTrue) reportViolation('assertion', description);
    },
    operator: {
      stop: () => replicas.stop(),
      start: () => replicas.start(),
      delayRequests: (matches) => network.delay(matches),
      startSecondOperator: () => {
        void runAsUser(() => createNamespace(secondOperatorNamespace));
        secondOperator.start();
        return { stop: () => secondOperator.stop() };
      },
    },
  });
  try {
    if (workload.setup !== undefined) {
      replicas.start();
      await workload.setup(ctx);
      await clock.advance(minuteMs);
      network.areFaultsEnabled = true;
    } else {
      network.areFaultsEnabled = true;
      replicas.start();
    }
    options.scheduleUserActions?.(ctx, (ms, run) => clock.after(ms, () => void (network.areFaultsEnabled && run())));
    await workload.run(ctx);
    network.areFaultsEnabled = false;
    await verifyIdle();
  } catch (error) {
    if (!(error instanceof WaitTimeoutError)) throw error;
    reportViolation('L1', error.message);
  }
  const state = captureNormalizedState(
    world.api,
    kinds.map((kind) => kind.type),
    secretValues,
    workload.ignoreGenerations === true,
  );
  replicas.stop();
  secondOperator.stop();
  world.stop();
  return {
    violations,
    state,
    counts,
    requests: network.requests,
    events: network.events,
    steps: network.steps,
    faults: [...network.faults],
    log: network.log,
  };

  /** Waits for requests in flight, and then checks that the operator does not write for 30 minutes. */
  async function verifyIdle(): Promise<void> {
    await ctx.waitFor(
      'all processes are running and all requests have finished',
      () => replicas.areAllRunning && network.pending === 0,
    );
    await clock.advance(3 * minuteMs);
    // The election would send about 1,800 requests in the idle period. Only the runs without faults pay for them.
    if (options.faultProfile !== undefined) replicas.freezeElection();
    const { traffic } = checkers;
    const before = traffic.count();
    await clock.advance(30 * minuteMs);
    if (traffic.count() > before)
      reportViolation('I12', `${traffic.count() - before} writes after the end, the last one ${traffic.last()}`);
    for (const checker of checkers.all) checker.onRunEnd?.();
  }
}

/** Thrown if a condition that the test scenario waits for does not become true in time. */
class WaitTimeoutError extends Error {}

function createScenarioContext(
  world: SimulatedCluster,
  clock: VirtualClock,
  kinds: typeof allKinds,
  runAsUser: <T>(run: () => Promise<T>) => Promise<T>,
  {
    snapshotEtcd,
    onInjected,
    onPodOverride,
    check,
    operator,
  }: Pick<ScenarioContext, 'snapshotEtcd' | 'check' | 'operator'> & {
    readonly onInjected: (uid: string) => void;
    readonly onPodOverride: () => void;
  },
): ScenarioContext {
  const userClient = world.client({ manager: 'kubectl' });
  const find = (type: ResourceType, name: string) =>
    world.api.find(type, type.namespaced ? { namespace, name } : { name });
  const typeOf = (name: string): ResourceType => {
    const kind = kinds.find((candidate) => candidate.declaration.kind === name);
    if (kind === undefined) throw new Error(`no kind ${name}`);
    return kind.type;
  };
  const resource = (id: string): KubeObject | undefined => {
    const [kind = '', name = ''] = id.split('/');
    return find(typeOf(kind), name);
  };
  const waitFor = async (description: string, condition: () => boolean): Promise<void> => {
    if (await clock.advanceUntil(condition, waitTimeoutMs)) return;
    const waiting = kinds
      .flatMap((kind) => world.api.list(kind.type).items)
      .map((cr) => {
        const { state, waitingFor } = (cr['status'] ?? {}) as { state?: string; waitingFor?: string };
        return `${cr.kind} is ${state ?? 'new'}${waitingFor === undefined ? '' : `, waiting for: ${waitingFor}`}`;
      });
    throw new WaitTimeoutError(`timed out waiting until ${description}: ${waiting.join('; ')}`);
  };
  return {
    userClient: Object.fromEntries(
      Object.entries(userClient).map(([verb, run]) => [
        verb,
        (...args: never[]) => runAsUser(() => (run as (...all: never[]) => Promise<unknown>)(...args)),
      ]),
    ) as never,
    typeOf,
    find,
    list: (type) => world.api.list(type, type.namespaced ? { namespace } : {}).items,
    waitFor,
    advanceTime: (ms) => clock.advance(ms),
    snapshotEtcd,
    apply: async (kind, name, spec = {}) => {
      const object = { apiVersion: `${API_GROUP}/${API_VERSION}`, kind, metadata: { namespace, name }, spec };
      await runAsUser(() => userClient.apply(typeOf(kind), object));
    },
    patch: async (kind, name, patch) => {
      await runAsUser(() => userClient.mergePatch(typeOf(kind), { namespace, name }, patch));
    },
    remove: async (type, name, propagationPolicy = 'Background') =>
      runAsUser(() => userClient.delete(type, type.namespaced ? { namespace, name } : { name }, { propagationPolicy })),
    createUnowned: async (type, object) => {
      const created = await runAsUser(() => userClient.create(type, object));
      onInjected(created.metadata.uid ?? '');
      return created;
    },
    check,
    operator,
    injectPodFault: (target, fault, details) => {
      if (fault !== 'pod-slow') onPodOverride();
      const matches = ({ metadata }: KubeObject) =>
        [metadata.name, metadata.labels?.[Label.component]].includes(target);
      return faultCatalog[fault].inject(world, { matches, details });
    },
    waitForReady: async (...ids) =>
      waitFor(`${ids.join(', ')} is Ready`, () => ids.every((id) => isReady(resource(id)))),
    waitForDeletion: async (...ids) =>
      waitFor(`${ids.join(', ')} is deleted`, () => ids.every((id) => resource(id) === undefined)),
  };
}

/** Returns the sort key for replaying restored objects in causal order: Jobs, their Pods, and then workloads. */
function replayOrderOf({ object }: StoreEvent): number {
  return ['Job', 'Pod', 'StatefulSet', 'Deployment', 'DaemonSet'].indexOf(object.kind);
}

function isReady(cr: KubeObject | undefined): boolean {
  return (
    cr !== undefined &&
    isConditionTrue(cr, 'Ready') &&
    getPath(cr, 'status', 'observedGeneration') === cr.metadata.generation
  );
}

const countedKinds: readonly string[] = [
  'Secret',
  'ConfigMap',
  'Service',
  'Deployment',
  'StatefulSet',
  'DaemonSet',
  'Job',
  'PersistentVolumeClaim',
  ...allKinds.map(({ declaration }) => declaration.kind),
];

/** Counts creations and deletions by object name. Pod names are random, so Pods are counted by their Job. */
function countEvent(counts: Map<string, number>, type: string, object: KubeObject, isUserWrite: boolean): void {
  if (type === 'MODIFIED' || isUserWrite) return;
  // A cleanup Job that has not been started has no effect. After its start, its Pods and its deletion are counted.
  if (object.kind === 'Job' && getPath(object, 'spec', 'parallelism') === 0) return;
  const verb = type === 'ADDED' ? 'created' : 'deleted';
  const owner = object.metadata.ownerReferences?.find((reference) => reference.controller === true);
  const subject =
    object.kind === 'Pod' && owner?.kind === 'Job'
      ? `a Pod of Job/${owner.name}`
      : countedKinds.includes(object.kind)
        ? `${object.kind}/${object.metadata.namespace}/${object.metadata.name}`
        : undefined;
  if (subject !== undefined) counts.set(`${verb} ${subject}`, (counts.get(`${verb} ${subject}`) ?? 0) + 1);
}

/**
 * Maps every value of a generated Secret to `secret/key`. These names replace the random values when two runs are
 * compared.
 */
function recordSecretValues(secretValues: Map<string, string>, secret: KubeObject): void {
  const { name, ownerReferences = [] } = secret.metadata;
  const isDigestKey = [operatorNamespace, secondOperatorNamespace].includes(secret.metadata.namespace ?? '');
  // Identifies Secrets with rendered configuration files, which are skipped. The `-config` suffix is checked because
  // such a Secret can lose its owner reference.
  const isRendered = ownerReferences.length > 0 || name.endsWith('-config');
  if (isRendered || (parseOwnerAnnotation(secret) === undefined && !isDigestKey)) return;
  for (const [key, value] of Object.entries((secret['data'] ?? {}) as Record<string, string>)) {
    const text = Buffer.from(value, 'base64').toString('latin1');
    // Several Secrets can hold the same value, such as a CA certificate. Name it after the first Secret in alphabetical
    // order, so that the name does not depend on the order of the writes.
    const [otherSecret = name] = secretValues.get(text)?.split('/') ?? [];
    if (name <= otherSecret) secretValues.set(text, `${name}/${key}`);
  }
}
