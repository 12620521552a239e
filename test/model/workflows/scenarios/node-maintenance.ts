import { Builtin } from '../../../../src/kube/object.ts';
import { Label } from '../../../../src/machines/engine/annotations.ts';
import { nodeOf } from '../../../support/compute-cluster.ts';
import type { ScenarioCluster, WorkflowScenario } from '../scenario.ts';

const name = 'compute';
const minutes = 60_000;

const patchNode = (cluster: ScenarioCluster, patch: object) => cluster.admin.mergePatch(Builtin.Node, { name }, patch);
const cordon = (cluster: ScenarioCluster) =>
  patchNode(cluster, { metadata: { annotations: { 'sim/instances': '2' } }, spec: { unschedulable: true } });
const uncordon = (cluster: ScenarioCluster) => patchNode(cluster, { spec: { unschedulable: false } });

/** Evicts the one guard Pod that the budget allows, as `kubectl drain` does after it has cordoned the node. */
async function evictGuard(cluster: ScenarioCluster): Promise<void> {
  const guard = cluster
    .list(Builtin.Pod)
    .find((pod) => nodeOf(pod) === name && pod.metadata.labels?.[Label.component]?.startsWith('drain-guard'));
  if (guard !== undefined) await cluster.admin.delete(Builtin.Pod, guard.metadata);
}

const onlyReports = 'The Job retries the migration in both states. Blocked only adds a condition and an Event.';

export const nodeMaintenanceScenarios: readonly WorkflowScenario[] = [
  {
    kind: 'Nova',
    workflow: 'NodeMaintenance',
    title: 'drain of a compute node',
    specs: { Nova: { virtType: 'kvm' } },
    nodes: [
      { name: 'control' },
      ...[name, 'spare'].map((each) => ({ name: each, labels: { 'openstack.k8s.io/compute': 'default.nova' } })),
    ],
    settings: { allowPrivileged: true },
    start: async (cluster) => {
      const metadata = { labels: { 'pod-security.kubernetes.io/enforce': 'privileged' } };
      await cluster.admin.mergePatch(Builtin.Namespace, { name: 'default' }, { metadata });
      cluster.later(cordon, 3 * minutes);
      cluster.later(evictGuard, 4 * minutes);
      cluster.later(uncordon, 6 * minutes);
    },
    actions: {
      uncordon,
      'an instance cannot move': (cluster) =>
        patchNode(cluster, { metadata: { annotations: { 'sim/stuck-instances': '1' } } }),
      'the Job fails': (cluster) => cluster.failPods(/node-maintenance/, 'job-fail'),
    },
    statusOnlyMutants: {
      'Migrating → Blocked removed': onlyReports,
      'Migrating → Blocked without its guard': onlyReports,
    },
  },
];
