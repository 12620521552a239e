import type { KubeObject } from '../../kube/object.ts';
import type { Kind } from '../../machines/engine/kind.ts';
import { storedStatus } from '../../machines/engine/status/stored.ts';

/** Those that people alert on. */
const told = new Set(['Ready', 'Available', 'Stalled', 'ComputesAvailable', 'ChassisAvailable', 'CertificateExpiring']);

const help = {
  machine_instances: 'Resources by the state of their machine',
  machine_condition: 'Conditions of each resource: 1 where True, else 0',
  machine_not_serving_seconds: 'For how long a resource that was Ready has not done its work; 0 while it does',
  machine_job_failures: 'How often a Job has failed in a row',
} as const;

/**
 * How each resource stands, from its status alone: a standby tells the same as the leader. As text in Prometheus' format:
 * ten thousand resources have fifty thousand lines, with which a registry would keep the event loop for a second.
 */
export function standingMetrics(
  kinds: readonly Kind[],
  all: (kind: Kind) => readonly KubeObject[],
  now: number,
): string {
  const lines: Record<keyof typeof help, string[]> = {
    machine_instances: [],
    machine_condition: [],
    machine_not_serving_seconds: [],
    machine_job_failures: [],
  };
  for (const one of kinds) {
    const { kind } = one.declaration;
    const states = new Map<string, number>();
    for (const cr of all(one)) {
      const { namespace = '', name } = cr.metadata;
      const status = storedStatus(cr);
      const state = status?.state.split('.')[0] ?? 'Pending';
      states.set(state, (states.get(state) ?? 0) + 1);
      const resource = `kind="${kind}",namespace="${namespace}",name="${name}"`;
      let since = now;
      for (const { type, status: is, lastTransitionTime } of status?.conditions ?? []) {
        if (!told.has(type)) continue;
        lines.machine_condition.push(`{${resource},condition="${type}"} ${is === 'True' ? 1 : 0}`);
        if (type === 'Available' && is === 'False' && state === 'Degraded') since = Date.parse(lastTransitionTime);
      }
      lines.machine_not_serving_seconds.push(`{${resource}} ${Math.max(0, now - since) / 1000}`);
      for (const [job, { failures }] of Object.entries(status?.machine.attempts ?? {}))
        lines.machine_job_failures.push(`{${resource},job="${labelValue(job)}"} ${failures}`);
    }
    for (const [state, count] of states)
      lines.machine_instances.push(`{kind="${kind}",state="${labelValue(state)}"} ${count}`);
  }
  return Object.entries(lines)
    .map(([metric, values]) => {
      const about = `# HELP ${metric} ${help[metric as keyof typeof help]}\n# TYPE ${metric} gauge\n`;
      return about + values.map((value) => `${metric}${value}\n`).join('');
    })
    .join('');
}

/** Names of objects need none of this; whoever may write a status may write anything there. */
function labelValue(text: string): string {
  return text.slice(0, 64).replaceAll(/["\\\n]/g, '_');
}
