/** Keeps the history of a custom resource within a fixed size. */

import { compressJson, maxDecompressedBytes } from '../../kube/compressed-json.ts';
import { decodeRuns, type Disruption, type Run } from '../../machines/engine/status/run.ts';
import { truncateMessage } from '../../machines/engine/status/truncate.ts';

/** Runs beyond `minRuns` are kept only while there is room. */
const [minRuns, maxRuns] = [50, 100];
const [maxRunBytes, maxEarlierRunsBytes] = [24_576, 32_768];
const [maxDisruptions, maxChanges] = [20, 8];

const sizeOf = (value: unknown): number => Buffer.byteLength(JSON.stringify(value));

/** Merges the oldest periods until `limit` remain. The merged period covers them all, so no downtime is lost. */
function limitDisruptions(disruptions: Disruption[], limit: number): Disruption[] {
  if (disruptions.length <= limit) return disruptions;
  const merged = disruptions.slice(0, disruptions.length - limit + 1).reduce((first, next) => ({
    ...next,
    startTime: first.startTime ?? first.endTime ?? '',
    available: first.available && next.available,
    planned: first.planned && next.planned,
    count: (first.count ?? 1) + (next.count ?? 1),
  }));
  return [merged, ...disruptions.slice(disruptions.length - limit + 1)];
}

/** Limits the size of a run that lasts long, such as a change whose Pods keep crashing. */
export function limitRun(run: Run): Run {
  const changes = run.changes.toSpliced(1, Math.max(0, run.changes.length - maxChanges));
  let limited = { ...run, changes, disruptions: limitDisruptions(run.disruptions, maxDisruptions) };
  while (limited.transitions.length > 1 && sizeOf(limited) > maxRunBytes)
    limited = { ...limited, transitions: limited.transitions.slice(1), truncated: true };
  return limited;
}

function withoutDetails(run: Run): Run {
  const disruptions = limitDisruptions(run.disruptions, 3).map((period) => ({
    ...period,
    cause: { ...period.cause, message: truncateMessage(period.cause.message, 60) },
  }));
  return { ...run, message: truncateMessage(run.message, 120), disruptions, transitions: [], truncated: true };
}

/** Appends runs to `status.machine.recorder.earlierRuns`. The oldest runs lose their details before `minRuns` is undercut. */
export function appendEarlierRuns(encoded: string | undefined, ended: readonly Run[]): string {
  const runs = [...decodeRuns(encoded), ...ended].slice(-maxRuns);
  for (;;) {
    const result = compressJson(runs);
    if (result.length <= maxEarlierRunsBytes && sizeOf(runs) <= maxDecompressedBytes) return result;
    const detailed = runs.find(({ truncated, transitions }) => truncated !== true || transitions.length > 0);
    if (runs.length > minRuns || detailed === undefined) runs.shift();
    else runs[runs.indexOf(detailed)] = withoutDetails(detailed);
  }
}
