import type { KubeObject } from '../../../kube/object.ts';
import { recordsAt } from '../json.ts';
import type { PodBehavior } from './behavior.ts';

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
  const previous = variable('PREVIOUS_REPORT');
  const hostsIn = (name: string): string[] => variable(name).match(/[^,]+/g) ?? [];
  const count = (host: string, name: string) => Number(getNode(host)?.metadata.annotations?.[`sim/${name}`]) || 0;
  const refilled = hostsIn('RECOUNT').filter((host) => count(host, 'stuck-instances') > 0);
  const entries = [...hostsIn('DRAINING'), ...refilled].map((host) => {
    const stuck = count(host, 'stuck-instances');
    const total = Math.max(stuck, count(host, 'instances'));
    const before = previous.split(',').find((entry) => entry.startsWith(`${host}=`));
    const remaining =
      before === undefined ? total : Math.max(stuck, Number.parseInt(before.slice(host.length + 1)) - 1);
    return `${host}=${remaining}/${total}${stuck > 0 ? `:${getNode(host)?.metadata.uid}=failed` : ''}`;
  });
  // Like the real Job, report a limited number of hosts, and the empty ones first.
  const byUrgency = entries.toSorted((a, b) => Number(b.includes('=0/')) - Number(a.includes('=0/')));
  const reported = byUrgency.slice(0, maxReportedHosts);
  const terminationMessage = entries.filter((entry) => reported.includes(entry)).join(',') || 'none';
  const isWaiting = terminationMessage === previous && /=[1-9]/.test(previous);
  return { terminationMessage, ...(isWaiting && { runMs: idleRunMs }) };
}
