/** The only source of the Prometheus alerts. The rule file and the runbook page are generated from it. */

import { checksConditionType } from '../../src/machines/engine/status/checks.ts';
import { isFault, severities } from '../../src/machines/engine/status/problem.ts';

interface AlertDefinition {
  readonly name: string;
  readonly severity: 'critical' | 'warning';
  readonly expr: string;
  readonly for: string;
  /** A Prometheus template for the notification. */
  readonly summary: string;
  /** The meaning and the impact of the alert, in Markdown. */
  readonly meaning: string;
  /** The steps of the runbook, in Markdown. Links are relative to docs/troubleshooting/. */
  readonly steps: readonly string[];
}

/** Selects the series of one operator installation. The chart replaces the first part with its release namespace. */
const job = 'job="openstack-operator/openstack-operator"';
const resourceLabels = 'kind, namespace, name';

/** Merges the series of the operator replicas, which all report the same resource metrics. */
const perResource = (metric: string, matcher?: string, extraLabel?: string): string =>
  `max by (${[resourceLabels, extraLabel].filter(Boolean).join(', ')}) (openstack_operator_${metric}{${[job, matcher].filter(Boolean).join(', ')}})`;
const condition = (types: string): string => perResource('resource_condition', `condition=~"${types}"`);
const membershipState = (state: string): string => perResource('workflow_step', `state="${state}"`, 'workflow');
/** Selects the resources that have a root cause with these labels. The reason and the subject change during a fault. */
const problem = (...matchers: string[]): string => perResource('resource_problem', matchers.join(', '));
const faults = `severity=~"${severities.filter((severity) => isFault({ severity })).join('|')}"`;
const onlyGateways = '(Gateways of [^,]+,?)+';
const isLostNode = 'reason="NodeUnreachable", subject=~"Node/.+"';
/** Selects the faults of this severity, except for a lost node, which has its own alert. */
const fault = (matcher: string): string => problem(matcher, 'reason!="NodeUnreachable"');
const lostNodes = (matcher: string): string =>
  `max by (namespace, node) (label_replace(openstack_operator_resource_problem{${job}, ${isLostNode}, ${matcher}}, "node", "$1", "subject", "Node/(.+)"))`;
/** Excludes the resources that have one of these more specific alerts. `names` omits the prefix `OpenStack`. */
const unlessAlert = (names: string, states = 'firing'): string =>
  `unless on (${resourceLabels}) ALERTS{alertname=~"OpenStack(${names})", alertstate=~"${states}"}`;
const reconcileRate = (metric: string): string =>
  `sum by (job, controller) (rate(controller_runtime_reconcile_${metric}{${job}}[30m]))`;

/** Returns the query for the free fraction of each PVC that `volumes` selects from `openstack_operator_volume_info`. */
export function freeSpaceQuery(volumes: string): string {
  const labels = 'namespace, persistentvolumeclaim';
  return [
    `min by (${labels}) (kubelet_volume_stats_available_bytes / kubelet_volume_stats_capacity_bytes)`,
    `* on (${labels}) group_left (kind, name)`,
    `max by (${resourceLabels}, persistentvolumeclaim) (openstack_operator_volume_info{${volumes}})`,
  ].join('\n');
}

/** Selects a metric of the monitors of this installation's clouds, and merges it to the given labels. */
const ofMonitor = (metric: string, labels: string): string =>
  `(max by (namespace, control_plane, ${labels}) (openstack_${metric}) and on (namespace) ${condition(checksConditionType)})`;
const cloud = 'the cloud {{ $labels.control_plane }} in {{ $labels.namespace }}';
const resource = '{{ $labels.kind }}/{{ $labels.name }} in {{ $labels.namespace }}';
const findCause = 'Run `kubectl openstack why -n NAMESPACE` to show the root cause and a suggested action.';
const lookUpReason = 'Look up the reported reason in [Condition reasons](condition-reasons.md).';
const readOperatorLog =
  'Read the log with `kubectl logs -n openstack-operator -l app.kubernetes.io/name=openstack-operator --tail=100`.';

