/** Generates the tests of the operations of a control plane. See docs/contributing/workflows.md. */

import { kinds } from '../../../src/machines/index.ts';
import { Annotation } from '../../../src/machines/openstack/operator.ts';
import type { StoredResource } from '../../../src/machines/engine/status/stored-status.ts';
import { conditionOf } from '../../support/test-cluster.ts';
import { getKindByName } from '../suite.ts';
import { withSetupOf } from './overlaps.ts';
import { FailedRuns, runReplay, startReplay, stopInNewStates, type Replay } from './replay.ts';
import type { ScenarioAction } from './scenario.ts';
import { backup, cloudWorkflows, operations, restore, type CloudChange } from './scenarios/operations.ts';
import { whilePaused } from './scenarios/rotation.ts';
import { interruptions, type RunSnapshot, type WorkflowRun } from './workflow-run.ts';

/** The number of runs of a generated test, and the problems that they found. */
export interface OperationReport {
  readonly runs: number;
  readonly problems: readonly string[];
}

/** Selects the runs to execute, by their titles. */
export type Sample = <Run extends { readonly title: string }>(runs: readonly Run[]) => readonly Run[];

/** Every ordered pair that contains an operation. `listPairs` has the pairs of two workflows. */
export const operationPairs = [...operations, ...cloudWorkflows].flatMap((first) =>
  (operations.includes(first) ? [...operations, ...cloudWorkflows] : operations)
    .filter((second) => second !== first)
    .map((second) => ({ title: `${second.title} during ${first.title}`, first, second })),
);

const stopsByReplay = new Map<string, Promise<{ stops: Map<string, RunSnapshot>; problems: readonly string[] }>>();

/** Runs a change once, and returns a snapshot of each state. */
function findStops(replay: Replay) {
  const key = JSON.stringify([replay.title, replay.options.specs]);
  const stops = new Map<string, RunSnapshot>();
  const onSnapshot = (state: string, snapshot: RunSnapshot) => {
    if (state !== 'Idle') stops.set(state, snapshot);
  };
  if (!stopsByReplay.has(key))
    stopsByReplay.set(
      key,
      stopInNewStates(replay, { onSnapshot }).then((run) => ({
        stops,
        problems: stops.size === 0 ? [`${replay.title} does not start`] : run.report(replay.title),
      })),
    );
  return stopsByReplay.get(key)!;
}

function verify(run: WorkflowRun, ...changes: readonly CloudChange[]): string[] {
  const resources = kinds.flatMap(({ type }): readonly StoredResource[] => run.list(type));
  const isRefused = resources.some(({ status }) => status?.cause?.reason === 'BackupIncompatible');
  const imports = run.countCreations(/^Job\/.*-import$/);
  const dumps = run.countCreations(/^Job\/(?!r-undo).*-upload$/);
  const isPartlyMigrated = resources.some((cr) => conditionOf(cr, 'SchemaConsistent')?.status === 'False');
  // A restore must not import a backup of another release, and no backup may dump a partly migrated schema. A restore
  // then stops, because it cannot create its undo backup.
  const isCorrectlyRefused = (change: CloudChange): boolean =>
    change === restore
      ? imports === 0 && ((isRefused && changes.some(({ changesRelease }) => changesRelease)) || isPartlyMigrated)
      : change === backup && isPartlyMigrated && dumps === 0;
  return [
    ...run.problems,
    ...changes.flatMap((change) => (isCorrectlyRefused(change) ? [] : (change.verify?.(run) ?? []))),
    ...resources.flatMap(({ kind, status }) => (status?.locks === undefined ? [] : [`${kind} still claims a lock`])),
    ...(imports > 1 ? [`the backup is imported ${imports} times`] : []),
    ...(dumps > 1 ? ['the databases are dumped twice'] : []),
  ];
}

/** Starts `second` in each state of `first`, with and without a restart of the operator. */
export async function replayOperationPair(
  { first, second }: Pick<(typeof operationPairs)[number], 'first' | 'second'>,
  sample: Sample = (runs) => runs,
): Promise<OperationReport> {
  const replay = await startReplay(withSetupOf(first, { ...second, kind: first.kind }), kinds);
  const { stops, problems } = await findStops(replay);
  const runs = [...stops].flatMap(([state, from]) => [
    { title: `in ${state}, with a restart`, run: () => runReplay({ ...replay, from, action: second.start }) },
    { title: `in ${state}`, run: () => actInState(replay, state, (run) => run.act(second.start)) },
  ]);
  return await execute(sample(runs), problems, (run) => verify(run, first, second));
}

function actInState(replay: Replay, state: string, act: (run: WorkflowRun) => Promise<unknown>): Promise<WorkflowRun> {
  let hasActed = false;
  return runReplay(replay, (run) =>
    run.finish({
      shouldStop: (current) => !hasActed && current === state,
      onStop: async () => {
        hasActed = true;
        await act(run);
      },
    }),
  );
}

/** The actions of users and GitOps tools that must not change the result of an operation. */
const userActions: Readonly<Record<string, (kind: string) => ScenarioAction>> = {
  pause: (kind) => whilePaused(kind, () => undefined),
  'kubectl replace': (kind) => (cluster) => {
    const { apiVersion, metadata, spec } = cluster.cr(kind);
    const { namespace = '', name, resourceVersion = '' } = metadata;
    const manifest = { apiVersion, kind, metadata: { namespace, name, resourceVersion }, spec };
    return cluster.admin.replace(getKindByName(kind).type, manifest);
  },
  'retry request': (kind) => (cluster) =>
    cluster.patch(kind, { metadata: { annotations: { [Annotation.retry]: '1' } } }),
};

/** Interrupts and disturbs an operation in each of its states. */
export async function replayOperation(change: CloudChange, sample: Sample = (runs) => runs): Promise<OperationReport> {
  const replay = await startReplay(change, kinds);
  const { stops, problems } = await findStops(replay);
  const runs = [...stops].flatMap(([state, from]) => [
    ...interruptions.map((interruption) => ({
      title: `${interruption} in ${state}`,
      run: () => actInState(replay, state, (run) => run.interrupt(interruption)),
    })),
    ...Object.entries(userActions).map(([name, disturb]) => ({
      title: `${name} in ${state}`,
      run: () => runReplay({ ...replay, from, action: disturb(change.kind) }),
    })),
  ]);
  return await execute(sample(runs), problems, (run) => verify(run, change));
}

async function execute(
  runs: readonly { readonly title: string; readonly run: () => Promise<WorkflowRun> }[],
  earlier: readonly string[],
  check: (run: WorkflowRun) => string[],
): Promise<OperationReport> {
  const failures = new FailedRuns();
  for (const { title, run } of runs) {
    const finished = await run();
    failures.add(title, finished, check(finished));
  }
  return { runs: runs.length, problems: [...earlier, ...failures.report()] };
}
