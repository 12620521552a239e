import type { KubeObject } from '../../kube/object.ts';
import type { Outage } from '../../machines/engine/status/outages.ts';
import { storedStatus } from '../../machines/engine/status/stored.ts';
import { outagesOf } from './down-time.ts';

/** A time in which a resource stood alike. */
export interface Span {
  /** `partly`: it served, and something of it was missing; `changing`: it was being set up, changed or deleted. */
  readonly is: 'serving' | 'partly' | 'down' | 'changing' | 'paused';
  /** Milliseconds since 1970. */
  readonly from: number;
  readonly until: number;
  readonly says: string;
}

const day = 86_400_000;

/** From when to show: the last day, less of what is younger, and a week where only that has an outage. */
export function beginOf(crs: readonly KubeObject[], now: number): number {
  const born = Math.min(...crs.map(({ metadata }) => Date.parse(metadata.creationTimestamp ?? '') || now));
  const last = Math.max(
    ...crs.flatMap(outagesOf).map(({ endTime }) => (endTime === undefined ? now : Date.parse(endTime))),
  );
  const width = now - last > day && now - last < 7 * day ? 7 * day : day;
  return Math.min(Math.max(born, now - width), now - 60_000);
}

/** The whole life of a resource as its status remembers it, without gaps, the oldest first. Pure. */
export function spansOf(cr: KubeObject, now: number): Span[] {
  const status = storedStatus(cr);
  if (status === undefined) return [];
  const { history, state, since } = status.machine;
  const moves = history.map(({ at, to }) => ({ at: Date.parse(at), to }));
  const born = Date.parse(cr.metadata.creationTimestamp ?? since);
  const all = [{ at: Math.min(born, moves[0]?.at ?? born), to: history[0]?.from ?? state }, ...moves];
  let wasReady = false;
  const life = all.map(({ at, to }, index): Span => {
    const until = all[index + 1]?.at ?? now;
    if (to === 'Ready' || to === 'Degraded') wasReady = true;
    const [is, says] =
      to === 'Ready' || to === 'Degraded'
        ? (['serving', 'available'] as const)
        : to === 'Paused'
          ? (['paused', 'paused'] as const)
          : ([
              'changing',
              `being ${to.startsWith('Deleting') ? 'deleted' : wasReady ? 'updated' : 'created'}`,
            ] as const);
    return { is, says, from: at, until };
  });
  return joined(outagesOf(cr).reduce((spans, outage) => withOutage(spans, outage, now), life));
}

function withOutage(spans: readonly Span[], outage: Outage, now: number): Span[] {
  const until = outage.endTime === undefined ? now : Date.parse(outage.endTime);
  // Of one that nobody saw begin only the end is known.
  const from = outage.startTime === undefined ? until - 1000 : Date.parse(outage.startTime);
  const [is, says] =
    outage.remainedAvailable === true ? (['partly', 'degraded'] as const) : (['down', 'unavailable'] as const);
  const before = spans
    .filter((span) => span.from < from)
    .map((span) => ({ ...span, until: Math.min(span.until, from) }));
  const after = spans
    .filter((span) => span.until > until)
    .map((span) => ({ ...span, from: Math.max(span.from, until) }));
  return [...before, { is, says: `${says}: ${outage.message}`, from, until }, ...after];
}

/** Without what lasted no time, and with equal neighbours in one. */
function joined(spans: readonly Span[]): Span[] {
  const found: Span[] = [];
  for (const span of spans) {
    const last = found.at(-1);
    if (span.until <= span.from) continue;
    if (last?.is === span.is && last.says === span.says) found[found.length - 1] = { ...last, until: span.until };
    else found.push(span);
  }
  return found;
}