/** Prometheus evaluates the rules in this order, so an alert must come after the alerts that suppress it. */
const alerts: readonly AlertDefinition[] = [
  {
    name: 'OpenStackClusterMemberDown',
    severity: 'warning',
    expr: `${membershipState('MemberDown')}\nand on (${resourceLabels}) ${fault(faults)}`,
    for: '10m',
    summary: `A cluster member of ${resource} is down`,
    meaning:
      'A member of a Galera, RabbitMQ or OVN database cluster is not ready. The other members have a quorum, but one more failure can stop the cluster. If the node of the member is lost, OpenStackNodeUnreachable fires instead.',
    steps: [
      'Do not drain or restart the nodes of the other members.',
      '[Find out why the member is down](clusters.md#find-out-why-a-cluster-is-down).',
    ],
  },
  {
    name: 'OpenStackQuorumLost',
    severity: 'critical',
    expr: membershipState('NoQuorum'),
    for: '2m',
    summary: `${resource} has lost its quorum`,
    meaning:
      'Half or more of the members of a Galera, RabbitMQ or OVN database cluster are not ready. The cluster does not accept writes.',
    steps: [
      'Restore the nodes of the missing members, if possible. Do not delete their volumes.',
      'Follow [Recover a Galera, RabbitMQ or OVN cluster](clusters.md).',
    ],
  },
  {
    name: 'OpenStackUnavailable',
    severity: 'critical',
    // A paused change does not end its downtime.
    expr: `(${problem(faults, `capability!~"|${onlyGateways}"`)}\nor (${problem('severity="Planned"', 'capability!=""')}\nand ${problem('reason="Paused"', 'severity="Warning"')}))\n${unlessAlert('QuorumLost')}`,
    for: '2m',
    summary: `${resource} is unavailable`,
    meaning:
      'A fault has caused the loss of a capability, such as a service or the last compute node. The services that require it are also unavailable, but have no alert of their own. The alert also fires while reconciliation is paused. It does not fire during the first deployment, during a restore that is not stalled, for a service that is scaled to zero, or if a planned change restarts the only Pod of a service.',
    steps: [findCause, 'Follow [Troubleshoot a control plane](index.md).'],
  },
  {
    name: 'OpenStackGatewayUnavailable',
    severity: 'critical',
    expr: `${problem(faults, `capability=~"${onlyGateways}"`)}\n${unlessAlert('QuorumLost|Unavailable', 'pending|firing')}`,
    for: '5m',
    summary: `${resource} has no ready gateway node`,
    meaning:
      'Routers and floating IPs carry no external traffic, or lose some of it, because every gateway node has a faulty link, or its ovn-controller or Open vSwitch is down. The alert does not fire in a cloud without gateway nodes.',
    steps: [findCause, 'Check the nodes of the [gateway group](../configure/provider-networks.md).'],
  },
  {
    name: 'OpenStackStalled',
    severity: 'warning',
    expr: `${fault('severity="Stalled"')}\n${unlessAlert('QuorumLost|ClusterMemberDown|Unavailable|GatewayUnavailable', 'pending|firing')}`,
    for: '5m',
    summary: `${resource} requires manual intervention`,
    meaning: 'The operator cannot continue to reconcile a custom resource until an administrator fixes the cause.',
    steps: [findCause, lookUpReason],
  },
  {
    name: 'OpenStackDegraded',
    severity: 'warning',
    expr: `${fault(faults)}\n${unlessAlert('QuorumLost|ClusterMemberDown|Unavailable|GatewayUnavailable|Stalled')}`,
    // A Pod failure is Stalled after five minutes, and OpenStackStalled fires five minutes later.
    for: '15m',
    summary: `${resource} has a fault`,
    meaning:
      'A Pod or Job of a custom resource has failed, or an object that it needs is missing. The service may have lost its redundancy, or may be unavailable for short periods.',
    steps: [findCause, lookUpReason],
  },
  {
    name: 'OpenStackNotReady',
    severity: 'warning',
    expr: `${problem('severity="Planned"')}\nunless ${condition('Progressing')} == 1\nunless ${problem(faults)}`,
    for: '1h',
    summary: `${resource} has not become Ready`,
    meaning:
      'A custom resource is not Ready, but it reports neither a fault nor a planned change. Typically, its first deployment has not finished.',
    steps: [findCause, lookUpReason],
  },
  {
    name: 'OpenStackChangeSlow',
    severity: 'warning',
    expr: `${condition('Progressing')} == 1\nunless ${perResource('resource_condition_inherited', 'condition="Progressing"')}`,
    for: '4h',
    summary: `A planned change of ${resource} has not finished`,
    meaning:
      'An upgrade, rollout or rotation is still in progress, and nothing has failed. A rollout to many nodes or the migration of a large database can take this long.',
    steps: [
      'Run `kubectl get openstack -n NAMESPACE`, and check whether the `STEP` column advances.',
      findCause,
      'Do not interrupt a schema migration. See [Long-running database migrations](../operate/upgrade.md#long-running-database-migrations).',
    ],
  },
  {
    name: 'OpenStackNodeUnreachable',
    severity: 'critical',
    // The loss of a capability has its own alert.
    expr: `(max by (namespace, node) (openstack_operator_node_unreachable{${job}})\nor ${lostNodes(faults)})\nunless ${lostNodes(`${faults}, capability!=""`)}`,
    for: '5m',
    summary: 'Node {{ $labels.node }} of the cloud in {{ $labels.namespace }} is unreachable',
    meaning:
      'Kubernetes has lost contact with a node of the cloud. The instances on that node may be down. If a capability is lost with it, OpenStackUnavailable or OpenStackGatewayUnavailable fires instead.',
    steps: [
      'Run `kubectl describe node NODE`, and check the power, the network and the kubelet of the node.',
      'If you cannot restore the node, power it off and [recover its instances](../operate/recover-instances.md).',
    ],
  },
  {
    name: 'OpenStackInstancesNotRecovered',
    severity: 'critical',
    expr: problem('reason=~"RecoveryUnconfirmed|RecoveryBlocked"'),
    for: '2m',
    summary: `The recovery of a failed compute node of ${resource} needs attention`,
    meaning:
      'A compute node is out of service, and some of its instances are still down. They wait for a confirmation, or no other node can start them. The alert also fires if a repaired node cannot return to service.',
    steps: [
      findCause,
      'Follow [Recover the remaining instances](../operate/recover-instances.md#recover-the-remaining-instances).',
    ],
  },
  {
    name: 'OpenStackMonitorDown',
    severity: 'warning',
    expr: problem('reason="MonitorNotReporting"'),
    for: '15m',
    summary: `The monitor of ${resource} has no complete result`,
    meaning: 'The monitor does not run, or cannot run all of its checks. A fault that no Pod shows may go unnoticed.',
    steps: [findCause, 'See [MonitorNotReporting](condition-reasons.md#monitornotreporting).'],
  },
  {
    name: 'OpenStackServiceDown',
    severity: 'warning',
    // A fault that the status shows has its own alert.
    expr: [
      `count by (namespace, control_plane, service, binary) (${ofMonitor('service_up', 'service, binary, host')} == 0)`,
      'unless on (namespace) ALERTS{alertname=~"OpenStack(QuorumLost|Unavailable|Degraded|Stalled|NodeUnreachable)"}',
    ].join('\n'),
    for: '15m',
    summary: `{{ $labels.binary }} of ${cloud} is down on {{ $value }} hosts`,
    meaning:
      'OpenStack receives no heartbeats from an enabled Nova, Cinder or Manila service, or from a Neutron agent.',
    steps: [
      'To list the hosts, query `openstack_service_up == 0`.',
      '[Read the logs](../operate/logs-and-shell.md) of the service. If its host no longer exists, delete the service or agent with the `openstack` command.',
    ],
  },
  {
    name: 'OpenStackCapacityLow',
    severity: 'warning',
    expr: `${ofMonitor('usage', 'resource')}\n/ ${ofMonitor('capacity', 'resource')} > 0.9`,
    for: '1h',
    summary: `Instances use {{ $value | humanizePercentage }} of the {{ $labels.resource }} capacity of ${cloud}`,
    meaning:
      'Placement has allocated more than 90% of the vCPUs, the memory or the disk space. New instances may fail to start.',
    steps: ['[Add compute nodes](../configure/nodes.md), or delete unused instances.'],
  },
  {
    name: 'OpenStackNoSpareNode',
    severity: 'warning',
    expr: `${ofMonitor('spare_capacity', 'resource')} < 0`,
    for: '1h',
    summary: `If the largest compute node of ${cloud} fails, the others lack {{ $labels.resource }} for its instances`,
    meaning:
      'The instances use more vCPUs or memory than the enabled compute nodes have without the largest one. A recovery or a drain of that node would leave instances behind. The alert does not apply to a cloud with one compute node.',
    steps: ['[Add compute nodes](../configure/nodes.md), or delete unused instances.'],
  },
  {
    name: 'OpenStackVolumePoolFillingUp',
    severity: 'warning',
    expr: `${ofMonitor('volume_pool_free_bytes', 'pool')}\n/ ${ofMonitor('volume_pool_capacity_bytes', 'pool')} < 0.15`,
    for: '1h',
    summary: `The Cinder pool {{ $labels.pool }} of ${cloud} has only {{ $value | humanizePercentage }} free`,
    meaning: 'A storage pool of Cinder has less than 15% free space.',
    steps: ['Add capacity to the storage system, or delete unused volumes and snapshots.'],
  },
  {
    name: 'OpenStackBackupTooOld',
    severity: 'warning',
    // A control plane repeats the condition of its MariaDB.
    expr: `${perResource('resource_condition', 'condition="BackedUp", kind="MariaDB"')} == 0`,
    for: '1h',
    summary: `${resource} has no recent backup`,
    meaning:
      'No database backup is recorded, or the latest backup is older than `spec.mariadb.backupMaxAge` (`48h` by default). The alert also fires if the latest backup lacks an encryption key that its data needs.',
    steps: [
      '[Create a backup](../operate/backup.md#create-a-backup). If it reports missing keys, [recover them](../operate/backup.md#recover-from-missing-keys).',
      'Run `kubectl get openstackbackupschedules,openstackbackups -n NAMESPACE` to check the [scheduled backups](../operate/backup.md#schedule-backups). A suspended schedule creates no backups. If you use another backup tool, [record the time of each backup](../operate/manual-backup.md#record-backups-of-another-tool).',
    ],
  },
  {
    name: 'OpenStackDataInconsistent',
    severity: 'warning',
    // A control plane repeats the condition of its services.
    expr: `${perResource('resource_condition', 'condition="DataConsistent", kind!="OpenStackControlPlane"')} == 0`,
    for: '30m',
    summary: `The database of ${resource} may not match its instances, volumes or images`,
    meaning: 'The audit after a restore has found differences that need a repair, or has not been able to finish.',
    steps: ['Run `kubectl openstack audit -n NAMESPACE`, and [repair each difference](../operate/after-restore.md).'],
  },
  {
    name: 'OpenStackCertificateExpiring',
    severity: 'warning',
    // The services of a cloud share one CA.
    expr: `min by (namespace) (${perResource('overdue_certificate_expiry_timestamp_seconds')})`,
    for: '10m',
    summary:
      'A certificate in {{ $labels.namespace }} has not been renewed, and is valid only until {{ $value | humanizeTimestamp }}',
    meaning:
      'A certificate in use, or a CA in its chain, has not been renewed in time. For a 90-day certificate, the alert starts 22 days before expiry. After expiry, new connections fail.',
    steps: [
      'Run `kubectl describe openstack -n NAMESPACE`. The condition `CertificateExpiring` of each affected component names the certificate and its expiry time.',
      'If the condition names a Pod, the operator could not replace that Pod. Run `kubectl openstack why -n NAMESPACE`, and fix the fault that it reports.',
      'If your CA expires, [replace it](../secure/tls.md#rotate-or-replace-a-ca). Otherwise, see [Troubleshoot certificates](../secure/tls.md#troubleshoot-certificates).',
    ],
  },
  {
    name: 'OpenStackVolumeFillingUp',
    severity: 'warning',
    expr: `${freeSpaceQuery(job)} < 0.15`,
    for: '10m',
    summary: `PersistentVolumeClaim/{{ $labels.persistentvolumeclaim }} of ${resource} has only {{ $value | humanizePercentage }} free`,
    meaning:
      'A volume of MariaDB, RabbitMQ, OVN or Glance has less than 15% free space. The alert requires the `kubelet_volume_stats_*` metrics, which some storage drivers do not provide. It does not cover Ceph pools or the disks of compute nodes.',
    steps: ['[Expand the volume](../configure/storage-and-scheduling.md#expand-a-volume).'],
  },
  {
    name: 'OpenStackOperatorDown',
    severity: 'critical',
    expr: `absent(leader_election_master_status{${job}} == 1)`,
    for: '5m',
    summary: 'No Pod of the OpenStack operator is the leader, or Prometheus cannot scrape the leader',
    meaning:
      'No operator Pod reports that it is the leader. The clouds keep running, but they are not reconciled. The other alerts are unreliable until the operator recovers, because they depend on its metrics.',
    steps: [
      'Check the operator Pods with `kubectl get pods -n openstack-operator`.',
      readOperatorLog,
      'If the Pods are healthy, check that [Prometheus can scrape them](../operate/monitoring.md#enable-monitoring).',
    ],
  },
  {
    name: 'OpenStackOperatorReconcileErrors',
    severity: 'warning',
    expr: `${reconcileRate('errors_total')}\n/ ${reconcileRate('total')} > 0.5`,
    for: '15m',
    summary: 'Most reconciles of {{ $labels.controller }} resources fail in {{ $labels.job }}',
    meaning:
      'More than half of the reconciles of one kind have failed in the last 30 minutes. Typical causes are an unavailable admission webhook, a missing RBAC permission or an overloaded API server. The status of the custom resources may be out of date.',
    steps: [readOperatorLog, 'Fix the cause of the message `Failed to reconcile`. The operator retries automatically.'],
  },
];

