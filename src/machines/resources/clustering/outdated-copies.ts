/** Records which members of a cluster have missed writes, because they were absent while another member was serving. */

import * as z from 'zod';
import { defineEntryPerResource } from '../../engine/checkpoint-entry.ts';
import type { CachedPod, RenderContext } from '../../engine/render-context.ts';
import { isServing, podReadinessTimes } from '../pods/pods.ts';
import type { Report } from '../../engine/managed-resource.ts';

/**
 * A shorter absence does not count. When all members fail together, the Pod on a failed node appears ready for about a
 * minute, although it accepts no writes.
 */
const outdatedAfterMs = 120_000;

/**
 * The absence of the member that uses the PVC `uid`. `since` is in milliseconds since the epoch. The entry is valid only
 * for the data `dataID`, so it expires when a user accepts other data.
 */
const absenceEntry = defineEntryPerResource(
  'absence',
  'data',
  z.object({ dataID: z.string(), uid: z.string(), since: z.number(), isOutdated: z.boolean() }),
);

/** An existing PVC that the operator has recorded as a copy of a cluster's data. */
export interface DataCopy {
  readonly volumeId: string;
  readonly ordinal: number;
  readonly uid: string;
  /** True if the member has missed writes, and has not been ready since. */
  readonly isOutdated: boolean;
}

/** Returns the UID of the PVC that is marked as an outdated copy of `dataID`. The PVC may no longer exist. */
export function getOutdatedClaimUid<Spec>(
  { checkpoint }: RenderContext<Spec>,
  volumeId: string,
  dataID: string | undefined,
): string | undefined {
  const absence = absenceEntry(volumeId).read(checkpoint);
  return absence?.isOutdated === true && absence.dataID === dataID ? absence.uid : undefined;
}

/**
 * Reports the absence of the member that uses a volume. The caller must have checked that a current copy
 * exists, because only then does a ready member have all writes.
 */
export function recordAbsence<Spec>(
  scope: RenderContext<Spec>,
  volumeId: string,
  data: { readonly dataID: string; readonly members: readonly (DataCopy & { readonly pod: CachedPod | undefined })[] },
): Report | undefined {
  const { dataID, members } = data;
  const entry = absenceEntry(volumeId);
  const stored = entry.read(scope.checkpoint);
  const member = members.find((each) => each.volumeId === volumeId);
  const serving = members.flatMap(({ pod }) => (pod !== undefined && isServing(pod) ? [pod] : []));
  const isAbsent = member !== undefined && !serving.some((pod) => pod === member.pod);
  if (isAbsent && member.isOutdated) return undefined;
  if (!isAbsent || serving.length === 0) return stored && { checkpointPatch: { entries: entry.write(undefined) } };
  // The stored time survives the deletion of the Pod. The Pod's own time covers a period without the operator.
  const absentSince =
    stored?.uid === member.uid ? stored.since : member.pod && podReadinessTimes(member.pod, false).since;
  const servingSince = Math.min(...serving.map((pod) => podReadinessTimes(pod, true).since ?? scope.now));
  const since = Math.max(absentSince ?? scope.now, servingSince);
  const isOutdated = scope.now >= since + outdatedAfterMs;
  const entries = entry.write({ dataID, uid: member.uid, since, isOutdated });
  return { checkpointPatch: { entries }, ...(!isOutdated && { requeueAt: since + outdatedAfterMs }) };
}
