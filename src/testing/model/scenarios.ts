/** The generated tests that follow no path of input changes: those of run-once operations, and of lasting conditions. */
import { Builtin, refOf } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import type { ManagedResource } from '../../machines/engine/managed-resource.ts';
import { selectorLabels } from '../../machines/engine/ownership.ts';
import type { StoredResource } from '../../machines/engine/status/stored-status.ts';
import { objectFaults } from '../../tools/sandbox/faults/object-faults.ts';
import { conditionOf, isReady } from '../test-cluster.ts';
import type { ModelCluster } from './cluster.ts';
import { getCustomResource, injectObjectFault, patchTargetSpec, type FaultTarget, setPaused } from './fault-target.ts';
import { describeManagedResource, injectResourcePodFault } from './faults.ts';
import { observeLiveCluster } from './observed.ts';

/** A fault that lasts until a user ends it. */
export interface LastingCondition {
  /** Causes the fault. Resolves to a function that ends it. */
  readonly start: (
    cluster: Pick<ModelCluster, 'client' | 'namespace' | 'get' | 'list' | 'injectPodFault'>,
  ) => Promise<() => Promise<unknown>>;
  /**
   * The result of a spec change or an operation during the fault. It either `completes`, or `stalls` with the
   * condition `Stalled`. A stalled change must complete after the fault. A stalled operation may also fail.
   */
  readonly outcome: 'completes' | 'stalls';
}

export interface Scenario {
  /** Unique within the test of a kind. */
  readonly title: string;
  /** Rejects if the operator misbehaves. */
  readonly run: (driver: ScenarioDriver) => Promise<void>;
}

interface ScenarioDriver {
  readonly target: FaultTarget;
  /** Adds an action to the description of the path. */
  readonly log: (action: string) => void;
  /** Creates the custom resource under test. */
  readonly create: () => Promise<unknown>;
  /** Both functions check the invariants. On timeout, `runUntil` resolves to false and `waitFor` rejects. */
  readonly runUntil: (predicate: () => boolean) => Promise<boolean>;
  readonly waitFor: (expectation: string, predicate: () => boolean) => Promise<void>;
}

const minuteMs = 60_000;
/** The time that a lasting condition has to show its effect before the change starts. */
const settlingMs = 8 * minuteMs;
/** The time after which a change must have its outcome. Every wait stalls after 30 minutes (ADR 6). */
const deadlineMs = 45 * minuteMs;

/** @throws Error if there are conditions, but nothing that could run during them. */
export function listScenarios(
  kind: KindDefinition,
  options: {
    readonly conditions?: Readonly<Record<string, LastingCondition>>;
    readonly specChanges?: readonly object[];
  },
): Scenario[] {
  const { specChanges = [] } = options;
  const conditions = Object.entries(options.conditions ?? {});
  if (kind.plan.operation === undefined) {
    if (conditions.length > 0 && specChanges.length === 0) throw new Error('The option conditions needs specChanges');
    return conditions.flatMap(([name, condition]) => specChanges.map((patch) => changeDuring(name, condition, patch)));
  }
  if (specChanges.length > 0) throw new Error('The spec of an operation is immutable, so omit the option specChanges');
  const jobs = kind.managedResources.filter(({ verb }) => verb === 'run');
  return [
    operationScenario('nothing interferes', async (run) => {
      await run.create();
      return ['Succeeded'];
    }),
    ...jobs.flatMap((job) => [failJob(job), ...Object.keys(disruptions).map((name) => disruptJob(job, name))]),
    ...conditions.map(([name, condition]) => operateDuring(name, condition)),
  ];
}

const findResource = ({ cluster, kind, name }: FaultTarget): StoredResource | undefined => cluster.get(kind.type, name);
const stateOf = (target: FaultTarget): string => findResource(target)?.status?.state ?? '';
const hasEnded = (target: FaultTarget): boolean => ['Succeeded', 'Failed'].includes(stateOf(target));
const isStalled = (target: FaultTarget): boolean => conditionOf(findResource(target), 'Stalled')?.status === 'True';