/** Returns the alerts as a Prometheus rule file. */
export function buildRuleFile(): object {
  const rules = alerts.map((alert) => ({
    alert: alert.name,
    expr: alert.expr,
    for: alert.for,
    labels: { severity: alert.severity },
    annotations: {
      summary: alert.summary,
      description: alert.meaning,
      runbook_url: `docs/troubleshooting/alerts.md#${alert.name.toLowerCase()}`,
    },
  }));
  return { groups: [{ name: 'openstack-operator', rules }] };
}

/** Returns the runbook page in Markdown. */
export function renderAlertRunbooks(): string {
  const rows = alerts.map(
    (alert) => `| [\`${alert.name}\`](#${alert.name.toLowerCase()}) | ${alert.severity} | ${alert.for} |`,
  );
  const page = [
    '# Alert runbooks',
    '<!-- Generated by `npm run generate` from scripts/monitoring/alerts.ts. Do not edit. -->',
    'This page describes each Prometheus alert of the Helm chart and how to resolve it. To enable the alerts, see [Monitoring and alerts](../operate/monitoring.md). In the commands, replace `NAMESPACE` and `NODE` with the labels of the alert.',
    ['| Alert | Severity | Fires after |', '| --- | --- | --- |', ...rows].join('\n'),
    ...alerts.flatMap(({ name, meaning, steps }) => [
      `## ${name}`,
      meaning,
      steps.map((step, index) => `${index + 1}. ${step}`).join('\n'),
    ]),
  ];
  return `${page.join('\n\n')}\n`;
}
