import type { Note } from '../../machines/engine/child.ts';
import type { Kind } from '../../machines/engine/kind.ts';
import type { Outage } from '../../machines/engine/status/outages.ts';
import { isOfOutage } from '../../machines/engine/status/status.ts';
import type { Passage, Status } from '../../machines/engine/status/stored.ts';

/** What is to be told of one look at a resource. */
export interface News {
  /** Arrows for the log and for metrics. Those of an outage only where it lasted. */
  readonly passages: readonly Passage[];
  readonly notes: readonly Note[];
}

/** What the present status says that the last one did not. Pure. */
export function newsIn(kind: Kind, before: Status | undefined, after: Status, passed: readonly Passage[]): News {
  const moves = passed.filter((passage) => !isOfOutage(passage));
  const outages = outageNews(before, after);
  const move = moves.length === 0 ? [] : [moveNote(kind, after, moves)];
  const told = [...move, ...outages.notes];
  const isTold = told.some(({ type }) => type === 'Warning');
  return { passages: [...moves, ...outages.passages], notes: [...told, ...(isTold ? [] : troubleIn(before, after))] };
}

function moveNote(kind: Kind, { cause, state }: Status, moves: readonly Passage[]): Note {
  const [from, to] = [moves[0]?.from ?? '', moves.at(-1)?.to ?? ''];
  const message = `${from} → ${to}: ${moves.map(({ why }) => why).join('; ')}`;
  const order = ['Pending', ...kind.stepNames, 'Ready', 'Degraded'];
  const isBack = order.indexOf(to) >= 0 && order.indexOf(to) < order.indexOf(from);
  if (!isBack || cause === undefined || state === 'Paused')
    return { type: 'Normal', reason: to.split('.').at(-1) ?? to, message };
  const isTrouble = cause.needs === 'UserAction' || cause.needs === 'Retry';
  return { type: isTrouble ? 'Warning' : 'Normal', reason: cause.reason, message };
}

function outageNews(before: Status | undefined, { outages = [], state }: Status): News {
  const [was, is] = [before?.outages?.at(-1), outages.at(-1)];
  const isKnown = was?.startTime === is?.startTime && was?.endTime === is?.endTime && was?.count === is?.count;
  if (is === undefined || (isKnown && !(state === 'Ready' && isOfThisTime(before, is))))
    return { passages: [], notes: [] };
  const { startTime, endTime, reason, message, kind, name } = is;
  const what = `${kind}/${name}: ${reason}`;
  if (endTime === undefined) {
    const passage = { at: startTime ?? '', from: 'Ready', to: 'Degraded', why: message };
    const served = is.remainedAvailable === true ? ' (still available)' : '';
    return {
      passages: [passage],
      notes: [{ type: 'Warning', reason, message: `Ready → Degraded${served}: ${message}` }],
    };
  }
  if (reason === 'Unobserved') return { passages: [], notes: [{ type: 'Warning', reason, message }] };
  if (state !== 'Ready') return { passages: [], notes: [] };
  const why = `Recovered from an outage that lasted from ${startTime ?? 'an unknown time'} to ${endTime} (${what})`;
  const passage = { at: endTime, from: 'Degraded', to: 'Ready', why };
  return { passages: [passage], notes: [{ type: 'Normal', reason: 'Ready', message: `Degraded → Ready: ${why}` }] };
}

/** It ended while what it had broken off went on, so that nobody was told yet. */
function isOfThisTime(before: Status | undefined, { endTime }: Outage): boolean {
  if (before?.state !== 'Degraded' || endTime === undefined) return false;
  return Date.parse(endTime) >= Math.floor(Date.parse(before.machine.since) / 1000) * 1000;
}

/** That a person has to act, a try that has failed, and why an outage goes on that had been noted before anybody could know. */
function troubleIn(before: Status | undefined, after: Status): readonly Note[] {
  const [held, outage] = [heldIn(after), before?.outages?.at(-1)];
  // That it lasts is no second story.
  if (outage !== undefined && outage.endTime === undefined && outage.reason === held?.reason) return [];
  if (held !== undefined && heldIn(before)?.reason !== held.reason) return [{ type: 'Warning', ...held }];
  const known = before?.machine.attempts ?? {};
  const hasFailed = Object.entries(after.machine.attempts ?? {}).some(
    ([child, { key, failures }]) => failures > (known[child]?.key === key ? known[child].failures : 0),
  );
  if (!(hasFailed || isFoundOut(before, after)) || after.cause === undefined) return [];
  return [{ type: 'Warning', reason: after.cause.reason, message: after.waitingFor ?? '' }];
}

/** What only a person can mend. */
function heldIn(status: Status | undefined): Pick<Note, 'reason' | 'message'> | undefined {
  const stalled = status?.conditions.find((condition) => condition.type === 'Stalled' && condition.status === 'True');
  if (stalled !== undefined) return { reason: stalled.reason, message: stalled.message };
  const { cause, waitingFor = '', state } = status ?? {};
  return cause?.needs === 'UserAction' && state !== 'Paused'
    ? { reason: cause.reason, message: waitingFor }
    : undefined;
}

function isFoundOut(before: Status | undefined, after: Status): boolean {
  const [was, is] = [before?.outages?.at(-1), after.outages?.at(-1)];
  const goesOn = is !== undefined && is.endTime === undefined && was?.startTime === is.startTime;
  return goesOn && was?.reason !== is.reason && before?.cause?.needs === 'Wait';
}