/** Runs the cluster for `ms` milliseconds, or until `predicate` is true. Resolves to the last result of `predicate`. */
async function runFor({ target, runUntil }: ScenarioDriver, ms: number, predicate = () => false): Promise<boolean> {
  const end = target.cluster.now() + ms;
  const isOver = () => predicate() || target.cluster.now() >= end;
  while (!isOver()) await runUntil(isOver);
  return predicate();
}

function checkOutcome({ target }: ScenarioDriver, { outcome }: LastingCondition, isComplete: boolean): void {
  const actual = isComplete ? 'completes' : isStalled(target) ? 'stalls' : 'waits without reporting Stalled';
  if (actual === outcome) return;
  const { waitingFor = 'nothing' } = findResource(target)?.status ?? {};
  throw new Error(`the work ${actual}, but the test expects that it ${outcome}. It is waiting for: ${waitingFor}`);
}

function changeDuring(name: string, condition: LastingCondition, patch: object): Scenario {
  const run = async (driver: ScenarioDriver): Promise<void> => {
    const { target, log, waitFor } = driver;
    const isApplied = (): boolean => {
      const cr = getCustomResource(target);
      const { observedGeneration, workflows = [], machine } = cr.status ?? {};
      if (observedGeneration !== cr.metadata.generation || workflows.length > 0 || machine?.revision?.isOutdated)
        return false;
      const { machineInput, actions } = observeLiveCluster(target.cluster, target.kind, cr);
      return actions.size === 0 && Object.values(machineInput.steps).every(({ progress }) => progress === 'done');
    };
    const isAvailable = () => conditionOf(findResource(target), 'Available')?.status === 'True';
    log('the custom resource is created');
    await driver.create();
    await waitFor('became Ready', () => isReady(findResource(target)));
    log(`the condition '${name}' starts`);
    const end = await condition.start(target.cluster);
    await runFor(driver, settlingMs);
    const wasAvailable = isAvailable();
    log(`the spec is patched with ${JSON.stringify(patch)}`);
    await patchTargetSpec(target, patch);
    checkOutcome(driver, condition, await runFor(driver, deadlineMs, isApplied));
    if (wasAvailable) await waitFor('became available again during the condition', isAvailable);
    log('the condition ends');
    await end();
    await waitFor('became Ready', () => isReady(findResource(target)) && isApplied());
  };
  return { title: JSON.stringify([name, patch]), run };
}

/**
 * Returns a scenario of an operation. `act` resolves to the allowed final states, or to none if it has deleted the
 * custom resource. No Job may succeed twice, and the outcome must survive the loss of the status.
 */
function operationScenario(title: string, act: (driver: ScenarioDriver) => Promise<readonly string[]>): Scenario {
  const run = async (base: ScenarioDriver): Promise<void> => {
    const { target, log } = base;
    const { cluster, kind, name } = target;
    const pods = new Map<string | undefined, { job: string; phase: string | undefined }>();
    const jobs = kind.managedResources.filter(({ verb }) => verb === 'run').map(({ id }) => id);
    const recording = (predicate: () => boolean) => (): boolean => {
      for (const job of jobs)
        for (const { metadata, status } of cluster.list(
          Builtin.Pod,
          selectorLabels({ kind: kind.type.kind, name }, job),
        ))
          pods.set(metadata.uid, { job, phase: status?.phase });
      return predicate();
    };
    const driver: ScenarioDriver = {
      target,
      log,
      create: () => (log('the custom resource is created'), base.create()),
      runUntil: (predicate) => base.runUntil(recording(predicate)),
      waitFor: (expectation, predicate) => base.waitFor(expectation, recording(predicate)),
    };
    const allowed = await act(driver);
    if (allowed.length === 0) return await driver.waitFor('finished its deletion', () => !findResource(target));
    await driver.waitFor(`ended in ${allowed.join(' or ')}`, () => allowed.includes(stateOf(target)));
    const successes = [...pods.values()].flatMap(({ job, phase }) => (phase === 'Succeeded' ? job : []));
    const repeated = successes.find((job, index) => successes.indexOf(job) !== index);
    if (repeated !== undefined) throw new Error(`the Job '${repeated}' has succeeded twice`);
    const [outcome, podCount] = [stateOf(target), pods.size];
    log('the status is lost');
    await loseStatus(target);
    await runFor(driver, minuteMs);
    await driver.waitFor(`returned to ${outcome}`, () => stateOf(target) === outcome);
    if (pods.size > podCount) throw new Error('the finished operation has run a Job again');
  };
  return { title, run };
}

