import { qualifiedResourceName, type ResourceType } from '../../kube/object.ts';
import type { Clock } from '../../kube/clock.ts';
import type { OperatorDefinition } from '../../machines/engine/operator-definition.ts';
import { getInstallCrdsCommand } from '../crd-check.ts';

/** Returns a human-readable problem, or undefined if the check passes. It must return quickly. */
export type HealthCheck = () => string | undefined;

/**
 * Liveness check that fails if a reflector has had no activity for `limitMs`. Healthy watches reconnect well within
 * that limit.
 */
export function watchActivityCheck(reflectors: () => readonly WatchState[], limitMs = 300_000): HealthCheck {
  return () => {
    // Ignore reflectors that have never synced, because restarting the operator would not fix them. The readiness check
    // reports them.
    const stale = reflectors().filter((reflector) => reflector.isSynced && reflector.lastActivityMs() > limitMs);
    return stale.length === 0 ? undefined : `no watch activity for ${limitMs / 1_000} s: ${resourceNames(stale)}`;
  };
}

/**
 * Readiness check that passes when every reflector has completed its initial list and all required types are served.
 */
export function cacheSyncCheck(operator: OperatorDefinition, reflectors: () => readonly WatchState[]): HealthCheck {
  return () => {
    const unserved = reflectors().filter(({ isServed, type }) => !isServed && type.isOptional !== true);
    if (unserved.length > 0)
      return `CRDs are not installed: ${resourceNames(unserved)}. Run ${getInstallCrdsCommand(operator)}`;
    const unsynced = reflectors().filter((reflector) => !reflector.isSynced);
    return unsynced.length === 0
      ? undefined
      : `the operator has not finished loading these resource types into its cache: ${resourceNames(unsynced)}`;
  };
}

/**
 * Liveness check that fails if the leader's last renewal is older than the lease duration. Such a process should
 * already have exited.
 */
export function leaseRenewalCheck(elector: { sinceRenewalMs(): number | undefined }, limitMs = 20_000): HealthCheck {
  return () => {
    const since = elector.sinceRenewalMs();
    if (since === undefined || since <= limitMs) return undefined;
    const seconds = Math.round(since / 1_000);
    return `this operator replica is the leader, but it has not renewed its Lease for ${seconds} seconds`;
  };
}

/**
 * Liveness check that fails while the operator recovers from an etcd restore by relisting all objects. The recovery
 * takes one or two seconds, unless the API servers must be restarted manually.
 */
export function etcdRestoreCheck({
  restoreDetector,
}: {
  readonly restoreDetector: { readonly problem: string | undefined };
}): HealthCheck {
  return () => restoreDetector.problem;
}

/** Liveness check that fails if the event loop was recently blocked for longer than `limitMs`. */
export function eventLoopLagCheck(loop: EventLoopMonitor, limitMs = 5_000): HealthCheck {
  return () => (loop.lagMs() <= limitMs ? undefined : `the event loop was blocked for ${Math.round(loop.lagMs())} ms`);
}

/** The state of a reflector that the health checks read. */
export interface WatchState {
  readonly type: ResourceType;
  readonly isSynced: boolean;
  readonly isServed: boolean;
  lastActivityMs(): number;
}

export interface EventLoopMonitor {
  /** Returns the longest timer delay among the last ten samples. */
  lagMs(): number;
  stop(): void;
}

/** Measures event loop lag by sampling how late a one-second timer fires. */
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
