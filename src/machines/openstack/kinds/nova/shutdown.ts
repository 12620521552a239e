import type { RenderContext } from '../../../engine/render-context.ts';
import { desiredRelease, type ImageSpec } from '../../upgrade/releases.ts';

/**
 * The termination grace period of a nova-compute Pod, in seconds. It exceeds Nova's `graceful_shutdown_timeout` of 180
 * seconds, so that the kubelet does not interrupt an instance build before Nova would.
 */
export const computeGracePeriodSeconds = 190;

/**
 * Returns the environment variable that sets how long a Nova 2026.1 service sleeps after SIGTERM. By default, even an
 * idle service sleeps for 160 s. Source: `graceful_shutdown` in `nova/compute/manager.py`. After the sleep,
 * the patch `nova-long-tasks` waits for instance builds and snapshots.
 *
 * Other releases get no variable. In Nova 2026.2, the same option limits the time for running RPC calls, so a low value
 * would abort them.
 */
export function shutdownEnv(scope: RenderContext<ImageSpec>, sleepSeconds: number): Record<string, string> {
  return desiredRelease(scope) === '2026.1' ? { OS_DEFAULT__MANAGER_SHUTDOWN_TIMEOUT: String(sleepSeconds) } : {};
}
