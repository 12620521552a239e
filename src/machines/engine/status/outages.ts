import type { StepFact } from '../machine/facts.ts';
import type { Serving } from './peers.ts';
import { short } from './short.ts';

/** A time in which a resource that had been Ready was not. */
export interface Outage {
  /** RFC 3339, by the objects' own times. Absent where nobody saw it begin. */
  readonly startTime?: string;
  /** Absent while it goes on. */
  readonly endTime?: string;
  /** What decided it. */
  readonly kind: string;
  readonly name: string;
  readonly reason: string;
  readonly message: string;
  /** How often, where it came again within minutes. */
  readonly count?: number;
  /** All the while it did its work: only something of it was missing. */
  readonly remainedAvailable?: true;
}

/** What is known as a resource is looked at. */
export interface Moment {
  readonly isDegraded: boolean;
  /** As it was looked at last. */
  readonly wasReady: boolean;
  /** Since when its machine is where it is, RFC 3339. */
  readonly since: string;
  readonly now: number;
  readonly fact: (Pick<StepFact, 'reason' | 'message'> & Partial<StepFact>) | undefined;
  /** The resource itself, where no other object decides. */
  readonly self: { readonly kind: string; readonly name: string };
  readonly serving: Serving;
  /** What `serving.since` was as it was looked at last; undefined where nobody noted it. */
  readonly servedSince: number | undefined;
}

const most = 20;
/** What is over sooner is no outage; where it goes on serving, a Pod may take so long to come up. */
const [briefMs, briefWhileServingMs] = [10_000, 60_000];
/** Another one of the same object within this time is the same again. */
const flapMs = 600_000;

/** When the present state becomes an outage that is noted; undefined where it is none, or noted already. */
export function notedAt(outages: readonly Outage[], moment: Moment): number | undefined {
  const { isDegraded, fact, serving, since, now } = moment;
  if (!isDegraded || openOf(outages) !== undefined) return undefined;
  // Nobody is to mend what goes with its namespace.
  if (fact?.reason === 'NamespaceTerminating') return undefined;
  if (fact?.lost === true) return now;
  if (isPlanned(moment)) return undefined;
  return beginOf(moment, since) + (serving.is ? briefWhileServingMs : briefMs);
}

/** The outages of a resource, from those that were known. Pure; equal where nothing happened. */
export function outagesAfter(known: readonly Outage[], moment: Moment): readonly Outage[] {
  const open = openOf(known);
  const before = open === undefined ? known : known.slice(0, -1);
  const { isDegraded, now, serving } = moment;
  if (open !== undefined) {
    if (isDegraded && (open.remainedAvailable === true || !isPlanned(moment))) return [...before, wentOn(open, moment)];
    const from = open.startTime === undefined ? 0 : Date.parse(open.startTime);
    const until = serving.since !== undefined && serving.since > from ? Math.min(serving.since, now) : now;
    return [...before, { ...open, endTime: timeOf(until) }];
  }
  if (!isDegraded) return moment.wasReady ? withUnseen(known, moment) : known;
  const at = notedAt(known, moment);
  return at === undefined || at > now ? known : begun(known, moment);
}

/** It serves, and is not Ready for a change that was asked for. */
function isPlanned({ serving, fact }: Moment): boolean {
  return serving.is && fact?.rolling === true && fact.lost !== true;
}

function openOf(outages: readonly Outage[]): Outage | undefined {
  const last = outages.at(-1);
  return last?.endTime === undefined ? last : undefined;
}

function begun(known: readonly Outage[], moment: Moment): readonly Outage[] {
  const { serving, since } = moment;
  const from = beginOf(moment, since);
  const last = known.at(-1);
  const now: Outage = {
    startTime: timeOf(from),
    ...decidedBy(moment),
    ...(serving.is ? { remainedAvailable: true } : {}),
  };
  const isAgain =
    last?.endTime !== undefined &&
    last.kind === now.kind &&
    last.name === now.name &&
    from - Date.parse(last.endTime) < flapMs;
  if (!isAgain) return [...known, now].slice(-most);
  const { endTime: _, remainedAvailable, ...first } = last;
  const again = { ...first, reason: now.reason, message: now.message, count: (last.count ?? 1) + 1 };
  return [...known.slice(0, -1), remainedAvailable === true && serving.is ? { ...again, remainedAvailable } : again];
}

/** What was wrong is told better than that something comes up again. */
function wentOn(open: Outage, moment: Moment): Outage {
  const { remainedAvailable, ...rest } = open;
  const kept = remainedAvailable === true && moment.serving.is ? { ...rest, remainedAvailable } : rest;
  const isTelling = moment.fact?.troubled === true || moment.fact?.stalled === true;
  return isTelling ? { ...kept, ...decidedBy(moment) } : kept;
}

/** One that came and went while no operator looked: only that it serves since another time tells of it. */
function withUnseen(known: readonly Outage[], { serving, servedSince, now }: Moment): readonly Outage[] {
  if (servedSince === undefined || serving.since === undefined || serving.since <= servedSince) return known;
  const { since, brokeOffAt, by } = serving;
  if (by === undefined || since > now) return known;
  const from = brokeOffAt !== undefined && brokeOffAt >= servedSince ? brokeOffAt : undefined;
  if (from !== undefined && since - from < briefMs) return known;
  const last = known.at(-1);
  if (last?.endTime !== undefined && Date.parse(last.endTime) >= since) return known;
  const message = `${by.kind}/${by.name} was unavailable for a time, but had already recovered when the operator detected the outage`;
  const unseen: Outage = { endTime: timeOf(since), ...by, reason: 'Unobserved', message };
  return [...known, from === undefined ? unseen : { startTime: timeOf(from), ...unseen }].slice(-most);
}

function decidedBy({ fact, self }: Moment): Pick<Outage, 'kind' | 'name' | 'reason' | 'message'> {
  const { kind, name } = fact?.by ?? self;
  return { kind, name, reason: fact?.reason ?? 'Degraded', message: short(fact?.message ?? '', 300) };
}

/** By the object's own word, unless that is from before it was Ready; it may have served on for a while. */
function beginOf({ fact, serving, servedSince }: Moment, since: string): number {
  const seen = Date.parse(since);
  if (!serving.is && serving.since !== undefined && serving.since > seen) return serving.since;
  const said = (serving.is ? undefined : serving.since) ?? fact?.since;
  return said === undefined || said > seen || (servedSince !== undefined && said < servedSince) ? seen : said;
}

function timeOf(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z');
}
