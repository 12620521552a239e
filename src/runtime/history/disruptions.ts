/** Projects the problem list onto the periods of an incident, one for each root cause (ADR 6). */

import { omitUndefined } from '../../kube/object.ts';
import { findCausingRun } from '../../machines/engine/status/causing-run.ts';
import { isFault, isLoss, readProblems, type Problem } from '../../machines/engine/status/problem.ts';
import {
  formatRunID,
  ifOpen,
  listRuns,
  listOpenPeriods,
  type Disruption,
  type Run,
} from '../../machines/engine/status/run.ts';
import { truncateMessage } from '../../machines/engine/status/truncate.ts';
import { maxMessageBytes, type RunObservation } from './observation.ts';
import { findOther } from './origins.ts';

type Period = Disruption & { readonly startTime: string };
type Root = Pick<Disruption, 'source' | 'origin' | 'node' | 'isError' | 'isPlanned'>;

/** The `source` of a symptom, which only says that something is missing, such as a Pod that is not ready. */
const symptom = '';
const isSymptom = ({ source = symptom }: Root): boolean => source === symptom;

/** Returns the root cause of a problem that repeats, or follows from, the incident of another resource. */
function findInheritedRoot(observation: RunObservation, { resource, cause, since }: Problem): Root | undefined {
  const other = findOther(observation, resource ?? cause);
  const incident = other?.status?.incident;
  // The other resource can have recovered since the problem was observed.
  if (!other || !incident || Date.parse(incident.endTime ?? '') < Date.parse(since)) return undefined;
  const open = listOpenPeriods(incident);
  const period = open.find(({ available }) => !available) ?? open[0] ?? incident.disruptions.at(-1);
  const { origin: passedOn, source, node, isPlanned } = period ?? {};
  const isConsequence = resource === undefined && passedOn === source;
  const origin = (isPlanned === true || isConsequence ? passedOn : undefined) ?? formatRunID(other, incident.id);
  return { source: origin, origin, ...omitUndefined({ isPlanned }), ...(!resource && node && { source: node, node }) };
}

/** Identifies the root cause of a problem: a node, the incident of another resource, or an error of this one. */
function findRoot(observation: RunObservation, problem: Problem): Root {
  const { id, severity, subject, cause } = problem;
  const node = [subject, cause].find((each) => each?.kind === 'Node')?.name;
  const inherited = findInheritedRoot(observation, problem);
  if (node !== undefined) return { ...inherited, source: node, node };
  if (inherited !== undefined) return inherited;
  if (!isFault(problem)) return { source: symptom, isPlanned: true };
  if (cause !== undefined || severity === 'Disrupted') return { source: symptom };
  return { source: id, isError: true };
}

/** Returns the ID of the change that was rolling out to the resource that has the problem. */
function findOrigin(observation: RunObservation, problem: Problem, changes: readonly Run[]): string | undefined {
  const other = findOther(observation, problem.cause ?? problem.subject);
  const own = changes.at(-1);
  if (!isFault(problem) && own !== undefined && own.type !== 'Wait') return formatRunID(observation.cr, own.id);
  if (isFault(problem) && problem.cause !== undefined) return undefined;
  const run = findCausingRun(other ? listRuns(other) : [...listRuns(observation.cr), ...changes], problem);
  return run && formatRunID(other ?? observation.cr, run.id);
}

/** Returns one period for each root cause in the list. `changes` are the changes that this reconcile has advanced. */
function listCurrentPeriods(observation: RunObservation, changes: readonly Run[]): Period[] {
  const stored = readProblems(observation.cr);
  const rooted = observation.disrupting.map((problem) => {
    // If a problem that was already listed gets another root cause, that cause starts now.
    const isKnown = stored.some(({ id, since }) => id === problem.id && since === problem.since);
    const since = isKnown && ifOpen(observation.previous?.incident) ? observation.endTime : problem.since;
    return { problem: { ...problem, since }, root: findRoot(observation, problem) };
  });
  const periods = [...Map.groupBy(rooted, ({ root }) => root.source).values()].flatMap((group): Period[] => {
    const losses = group.filter(({ problem }) => isLoss(problem));
    const [first] = [...losses, ...group].filter(({ problem }) => isFault(problem)).concat(group);
    if (first === undefined) return [];
    const { isPlanned, ...root } = first.root;
    const { subject, reason, message, since } = first.problem;
    const origin = root.origin ?? (root.node ? undefined : findOrigin(observation, first.problem, changes));
    const [startTime = since] = losses.map(({ problem }) => problem.since).sort();
    const cause = { ...subject, reason, message: truncateMessage(message, maxMessageBytes) };
    const facts = omitUndefined({ origin, isPlanned: isFault(first.problem) ? undefined : isPlanned });
    return [{ startTime, available: losses.length === 0, cause, ...root, ...facts }];
  });
  // A symptom or a planned restart adds nothing to a failure with a known cause and the same effect.
  const isCovered = (period: Period): boolean =>
    (isSymptom(period) || period.isPlanned === true) &&
    periods.some((other) => !isSymptom(other) && !other.isPlanned && (period.available || !other.available));
  return periods.filter((period) => !isCovered(period));
}

