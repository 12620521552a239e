/** Keeps the history of a custom resource within a fixed size. */

import { compressJson, maxDecompressedBytes } from '../../kube/compressed-json.ts';
import {
  decodeRuns,
  isIncident,
  maxRevisionsLength,
  type Change,
  type Disruption,
  type Run,
  type SpecRevision,
} from '../../machines/engine/status/run.ts';
import { truncateMessage } from '../../machines/engine/status/truncate.ts';

/** The sizes are in bytes. Runs beyond `minRuns` are kept only while there is room. */
const changeLimits = { minRuns: 50, runSize: 24_576, listSize: 32_768 };
const incidentLimits = { minRuns: 20, runSize: 12_288, listSize: 12_288 };
const limitsOf = (run: Run | undefined) => (run !== undefined && isIncident(run) ? incidentLimits : changeLimits);
export const maxRuns = 100;
export const maxRevisions = 20;
export const maxChanges = 32;
export const maxDetailedChanges = 8;
const maxDisruptions = 20;
/** The last two revisions may use more room, so that the last edit of a large spec can be reverted. */
const sizeLimitOfRevisions = (count: number): number => (count > 2 ? 12_288 : maxRevisionsLength);

const sizeOf = (value: unknown): number => Buffer.byteLength(JSON.stringify(value));

/** Merges the oldest ended periods until `limit` remain. The merged period covers them all, so no downtime is lost. */
function limitDisruptions(disruptions: Disruption[], limit: number): Disruption[] {
  const oldest = disruptions.filter(({ endTime }) => endTime).slice(0, Math.max(0, disruptions.length - limit + 1));
  if (oldest.length < 2) return disruptions;
  const merged = oldest.reduce((first, next) => ({
    ...(first.isPlanned === true ? next : first),
    startTime: [first.startTime ?? first.endTime, next.startTime].sort()[0] ?? '',
    endTime: [first.endTime, next.endTime].sort()[1] ?? '',
    available: first.available && next.available,
    count: (first.count ?? 1) + (next.count ?? 1),
  }));
  return [merged, ...disruptions.filter((period) => !oldest.includes(period))];
}

/** Keeps the first edit and the latest ones. Older revisions lose their fields first, because children refer to their IDs. */
function limitChanges(changes: readonly Change[]): Change[] {
  const kept = changes.flatMap((change, index): Change[] => {
    if (index === 0 || index > changes.length - maxDetailedChanges) return [change];
    const isRevision = change.fields.some(({ path }) => path.split('.')[0] === 'spec');
    return isRevision ? [{ ...change, fields: [{ path: 'spec', action: 'changed' }] }] : [];
  });
  return kept.toSpliced(1, Math.max(0, kept.length - maxChanges));
}

/** Limits the size of a run that lasts long, such as a change whose Pods keep crashing. */
export function limitRun(run: Run): Run {
  const changes = limitChanges(run.changes);
  let limited = { ...run, changes, disruptions: limitDisruptions(run.disruptions, maxDisruptions) };
  while (limited.transitions.length > 1 && sizeOf(limited) > limitsOf(run).runSize)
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

/** Appends runs to `earlierRuns` or `earlierIncidents`. The oldest runs lose their details before `minRuns` is undercut. */
export function appendEarlierRuns(encoded: string | undefined, ended: readonly Run[]): string {
  const runs = [...decodeRuns(encoded), ...ended].slice(-maxRuns);
  const { minRuns, listSize } = limitsOf(runs[0]);
  for (;;) {
    const result = compressJson(runs);
    if (result.length <= listSize && sizeOf(runs) <= maxDecompressedBytes) return result;
    const detailed = runs.find(({ truncated, transitions }) => truncated !== true || transitions.length > 0);
    if (runs.length > minRuns || detailed === undefined) runs.shift();
    else runs[runs.indexOf(detailed)] = withoutDetails(detailed);
  }
}

/** Encodes the newest revisions that fit into `status.machine.recorder.revisions`. Returns undefined if none does. */
export function encodeRevisions(all: readonly SpecRevision[]): string | undefined {
  for (let kept = all.slice(-maxRevisions); kept.length > 0; kept = kept.slice(1)) {
    const result = compressJson(kept);
    if (result.length <= sizeLimitOfRevisions(kept.length) && sizeOf(kept) <= maxDecompressedBytes) return result;
  }
  return undefined;
}