async function loseStatus(target: FaultTarget): Promise<void> {
  const { cluster, kind } = target;
  await cluster.stopOperator();
  await objectFaults['status-lost'].inject(cluster.client, { type: kind.type, object: getCustomResource(target) });
  await cluster.startOperator();
}

/** The events that can occur while a Job of an operation is running. */
const disruptions: Readonly<
  Record<string, (driver: ScenarioDriver, job: ManagedResource<unknown>) => Promise<unknown>>
> = {
  'the operator restarts': ({ target: { cluster } }) => cluster.stopOperator().then(() => cluster.startOperator()),
  'the status is lost': ({ target }) => loseStatus(target),
  'the Job is deleted': ({ target }, job) => injectObjectFault(target, job, 'object-deleted'),
  'the custom resource is paused and resumed': async ({ target, waitFor }) => {
    await setPaused(target, true);
    await waitFor('became Paused', () => stateOf(target) === 'Paused');
    await setPaused(target, false);
  },
  'the custom resource is deleted': ({ target }) =>
    target.cluster.client.delete(target.kind.type, refOf(getCustomResource(target))),
};

function disruptJob(job: ManagedResource<unknown>, name: string): Scenario {
  const title = `${name} while ${describeManagedResource(job)} is running`;
  return operationScenario(title, async (driver) => {
    const { target, log } = driver;
    const labels = selectorLabels({ kind: target.kind.type.kind, name: target.name }, job.id);
    const isRunning = () => target.cluster.list(Builtin.Pod, labels).some(({ status }) => status?.phase === 'Running');
    const release = await injectResourcePodFault(target, job, 'hang');
    await driver.create();
    await driver.waitFor(`started ${describeManagedResource(job)}`, () => isRunning() || hasEnded(target));
    // The spec can disable a Job.
    if (!isRunning()) return ['Succeeded'];
    log(title);
    await disruptions[name]?.(driver, job);
    const cr = findResource(target);
    const isDeleted = cr === undefined || cr.metadata.deletionTimestamp !== undefined;
    await runFor(driver, minuteMs);
    log('the Job can finish');
    await release();
    return isDeleted ? [] : ['Succeeded'];
  });
}

function failJob(job: ManagedResource<unknown>): Scenario {
  const title = `${describeManagedResource(job)} keeps failing`;
  return operationScenario(title, async ({ target, log, create, waitFor }) => {
    const repair = await injectResourcePodFault(target, job, 'fail');
    await create();
    log(title);
    await waitFor('ended or reported Stalled', () => hasEnded(target) || isStalled(target));
    log('the fault is removed');
    await repair();
    return ['Succeeded', 'Failed'];
  });
}

function operateDuring(name: string, condition: LastingCondition): Scenario {
  return operationScenario(`during ${name}`, async (driver) => {
    const { target, log } = driver;
    log(`the condition '${name}' starts`);
    const end = await condition.start(target.cluster);
    await runFor(driver, settlingMs);
    await driver.create();
    await runFor(driver, deadlineMs, () => hasEnded(target));
    checkOutcome(driver, condition, stateOf(target) === 'Succeeded');
    log('the condition ends');
    await end();
    return [stateOf(target) === 'Failed' ? 'Failed' : 'Succeeded'];
  });
}
