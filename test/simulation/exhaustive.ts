import { eventFaults, pauseFaults, requestFaultsFor, type EventFault, type RequestFault } from './faults.ts';
import type { Weather } from './network.ts';
import type { Report } from './simulation.ts';
import type { Workload } from './workload.ts';

/** One fault at one place of a workload; `pair` with two processes, of which one leads. */
export interface Strike {
  readonly workload: Workload;
  readonly pair: boolean;
  readonly place: 'request' | 'event';
  readonly number: number;
  readonly fault: RequestFault | EventFault;
}

/**
 * Every fault that each request can have, once at each request, and each fault of a stream at each event. Pauses need two
 * processes, of which the second takes over.
 */
export function strikesOn(workload: Workload, calm: Report, pair: boolean): Strike[] {
  const strikes = calm.log.flatMap((request): Strike[] =>
    (pair ? pauseFaults : requestFaultsFor(request)).map((fault) => ({
      workload,
      pair,
      place: 'request',
      number: request.number,
      fault,
    })),
  );
  if (pair) return strikes;
  for (let number = 1; number <= calm.events; number++)
    for (const fault of eventFaults) strikes.push({ workload, pair, place: 'event', number, fault });
  return strikes;
}

/** Returns a fault profile that injects only the given fault. */
export function weatherOf({ place, number, fault }: Strike): Weather {
  const hits = (where: string, at: number): boolean => where === place && at === number;
  return {
    request: (request) => (hits('request', request.number) ? (fault as RequestFault) : undefined),
    event: (at) => (hits('event', at) ? (fault as EventFault) : undefined),
    latencyMs: () => 1,
    lagMs: () => 0,
  };
}
