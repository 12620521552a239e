import type { KubeObject } from '../../kube/object.ts';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { nodesStatusSchema } from '../../machines/engine/status/nodes.ts';
import { readStoredStatus, type StoredResource } from '../../machines/engine/status/stored-status.ts';
import { type OperatorDefinition, getOperatorOf } from '../../machines/engine/operator-definition.ts';
import { isLoss, readProblems } from '../../machines/engine/status/problem.ts';
import { isIncident, listOpenPeriods } from '../../machines/engine/status/run.ts';
import { listDisruptions, sumDowntime } from '../../tools/diagnosis/history/disruptions.ts';
import { metricPrefix } from './metrics.ts';
import { listProblemLabels, type Labels } from './problem-metrics.ts';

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
  const samples = new Map<string, Map<string, number>>();
  const set: SetSample = (metric, labels, value = 1) =>
    samples.getOrInsertComputed(metric, () => new Map()).set(formatLabels(labels), value);
  const all = kinds.flatMap((kind) => listResources(kind).map((cr) => ({ kind, cr })));
  for (const [kind, resources] of Map.groupBy(all, (each) => each.kind.declaration.kind))
    for (const [state, { length }] of Map.groupBy(resources, ({ cr }) => reportedState(cr)))
      set('resources', { kind, state }, length);
  for (const resources of Map.groupBy(all, ({ cr }) => cr.metadata.namespace).values()) {
    const { problems, inherited } = listProblemLabels(resources);
    for (const labels of problems) set('resource_problem', labels);
    for (const labels of inherited) set('resource_condition_inherited', labels);
  }
  for (const { kind, cr } of all) {
    const resource = { kind: kind.declaration.kind, namespace: cr.metadata.namespace ?? '', name: cr.metadata.name };
    for (const { type, status } of readStoredStatus(cr)?.conditions.filter(hasMetric) ?? [])
      set('resource_condition', { ...resource, condition: type }, Number(status === 'True'));
    set('resource_unavailable_seconds', resource, getOutageMs(cr, now) / 1000);
    setStatusSamples(set, resource, cr);
  }
  for (const { metadata } of claims) {
    const { namespace = '', name: persistentvolumeclaim, annotations } = metadata;
    const [kind = '', name] = annotations?.[operator.annotations.owner]?.split('/') ?? [];
    if (name !== undefined) set('volume_info', { kind, namespace, name, persistentvolumeclaim });
  }
  return Object.entries(resourceMetricDefinitions)
    .map(([name, { help }]) => {
      const metric = metricPrefix(operator) + name;
      const lines = Array.from(samples.get(name) ?? [], ([labels, value]) => `${metric}{${labels}} ${value}\n`);
      return `# HELP ${metric} ${help}\n# TYPE ${metric} gauge\n${lines.join('')}`;
    })
    .join('');
}

/** Sets the value of one series. The default is 1. */
type SetSample = (metric: keyof typeof resourceMetricDefinitions, labels: Labels, value?: number) => unknown;

function setStatusSamples(set: SetSample, resource: Labels, cr: StoredResource): void {
  const status = readStoredStatus(cr);
  for (const [job, { failures }] of Object.entries(status?.machine.attempts ?? {}))
    set('resource_job_failures', { ...resource, job_name: job }, failures);
  const expiry = Date.parse(cr.status?.machine?.certificateExpiry ?? '');
  if (!Number.isNaN(expiry)) set('overdue_certificate_expiry_timestamp_seconds', resource, expiry / 1000);
  for (const { name: workflow, state, category, step, total } of status?.workflows ?? []) {
    set('workflow_step', { ...resource, workflow, state, category }, step);
    set('workflow_steps', { ...resource, workflow, state, category }, total);
  }
  const nodes = cr.status?.['nodes'] === undefined ? undefined : nodesStatusSchema.safeParse(cr.status['nodes']).data;
  if (nodes === undefined) return;
  set('nodes', resource, nodes.total);
  set('nodes_ready', resource, nodes.ready);
  for (const node of nodes.unreachable ?? []) set('node_unreachable', { ...resource, node });
}

/** Truncates and escapes the values, because a status can contain arbitrary text. */
function formatLabels(labels: Labels): string {
  const format = ([name, value]: [string, string]) => `${name}="${value.slice(0, 320).replaceAll(/["\\\n]/g, '_')}"`;
  return Object.entries(labels).map(format).join(',');
}

function getOutageMs(cr: KubeObject, now: number): number {
  // Reading the history is slow.
  if (!readProblems(cr).some(isLoss)) return 0;
  const periods = listDisruptions(cr).flatMap(({ run, disruption }) => (isIncident(run) ? disruption : []));
  return sumDowntime(listOpenPeriods({ disruptions: periods }), now);
}

function reportedState({ status }: StoredResource): string {
  return typeof status?.state === 'string' ? status.state : 'Pending';
}