/** Returns true if `current` is the same failure as the period `gone`, whose problem is no longer listed. */
function isSuccessor(gone: Disruption, current: Period, isReported: boolean): boolean {
  if (gone.isPlanned === true) return isSymptom(current);
  if (isSymptom(current) || current.isPlanned === true) return true;
  if (gone.node !== undefined && gone.origin !== undefined && gone.origin === current.origin) return true;
  // The monitor can notice the failure of a component before the component has recorded its incident.
  if (current.source?.startsWith(`${gone.cause.kind}/${gone.cause.name}#`) === true) return true;
  // Pods fail while they recover from a lost node. The cause of a symptom can become known late.
  return current.isError === true ? gone.node !== undefined || isSymptom(gone) : isSymptom(gone) && !isReported;
}

/** Returns the period with its best known cause. A failure never becomes planned, and keeps the change that it names. */
function continuePeriod(before: Disruption, current: Period): Disruption {
  const { isPlanned, count: _, ...old } = before;
  if (isPlanned === true) return current.isPlanned === true ? before : { ...old, ...current };
  // A message about the progress of the repair must not replace the details of a Pod or the error of a Job.
  const isVaguer = old.source === current.source && old.cause.kind === 'Pod' && current.cause.kind !== 'Pod';
  const isProgress = (isVaguer && current.isError !== true) || current.cause.reason === 'JobRetrying';
  const isWorse = (isSymptom(current) && !isSymptom(old)) || isProgress;
  if (isWorse || current.isPlanned === true || (old.node !== undefined && current.node === undefined)) return old;
  const { origin: __, ...next } = current;
  const isOwn = current.isError === true || isSymptom(current);
  return isOwn ? { ...next, ...omitUndefined({ origin: old.origin }) } : current;
}

const latest = (...times: (string | undefined)[]): string =>
  times.filter((time) => time !== undefined).reduce((a, b) => (Date.parse(b) > Date.parse(a) ? b : a));

/** Returns the periods of an incident after a reconcile. `earlier` are the periods of the previous incident. */
export function updatePeriods(
  { disruptions, isReported = false }: Pick<Run, 'disruptions' | 'isReported'>,
  observation: RunObservation,
  changes: readonly Run[],
  earlier: readonly Disruption[],
): Disruption[] {
  const { endTime } = observation;
  const currents = listCurrentPeriods(observation, changes);
  const open = listOpenPeriods({ disruptions });
  const gone = new Set(open.filter(({ source }) => !currents.some((current) => current.source === source)));
  const [updated, added] = [new Map<Disruption, Disruption>(), [] as Disruption[]];
  for (const current of currents) {
    const { available, source } = current;
    const before =
      open.find((period) => period.source === source) ??
      [...gone].find((period) => isSuccessor(period, current, isReported));
    if (before === undefined) {
      // The start of a problem can precede its detection, but not the end of a period that has already covered it.
      const covering = (period: Disruption) => (available ? period.source === source : !period.available);
      const ends = [...earlier, ...disruptions.filter(covering)].map((period) => period.endTime);
      added.push({ ...current, startTime: latest(current.startTime, ...(available || open.length === 0 ? ends : [])) });
      continue;
    }
    gone.delete(before);
    const next = { ...continuePeriod(before, current), available };
    if (available === before.available && next.isPlanned === before.isPlanned) {
      updated.set(before, { ...next, ...omitUndefined({ startTime: before.startTime }) });
      continue;
    }
    const startTime = latest(before.startTime, before.available && !available ? current.startTime : endTime);
    updated.set(before, { ...before, endTime: startTime });
    added.push({ ...next, startTime });
  }
  const all = disruptions.map(
    (period) => updated.get(period) ?? { endTime: latest(period.startTime, endTime), ...period },
  );
  // Dependent resources fail and recover one after another. The moments in between are no periods of their own.
  const isBetween = (period: Disruption): boolean =>
    period.available ||
    (isSymptom(period) && all.some((each) => !isSymptom(each) && !each.available && each.endTime === period.endTime));
  const lasting = [...all, ...added].filter((period) => period.startTime !== period.endTime || !isBetween(period));
  return lasting.length > 0 ? lasting : all;
}
