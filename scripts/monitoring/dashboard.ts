/** The Grafana dashboard. It sets only non-default options, because Helm stores the chart in a size-limited Secret. */

import { freeSpaceQuery } from './alerts.ts';

interface PanelDefinition {
  readonly title: string;
  /** Maps each legend template to its query. */
  readonly queries: Readonly<Record<string, string>>;
  /** The ID of a Grafana unit. Defaults to a plain number. */
  readonly unit?: string;
  /** Shows the current value of a condition as a tile. The tile is green for 1 and red for 0. */
  readonly isCondition?: true;
}

const operator = 'job="$job"';
const cloud = `${operator}, namespace=~"$namespace"`;
const resource = '{{namespace}}/{{name}}';

const perResource = (series: string, extraLabels = ''): string =>
  `max by (kind, namespace, name${extraLabels}) (openstack_operator_${series})`;
const condition = (type: string, matcher = ''): string =>
  perResource(`resource_condition{${cloud}, condition="${type}"${matcher}}`);
const rate = (metric: string, label: string): string =>
  `sum by (${label}) (rate(${metric}{${operator}}[$__rate_interval]))`;

/** Selects a metric of the monitors, and merges it to the given labels. */
const ofMonitor = (metric: string, labels: string): string =>
  `max by (namespace, control_plane, ${labels}) (openstack_${metric}{namespace=~"$namespace"})`;
const monitored = '{{namespace}}/{{control_plane}}';
const check = `${monitored} {{service}}/{{check}}`;

const panels: readonly PanelDefinition[] = [
  { title: 'Checks', isCondition: true, queries: { [check]: ofMonitor('check_passed', 'service, check') } },
  { title: 'Check duration', unit: 's', queries: { [check]: ofMonitor('check_duration_seconds', 'service, check') } },
  { title: 'Available', isCondition: true, queries: { [resource]: condition('Available') } },
  { title: 'Ready', isCondition: true, queries: { [resource]: condition('Ready') } },
  { title: 'Recent backup', isCondition: true, queries: { [resource]: condition('BackedUp', ', kind="MariaDB"') } },
  {
    title: 'API certificate renewed in time',
    isCondition: true,
    queries: { [resource]: `1 - ${condition('CertificateExpiring')}` },
  },
  {
    title: 'Pending and firing alerts',
    queries: {
      '{{alertname}} ({{alertstate}})': 'count by (alertname, alertstate) (ALERTS{alertname=~"OpenStack.+"})',
    },
  },
  {
    title: 'Root causes',
    queries: {
      [`${resource} {{reason}} ({{severity}})`]: perResource(`resource_problem{${cloud}}`, ', reason, severity'),
    },
  },
  {
    title: 'Duration of the current outage',
    unit: 's',
    queries: { [resource]: perResource(`resource_unavailable_seconds{${cloud}}`) },
  },
  {
    title: 'Current step of upgrades, cluster changes and other workflows',
    queries: { [`${resource} {{workflow}}: {{state}}`]: perResource(`workflow_step{${cloud}}`, ', workflow, state') },
  },
  {
    title: 'Compute and network nodes',
    queries: {
      [`${resource} total`]: perResource(`nodes{${cloud}}`),
      [`${resource} ready`]: perResource(`nodes_ready{${cloud}}`),
    },
  },
  {
    title: 'Services and agents that are down',
    queries: {
      [`${monitored} {{binary}}`]: `sum without (host) (1 - ${ofMonitor('service_up', 'binary, host')})`,
    },
  },
  {
    title: 'Used capacity',
    unit: 'percentunit',
    queries: {
      [`${monitored} {{resource}}`]: `${ofMonitor('usage', 'resource')} / ${ofMonitor('capacity', 'resource')}`,
      [`${monitored} {{pool}}`]: `1 - ${ofMonitor('volume_pool_free_bytes', 'pool')} / ${ofMonitor('volume_pool_capacity_bytes', 'pool')}`,
    },
  },
  { title: 'Instances by state', queries: { [`${monitored} {{status}}`]: ofMonitor('instances', 'status') } },
  { title: 'Volumes by state', queries: { [`${monitored} {{status}}`]: ofMonitor('volumes', 'status') } },
  {
    title: 'Free space on volumes',
    unit: 'percentunit',
    queries: { '{{namespace}}/{{persistentvolumeclaim}}': freeSpaceQuery(cloud) },
  },
  { title: 'Operator leader', queries: { '{{instance}}': `leader_election_master_status{${operator}}` } },
  {
    title: 'Reconciles by result',
    unit: 'ops',
    queries: { '{{result}}': rate('controller_runtime_reconcile_total', 'result') },
  },
  {
    title: 'Reconcile duration (99th percentile)',
    unit: 's',
    queries: {
      duration: `histogram_quantile(0.99, ${rate('controller_runtime_reconcile_time_seconds_bucket', 'le')})`,
    },
  },
  { title: 'Work queue depth', queries: { '{{instance}}': `workqueue_depth{${operator}}` } },
  {
    title: 'Kubernetes API requests by status code',
    unit: 'reqps',
    queries: { '{{code}}': rate('rest_client_requests_total', 'code') },
  },
];

const datasource = { type: 'prometheus', uid: '${datasource}' };
const conditionMappings = [
  { type: 'value', options: { 0: { text: 'No', color: 'red' }, 1: { text: 'Yes', color: 'green' } } },
];

function buildPanel({ title, queries, unit, isCondition }: PanelDefinition, index: number): object {
  return {
    id: index + 1,
    title,
    datasource,
    gridPos: { x: (index % 2) * 12, y: Math.floor(index / 2) * 8, w: 12, h: 8 },
    targets: Object.entries(queries).map(([legendFormat, expr], position) => ({
      refId: 'ABCD'[position],
      expr,
      legendFormat,
      instant: isCondition,
    })),
    ...(isCondition
      ? {
          type: 'stat',
          options: { colorMode: 'background', graphMode: 'none', textMode: 'value_and_name' },
          fieldConfig: { defaults: { mappings: conditionMappings }, overrides: [] },
        }
      : { type: 'timeseries', fieldConfig: { defaults: { unit, min: 0 }, overrides: [] } }),
  };
}

/** Returns a variable that lists the values of the label `name`. Grafana reloads it when the time range changes. */
function labelVariable(name: string, series: string): object {
  return { name, type: 'query', datasource, query: `label_values(${series}, ${name})`, refresh: 2 };
}

/** Returns the dashboard as JSON. */
export function renderDashboard(): string {
  const variables = [
    { name: 'datasource', type: 'datasource', query: 'prometheus' },
    labelVariable('job', 'openstack_operator_build_info'),
    {
      ...labelVariable('namespace', `openstack_operator_resource_condition{${operator}}`),
      multi: true,
      includeAll: true,
      allValue: '.+',
    },
  ];
  const dashboard = {
    uid: 'openstack-operator',
    title: 'OpenStack operator',
    schemaVersion: 39,
    time: { from: 'now-6h', to: 'now' },
    refresh: '1m',
    templating: { list: variables },
    panels: panels.map(buildPanel),
  };
  return `${JSON.stringify(dashboard, undefined, 1)}\n`;
}
