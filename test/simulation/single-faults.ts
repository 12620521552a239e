import type { RequestFaultName, WatchEventFaultName } from '../../src/tools/sandbox/faults/connection-faults.ts';
import { watchEventFaults, processPauseFaults, requestFaultsFor } from './faults.ts';
import type { FaultProfile } from './network.ts';
import type { SimulationReport } from './simulation.ts';
import type { SimulationWorkload } from './workload.ts';

/**
 * One fault, injected at one API request or watch event of a test scenario. If `hasStandby` is true, two operator
 * processes run.
 */
export interface SingleFault {
  readonly workload: SimulationWorkload;
  readonly hasStandby: boolean;
  readonly target: 'request' | 'event';
  readonly number: number;
  readonly fault: RequestFaultName | WatchEventFaultName;
}

/**
 * Returns every fault that applies to a request or watch event of the fault-free run. With `hasStandby`, returns only
 * process pauses. A pause needs a standby process that can become the leader.
 */
export function enumerateSingleFaults(
  workload: SimulationWorkload,
  baseline: SimulationReport,
  hasStandby: boolean,
): SingleFault[] {
  const singleFaults = baseline.log.flatMap((request): SingleFault[] =>
    (hasStandby ? processPauseFaults : requestFaultsFor(request)).map((fault) => ({
      workload,
      hasStandby,
      target: 'request',
      number: request.number,
      fault,
    })),
  );
  if (hasStandby) return singleFaults;
  for (let number = 1; number <= baseline.events; number++)
    for (const fault of watchEventFaults) singleFaults.push({ workload, hasStandby, target: 'event', number, fault });
  return singleFaults;
}

/** Returns a fault profile that injects only the given fault. */
export function singleFaultProfile({ target, number, fault }: SingleFault): FaultProfile {
  const isTarget = (candidate: string, position: number): boolean => candidate === target && position === number;
  return {
    request: (request) => (isTarget('request', request.number) ? (fault as RequestFaultName) : undefined),
    event: (position) => (isTarget('event', position) ? (fault as WatchEventFaultName) : undefined),
    latencyMs: () => 1,
    lagMs: () => 0,
  };
}
