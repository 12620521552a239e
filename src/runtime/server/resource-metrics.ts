import type { KubeObject } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { nodesStatusSchema } from '../../machines/engine/status/nodes.ts';
import { readStoredStatus, type StoredResource } from '../../machines/engine/status/stored-status.ts';
import { type OperatorDefinition, getOperatorOf } from '../../machines/engine/operator-definition.ts';
import { isLoss, readProblems } from '../../machines/engine/status/problem.ts';
import { isIncident } from '../../machines/engine/status/run.ts';
import { listDisruptions, sumDowntime } from '../../tools/diagnosis/history/disruptions.ts';
import { metricPrefix } from './metrics.ts';
import { listProblemLabels } from './problem-metrics.ts';

/** Returns the condition types that are exported as metrics, because they are useful for alerts. */
export function listConditionsInMetrics({ conditionsInMetrics = [] }: OperatorDefinition): string[] {
  return ['Ready', 'Available', 'Stalled', 'Progressing', 'Degraded', ...conditionsInMetrics];
}

const resourceLabels = ['kind', 'namespace', 'name'];

/** The help text and labels of the gauges that report custom resource statuses, by name without the prefix. */
export const resourceMetricDefinitions = {
  resources: {
    help: 'Number of custom resources in each state (status.state), such as Ready, Upgrading or Degraded.',
    labelNames: ['kind', 'state'],
  },
  resource_condition: {
    help: 'Whether a status condition of a custom resource is True (1) or not (0).',
    labelNames: [...resourceLabels, 'condition'],
  },
  resource_problem: {
    help: 'Identifies each root cause in status.problems, and the custom resource that it concerns. The label capability lists what deployed resources have lost, separated by commas. The value is always 1.',
    labelNames: [...resourceLabels, 'reason', 'severity', 'subject', 'capability'],
  },
  resource_condition_inherited: {
    help: 'Identifies the conditions with which a custom resource only repeats the problem of a dependency or component, or the planned change of its owner. The value is always 1.',
    labelNames: [...resourceLabels, 'condition'],
  },
  resource_unavailable_seconds: {
    help: 'Duration of the current outage of a custom resource, in seconds. It is the time for which the ongoing incident in the history has lacked a capability. The value is 0 at all other times.',
    labelNames: resourceLabels,
  },
  resource_job_failures: {
    help: 'Number of consecutive failures of a Job.',
    // The label is named `job_name`, because Prometheus reserves `job` for the scrape target.
    labelNames: [...resourceLabels, 'job_name'],
  },
  overdue_certificate_expiry_timestamp_seconds: {
    help: 'Unix time at which the first certificate in use expires. The series exists while the CertificateExpiring condition is True.',
    labelNames: resourceLabels,
  },
  workflow_step: {
    help: 'Number of the current step of a workflow, such as an upgrade. An idle workflow has no series.',
    labelNames: [...resourceLabels, 'workflow', 'state', 'category'],
  },
  workflow_steps: {
    help: 'Number of steps of a workflow. An idle workflow has no series.',
    labelNames: [...resourceLabels, 'workflow', 'state', 'category'],
  },
  nodes: {
    help: 'Number of nodes that a custom resource manages, including unreachable nodes.',
    labelNames: resourceLabels,
  },
  nodes_ready: {
    help: 'Number of reachable and ready nodes of a custom resource.',
    labelNames: resourceLabels,
  },
  node_unreachable: {
    help: 'Identifies the unreachable nodes of a custom resource. Each unreachable node has one series with the value 1.',
    labelNames: [...resourceLabels, 'node'],
  },
  volume_info: {
    help: 'Identifies the PersistentVolumeClaims of a custom resource, for joins with the volume metrics of the kubelet. The value is always 1.',
    labelNames: [...resourceLabels, 'persistentvolumeclaim'],
  },
} as const;

/**
 * Renders the metrics of all custom resources in the Prometheus text format. They depend only on cached objects, so
 * a standby reports the same values as the leader.
 *
 * The function bypasses the metrics registry for speed. With 10,000 resources (50,000 lines), the registry would block
 * the event loop for a second.
 */
