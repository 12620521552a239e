import { qualifiedResourceName, type ResourceType } from '../../kube/object.ts';
import type { Clock } from '../../kube/ports.ts';
import { installCrdsCommand } from '../definitions.ts';

/** Says what is wrong, in words for a person, or nothing when all is well. Must be quick. */
export type HealthCheck = () => string | undefined;

/** Alive: the server was heard of by each reflector within the limit. A watch that begins anew is well within it. */
export function watchActivityCheck(reflectors: () => readonly WatchState[], limitMs = 300_000): HealthCheck {
  return () => {
    // What was never heard of is not ready; a restart would not help it.
    const stale = reflectors().filter((reflector) => reflector.isSynced && reflector.lastActivityMs() > limitMs);
    return stale.length === 0 ? undefined : `no watch activity for ${limitMs / 1_000} s: ${resourceNames(stale)}`;
  };
}

/** Ready: each reflector has got its first list, of a type that the server still knows. */
export function cacheSyncCheck(reflectors: () => readonly WatchState[]): HealthCheck {
  return () => {
    const unserved = reflectors().filter(({ isServed, type }) => !isServed && type.isOptional !== true);
    if (unserved.length > 0) return `CRDs are not installed: ${resourceNames(unserved)}. Run ${installCrdsCommand}`;
    const unsynced = reflectors().filter((reflector) => !reflector.isSynced);
    return unsynced.length === 0 ? undefined : `caches are not synced yet: ${resourceNames(unsynced)}`;
  };
}

/**
 * Alive: who has the lead can use it. A process that thinks it leads but has not renewed for longer than a lease lasts
 * should have stopped by itself.
 */
export function leaseRenewalCheck(elector: { sinceRenewalMs(): number | undefined }, limitMs = 20_000): HealthCheck {
  return () => {
    const since = elector.sinceRenewalMs();
    if (since === undefined || since <= limitMs) return undefined;
    return `this replica is the leader, but last renewed its lease ${Math.round(since / 1_000)} s ago`;
  };
}

/**
 * Alive: what is known of the cluster is of the time it is at. It is not while etcd was put back to an earlier state and
 * not everything is listed anew: that takes a second or two, or a person.
 */
export function etcdRestoreCheck({
  restoreDetector,
}: {
  readonly restoreDetector: { readonly problem: string | undefined };
}): HealthCheck {
  return () => restoreDetector.problem;
}

/** Alive: the event loop did not stand still for longer than the limit. */
export function eventLoopLagCheck(loop: EventLoopMonitor, limitMs = 5_000): HealthCheck {
  return () => (loop.lagMs() <= limitMs ? undefined : `the event loop was blocked for ${Math.round(loop.lagMs())} ms`);
}

export interface WatchState {
  readonly type: ResourceType;
  readonly isSynced: boolean;
  readonly isServed: boolean;
  lastActivityMs(): number;
}

export interface EventLoopMonitor {
  /** The longest that a timer came late, among the last ten looks. */
  lagMs(): number;
  stop(): void;
}

/** Looks every second how late its timer comes. */
export function startEventLoopMonitor(clock: Clock): EventLoopMonitor {
  const intervalMs = 1_000;
  const lags: number[] = [];
  let cancel = scheduleSample();
  return { lagMs: () => Math.max(0, ...lags), stop: () => cancel() };

  function scheduleSample(): () => void {
    const due = clock.monotonic() + intervalMs;
    return clock.after(intervalMs, () => {
      lags.push(clock.monotonic() - due);
      if (lags.length > 10) lags.shift();
      cancel = scheduleSample();
    });
  }
}

function resourceNames(states: readonly WatchState[]): string {
  return states.map((state) => qualifiedResourceName(state.type)).join(', ');
}
