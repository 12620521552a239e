import type { KubeObject } from '../../kube/object.ts';
import type { Kind } from '../../machines/engine/kind.ts';
import { nodesStatus } from '../../machines/engine/status/nodes.ts';
import { storedStatus } from '../../machines/engine/status/stored.ts';

/** Those that people alert on. */
export const exportedConditions = new Set([
  'Ready',
  'Available',
  'Stalled',
  'ComputesAvailable',
  'ChassisAvailable',
  'CertificateExpiring',
  'RotationPending',
]);

const resourceLabels = ['kind', 'namespace', 'name'];

export const resourceMetrics = {
  openstack_operator_resources: { help: 'Number of custom resources in each state.', labelNames: ['kind', 'state'] },
  openstack_operator_resource_condition: {
    help: 'Whether a status condition of a custom resource is True (1) or not (0).',
    labelNames: [...resourceLabels, 'condition'],
  },
  openstack_operator_resource_unavailable_seconds: {
    help: 'Time since a previously Ready custom resource became unavailable, in seconds. The value is 0 while it is available.',
    labelNames: resourceLabels,
  },
  openstack_operator_resource_job_failures: {
    help: 'Number of consecutive failures of a Job.',
    labelNames: [...resourceLabels, 'job'],
  },
  openstack_operator_nodes: {
    help: 'Number of compute or network nodes assigned to a custom resource, including unreachable nodes.',
    labelNames: resourceLabels,
  },
  openstack_operator_nodes_ready: {
    help: 'Number of compute or network nodes assigned to a custom resource that are reachable and ready.',
    labelNames: resourceLabels,
  },
  openstack_operator_node_unreachable: {
    help: 'One series for each unreachable compute or network node of a custom resource. The value is always 1.',
    labelNames: [...resourceLabels, 'node'],
  },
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
  const lines: Record<keyof typeof resourceMetrics, string[]> = {
    openstack_operator_resources: [],
    openstack_operator_resource_condition: [],
    openstack_operator_resource_unavailable_seconds: [],
    openstack_operator_resource_job_failures: [],
    openstack_operator_nodes: [],
    openstack_operator_nodes_ready: [],
    openstack_operator_node_unreachable: [],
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
        if (!exportedConditions.has(type)) continue;
        lines.openstack_operator_resource_condition.push(`{${resource},condition="${type}"} ${is === 'True' ? 1 : 0}`);
        if (type === 'Available' && is === 'False' && state === 'Degraded') since = Date.parse(lastTransitionTime);
      }
      lines.openstack_operator_resource_unavailable_seconds.push(`{${resource}} ${Math.max(0, now - since) / 1000}`);
      for (const [job, { failures }] of Object.entries(status?.machine.attempts ?? {}))
        lines.openstack_operator_resource_job_failures.push(`{${resource},job="${labelValue(job)}"} ${failures}`);
      const nodes = nodesOf(cr);
      if (nodes === undefined) continue;
      lines.openstack_operator_nodes.push(`{${resource}} ${nodes.total}`);
      lines.openstack_operator_nodes_ready.push(`{${resource}} ${nodes.ready}`);
      for (const node of new Set(nodes.unreachable))
        lines.openstack_operator_node_unreachable.push(`{${resource},node="${labelValue(node, 253)}"} 1`);
    }
    for (const [state, count] of states)
      lines.openstack_operator_resources.push(`{kind="${kind}",state="${labelValue(state)}"} ${count}`);
  }
  return Object.entries(lines)
    .map(([metric, values]) => {
      const about = `# HELP ${metric} ${resourceMetrics[metric as keyof typeof resourceMetrics].help}\n# TYPE ${metric} gauge\n`;
      return about + values.map((value) => `${metric}${value}\n`).join('');
    })
    .join('');
}

function nodesOf(cr: KubeObject) {
  const nodes = (cr['status'] as { nodes?: unknown } | undefined)?.nodes;
  return nodes === undefined ? undefined : nodesStatus.safeParse(nodes).data;
}

/** Names of objects need none of this; whoever may write a status may write anything there. */
function labelValue(text: string, maxLength = 64): string {
  return text.slice(0, maxLength).replaceAll(/["\\\n]/g, '_');
}