export function renderResourceMetrics(
  kinds: readonly KindDefinition[],
  listResources: (kind: KindDefinition) => readonly KubeObject[],
  claims: readonly KubeObject[],
  now: number,
): string {
  const operator = getOperatorOf(kinds);
  const conditionTypesInMetrics = new Set(listConditionsInMetrics(operator));
  const hasMetric = ({ type, reason }: { type: string; reason: string }): boolean =>
    conditionTypesInMetrics.has(type) && operator.reasonsWithoutMetric?.includes(reason) !== true;
  const all = kinds.flatMap((kind) => listResources(kind).map((cr) => ({ kind, cr })));
  const labels = [...Map.groupBy(all, ({ cr }) => cr.metadata.namespace).values()].map(listProblemLabels);
  const lines: Record<keyof typeof resourceMetricDefinitions, string[]> = {
    resources: [],
    resource_condition: [],
    resource_problem: infoSeries(labels.flatMap(({ problems }) => problems)),
    resource_condition_inherited: infoSeries(labels.flatMap(({ inherited }) => inherited)),
    resource_unavailable_seconds: [],
    resource_job_failures: [],
    overdue_certificate_expiry_timestamp_seconds: [],
    workflow_step: [],
    workflow_steps: [],
    nodes: [],
    nodes_ready: [],
    node_unreachable: [],
    volume_info: claims.flatMap((claim) => volumeSeries(operator, claim)),
  };
  for (const definition of kinds) {
    const { kind } = definition.declaration;
    const states = new Map<string, number>();
    for (const cr of listResources(definition)) {
      const { namespace = '', name } = cr.metadata;
      const status = readStoredStatus(cr);
      const state = reportedState(cr);
      states.set(state, (states.get(state) ?? 0) + 1);
      const resource = `kind="${kind}",namespace="${namespace}",name="${name}"`;
      const conditions = status?.conditions ?? [];
      for (const { type, status: conditionStatus } of conditions.filter(hasMetric))
        lines.resource_condition.push(`{${resource},condition="${type}"} ${conditionStatus === 'True' ? 1 : 0}`);
      lines.resource_unavailable_seconds.push(`{${resource}} ${getOutageMs(cr, now) / 1000}`);
      for (const [job, { failures }] of Object.entries(status?.machine.attempts ?? {}))
        lines.resource_job_failures.push(`{${resource},job_name="${sanitizeLabelValue(job)}"} ${failures}`);
      lines.overdue_certificate_expiry_timestamp_seconds.push(...expirySeries(resource, cr));
      const workflows = workflowSeries(resource, status);
      lines.workflow_step.push(...workflows.map(({ labels, step }) => `${labels} ${step}`));
      lines.workflow_steps.push(...workflows.map(({ labels, total }) => `${labels} ${total}`));
      const nodes = nodesOf(cr);
      if (nodes === undefined) continue;
      lines.nodes.push(`{${resource}} ${nodes.total}`);
      lines.nodes_ready.push(`{${resource}} ${nodes.ready}`);
      for (const node of new Set(nodes.unreachable))
        lines.node_unreachable.push(`{${resource},node="${sanitizeLabelValue(node, 253)}"} 1`);
    }
    for (const [state, count] of states)
      lines.resources.push(`{kind="${kind}",state="${sanitizeLabelValue(state)}"} ${count}`);
  }
  return Object.entries(lines)
    .map(([name, values]) => {
      const metric = metricPrefix(operator) + name;
      const header = `# HELP ${metric} ${resourceMetricDefinitions[name as keyof typeof resourceMetricDefinitions].help}\n# TYPE ${metric} gauge\n`;
      return header + values.map((value) => `${metric}${value}\n`).join('');
    })
    .join('');
}

/** Returns one sample with the value 1 for each distinct set of labels. */
function infoSeries(series: readonly Readonly<Record<string, string>>[]): string[] {
  const format = ([name, value]: [string, string]): string => `${name}="${sanitizeLabelValue(value, 320)}"`;
  return [...new Set(series.map((labels) => `{${Object.entries(labels).map(format).join(',')}} 1`))];
}

function getOutageMs(cr: KubeObject, now: number): number {
  // Reading the history is slow.
  if (!readProblems(cr).some(isLoss)) return 0;
  const ongoing = listDisruptions(cr).filter(({ run, disruption }) => isIncident(run) && !disruption.endTime);
  return sumDowntime(
    ongoing.map(({ disruption }) => disruption),
    now,
  );
}

function reportedState({ status }: StoredResource): string {
  return typeof status?.state === 'string' ? status.state : 'Pending';
}

function workflowSeries(resource: string, status: StoredResource['status']) {
  return (status?.workflows ?? []).map(({ name, state, category, step, total }) => ({
    labels: `{${resource},workflow="${sanitizeLabelValue(name)}",state="${sanitizeLabelValue(state)}",category="${category}"}`,
    step,
    total,
  }));
}

function volumeSeries(
  operator: OperatorDefinition,
  { metadata: { namespace = '', name, annotations } }: KubeObject,
): string[] {
  const [kind, owner] = annotations?.[operator.annotations.owner]?.split('/') ?? [];
  if (kind === undefined || owner === undefined) return [];
  const resource = `kind="${sanitizeLabelValue(kind)}",namespace="${namespace}",name="${sanitizeLabelValue(owner, 253)}"`;
  return [`{${resource},persistentvolumeclaim="${name}"} 1`];
}

function nodesOf(cr: StoredResource) {
  const nodes = cr.status?.['nodes'];
  return nodes === undefined ? undefined : nodesStatusSchema.safeParse(nodes).data;
}

/** Truncates and escapes a label value. Object names do not need this, but a status can contain arbitrary text. */
function sanitizeLabelValue(text: string, maxLength = 64): string {
  return text.slice(0, maxLength).replaceAll(/["\\\n]/g, '_');
}

function expirySeries(labels: string, { status }: StoredResource): string[] {
  const time = Date.parse(status?.machine?.certificateExpiry ?? '');
  return Number.isNaN(time) ? [] : [`{${labels}} ${time / 1000}`];
}
