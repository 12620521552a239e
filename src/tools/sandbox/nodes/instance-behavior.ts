/** Simulates the Jobs that move instances between compute nodes. */

import type { KubeObject } from '../../../kube/object.ts';
import { recordsAt } from '../json.ts';
import { type PodBehavior, passWith } from './behavior.ts';
import { countStuckInstances, InstanceScheduler } from './instances.ts';

/** The run time of a simulated node maintenance Job when instances remain but none of them can be migrated. */
const idleRunMs = 30_000;
const maxReportedHosts = 10;
const evacuationMs = 8_000;

function getVariable(pod: KubeObject, name: string): string {
  const env = recordsAt(recordsAt(pod, 'spec', 'containers')[0], 'env');
  return String(env.find((entry) => entry['name'] === name)?.['value'] ?? '');
}

/** The first run reports the number of instances, and each later run migrates one instance per node. */
export function emulateNodeMaintenance(pod: KubeObject, nodes: readonly KubeObject[]): PodBehavior {
  const previousText = getVariable(pod, 'PREVIOUS_HOSTS');
  const previous: readonly { host: string; total: number }[] = JSON.parse(previousText || '[]');
  const hostsIn = (name: string): string[] => getVariable(pod, name).match(/[^,]+/g) ?? [];
  const scheduler = new InstanceScheduler(nodes, hostsIn('CORDONED'));
  const refilled = hostsIn('RECOUNT').filter((host) => scheduler.count(host) > 0);
  const entries = [...hostsIn('DRAINING'), ...refilled].map((host) => {
    const node = scheduler.getNode(host);
    const before = previous.find((entry) => entry.host === host);
    const [stuck, total] = [countStuckInstances(node), Math.max(before?.total ?? 0, scheduler.count(host))];
    if (before !== undefined && scheduler.count(host) > stuck) scheduler.move(host);
    const remaining = scheduler.count(host);
    const isBlocked = stuck > 0 || (remaining > 0 && scheduler.findTarget(host) === undefined);
    return { host, remaining, total, blocked: isBlocked ? [{ instance: node?.metadata.uid, cause: 'failed' }] : [] };
  });
  // Like the real Job, report a limited number of hosts, and the empty ones first.
  const byUrgency = entries.toSorted((a, b) => Number(b.remaining === 0) - Number(a.remaining === 0));
  const reported = byUrgency.slice(0, maxReportedHosts);
  const hosts = entries.filter((entry) => reported.includes(entry));
  const isWaiting = JSON.stringify(hosts) === previousText && hosts.some(({ remaining }) => remaining > 0);
  return { ...passWith({ hosts }), instanceCounts: scheduler.counts, ...(isWaiting && { runMs: idleRunMs }) };
}

interface RecoveryTask {
  readonly host: string;
  readonly action: string;
  readonly scope: string;
  readonly isConfirmed: boolean;
}

/** All instances have their disks where Nova's spec puts them, and the lockout from Ceph always succeeds. */
export function emulateRecovery(pod: KubeObject, nodes: readonly KubeObject[]): PodBehavior {
  const tasks: readonly RecoveryTask[] = JSON.parse(getVariable(pod, 'TASKS') || '[]');
  const { rbd, isShared }: { rbd?: object; isShared?: boolean } = JSON.parse(getVariable(pod, 'STORAGE') || '{}');
  const scheduler = new InstanceScheduler(nodes, []);
  const log: string[] = [];
  const reports = tasks.map(({ host, action, scope, isConfirmed }) => {
    if (action === 'release') return [host, { left: 0, causes: [], instances: [] }];
    const isLocal = rbd === undefined && isShared !== true;
    const obstacle = isLocal ? scope === 'shared' && 'local' : rbd === undefined && !isConfirmed && 'unfenced';
    const total = scheduler.count(host);
    if (obstacle === false) for (let index = 0; index < total; index++) scheduler.move(host);
    const [left, cause] = [scheduler.count(host), obstacle || 'capacity'];
    log.push(`Evacuated ${total - left} of ${total} instances from ${host}.`);
    const instances = left === 0 ? [] : [{ id: scheduler.getNode(host)?.metadata.uid, cause }];
    return [host, { left, causes: instances.map((each) => each.cause), instances }];
  });
  const result = { ...passWith({ hosts: Object.fromEntries(reports) }), instanceCounts: scheduler.counts };
  return { ...result, ...(log.length > 0 && { log: log.join('\n'), runMs: evacuationMs }) };
}
