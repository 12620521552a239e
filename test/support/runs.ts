import type { KubeObject } from '../../src/kube/object.ts';
import { findRootPeriod, listRuns, type Run } from '../../src/machines/engine/status/run.ts';
import { appendEarlierRuns } from '../../src/runtime/history/retention.ts';

export const buildRun = (run: Partial<Run>, index = 0): Run => ({
  id: index + 1,
  type: 'Change',
  startTime: new Date(0).toISOString(),
  outcome: 'Completed',
  message: '',
  changes: [],
  disruptions: [],
  failedAttempts: 0,
  transitions: [],
  ...run,
});

/** Builds a custom resource whose status has only a history. `reference` has the form `Kind/name`. */
export function buildResourceWithRuns(reference: string, ...partial: Partial<Run>[]): KubeObject {
  const [kind = '', name = ''] = reference.split('/');
  const runs = partial.map((run, index) => buildRun(run, index));
  const recorder = { earlierRuns: appendEarlierRuns(undefined, runs.slice(0, -1)) };
  const metadata = { name, namespace: 'openstack', creationTimestamp: new Date(0).toISOString() };
  return { apiVersion: 'v1', kind, metadata, status: { run: runs.at(-1), machine: { recorder } } };
}

/** Returns the incidents of a resource that lasted long enough for a Warning Event, each with its root cause. */
export function listOutages(cr: KubeObject | undefined) {
  return (cr === undefined ? [] : listRuns(cr)).flatMap((run) => {
    const { startTime, endTime, isReported } = run;
    return isReported === true ? { ...findRootPeriod(run)?.cause, startTime, endTime } : [];
  });
}
