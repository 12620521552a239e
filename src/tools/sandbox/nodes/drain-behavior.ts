import type { KubeObject } from '../../../kube/object.ts';
import { recordsAt } from '../json.ts';
import { type PodBehavior, passWith } from './behavior.ts';

/** The run time of a simulated node maintenance Job when instances remain but none of them can be migrated. */
const idleRunMs = 30_000;
const maxReportedHosts = 10;

/**
 * Simulates the Job that migrates Nova instances off draining nodes. The first run reports the number of instances, and
 * each later run migrates one instance per node. These Node annotations configure the simulation:
 *
 * - `sim/instances`: the number of instances at the start of the drain.
 * - `sim/stuck-instances`: how many of those instances cannot be migrated. A recount finds only these.
 */
export function emulateNodeMaintenance(
  pod: KubeObject,
  getNode: (name: string) => KubeObject | undefined,
): PodBehavior {
  const env = recordsAt(recordsAt(pod, 'spec', 'containers')[0], 'env');
  const variable = (name: string): string => String(env.find((entry) => entry['name'] === name)?.['value'] ?? '');
  const previous: readonly { host: string; remaining: number }[] = JSON.parse(variable('PREVIOUS_HOSTS') || '[]');
  const hostsIn = (name: string): string[] => variable(name).match(/[^,]+/g) ?? [];
  const count = (host: string, name: string) => Number(getNode(host)?.metadata.annotations?.[`sim/${name}`]) || 0;
  const refilled = hostsIn('RECOUNT').filter((host) => count(host, 'stuck-instances') > 0);
  const entries = [...hostsIn('DRAINING'), ...refilled].map((host) => {
    const stuck = count(host, 'stuck-instances');
    const total = Math.max(stuck, count(host, 'instances'));
    const before = previous.find((entry) => entry.host === host);
    const remaining = before === undefined ? total : Math.max(stuck, before.remaining - 1);
    return {
      host,
      remaining,
      total,
      blocked: stuck > 0 ? [{ instance: getNode(host)?.metadata.uid, cause: 'failed' }] : [],
    };
  });
  // Like the real Job, report a limited number of hosts, and the empty ones first.
  const byUrgency = entries.toSorted((a, b) => Number(b.remaining === 0) - Number(a.remaining === 0));
  const reported = byUrgency.slice(0, maxReportedHosts);
  const hosts = entries.filter((entry) => reported.includes(entry));
  const isWaiting =
    JSON.stringify(hosts) === variable('PREVIOUS_HOSTS') && hosts.some(({ remaining }) => remaining > 0);
  return { ...passWith({ hosts }), ...(isWaiting && { runMs: idleRunMs }) };
}
