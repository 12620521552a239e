/** Runs an operation on a cloud that already has a lasting fault. See docs/contributing/workflows.md. */

import type { StoredResource } from '../../../src/machines/engine/status/stored-status.ts';
import { conditionOf } from '../../support/test-cluster.ts';
import { runReplay, startReplay, type Replay, type WorkflowUnderTest } from './replay.ts';
import type { WorkflowScenario } from './scenario.ts';
import type { WorkflowRun } from './workflow-run.ts';

type RunAction = (run: WorkflowRun) => unknown;

/** A fault that lasts until a user ends it. */
export interface LastingCondition {
  /** Slow steps whose whole result is stored in the cluster. They run once, and the cases share a snapshot. */
  readonly prepare?: (run: WorkflowRun) => Promise<void>;
  /** Causes the fault, and returns the action that ends it. */
  readonly start: (run: WorkflowRun) => Promise<RunAction> | RunAction;
  /** Matches a status message that names the fault. */
  readonly blocker: RegExp;
}

/** Work that a user requests. */
export interface RequestedOperation {
  /** The kind of the custom resource that reports the progress. */
  readonly kind: string;
  /** The condition that reports a stall. Defaults to `Stalled=True`. */
  readonly stall?: { readonly type: string; readonly status: string };
  /** Requests the work, and returns a test of its effect on the cluster. */
  readonly start: (run: WorkflowRun) => Promise<() => boolean>;
}

/** An operation `completes` during the fault, or `stalls` with the name of the fault and completes after it. */
export type Outcome = 'completes' | 'stalls';

const minuteMs = 60_000;
/** The time after which an operation must have its outcome. It is shorter than the start deadline of a backup. */
const deadlineMs = 45 * minuteMs;
/** Covers the eviction of the Pods on a lost node, and their replacement. */
export const settlingMs = 8 * minuteMs;

const preparedClouds = new Map<string, Map<LastingCondition, Replay>>();

export async function prepareCloud(
  cloud: WorkflowScenario,
  kinds: WorkflowUnderTest['kinds'],
  condition: LastingCondition,
) {
  const deployed = await startReplay(cloud, kinds);
  if (condition.prepare === undefined) return deployed;
  const replays = preparedClouds.get(cloud.title) ?? new Map<LastingCondition, Replay>();
  preparedClouds.set(cloud.title, replays);
  if (!replays.has(condition)) {
    const run = await runReplay(deployed, condition.prepare);
    const problems = run.report(cloud.title);
    if (problems.length > 0) throw new Error(`cannot prepare the condition: ${problems.join('\n')}`);
    replays.set(condition, { ...deployed, from: run.snapshot() });
  }
  return replays.get(condition)!;
}

/** Returns the outcome of the operation, and the violated invariants. */
export async function replayDuringCondition(
  cloud: WorkflowScenario,
  kinds: WorkflowUnderTest['kinds'],
  condition: LastingCondition,
  operation: RequestedOperation,
): Promise<{ outcome: string; problems: readonly string[] }> {
  const problems: string[] = [];
  let outcome = '';
  const finished = await runReplay(await prepareCloud(cloud, kinds, condition), async (run) => {
    const listResources = () => kinds.flatMap(({ type }): readonly StoredResource[] => run.list(type));
    const isAvailable = (cr: StoredResource) => conditionOf(cr, 'Available')?.status === 'True';
    const end = await condition.start(run);
    await run.waitFor(() => false, settlingMs);
    const available = new Set(listResources().flatMap((cr) => (isAvailable(cr) ? cr.kind : [])));
    const listLost = () => listResources().filter((cr) => available.has(cr.kind) && !isAvailable(cr));

    const isDone = await operation.start(run);
    if (await run.waitFor(isDone, deadlineMs)) outcome = 'completes';
    else {
      const cr = run.cr(operation.kind);
      const { stall = { type: 'Stalled', status: 'True' } } = operation;
      const { status, message = '' } = conditionOf(cr, stall.type) ?? {};
      if (status !== stall.status) outcome = `waits: ${cr.status?.waitingFor}`;
      else outcome = condition.blocker.test(message) ? 'stalls' : `stalls with another cause: ${message}`;
    }
    await run.waitFor(() => listLost().length === 0, settlingMs);
    for (const { kind, status } of listLost()) problems.push(`${kind} became unavailable: ${status?.waitingFor}`);

    await run.act(end);
    await run.finish();
    if (!isDone()) problems.push('the operation is incomplete after the fault');
  });
  return { outcome, problems: finished.report(cloud.title, [...finished.problems, ...problems]) };
}
