import { expect, it } from 'vitest';
import type { KubeObject } from '../../kube/object.ts';
import { kinds } from '../../machines/index.ts';
import { renderResourceMetrics } from './resource-metrics.ts';
import { Annotation } from '../../machines/openstack/operator.ts';

const now = Date.parse('2026-01-01T00:10:00Z');
const keystones = kinds.filter(({ declaration }) => declaration.kind === 'Keystone');

function keystone(name: string, status?: object): KubeObject {
  return { apiVersion: 'v', kind: 'Keystone', metadata: { namespace: 'cloud', name }, ...(status ? { status } : {}) };
}

const condition = (type: string, status: string) => ({ type, status, lastTransitionTime: '2026-01-01T00:00:00Z' });

it('reports the state, conditions and unavailable time of each resource', () => {
  const [pod, since] = [{ kind: 'Pod', name: 'p' }, '2026-01-01T00:00:00Z'];
  const outage = { id: 2, type: 'Outage', startTime: since, outcome: 'InProgress', changes: [], transitions: [] };
  const down = {
    state: 'Degraded',
    conditions: [condition('Ready', 'False'), condition('Available', 'False'), condition('DBSynced', 'True')],
    problems: [
      { id: 'api', reason: 'Error', severity: 'Failing', subject: pod, message: '', since, capability: 'Keystone' },
    ],
    incident: {
      ...outage,
      disruptions: [{ startTime: since, available: false, cause: { ...pod, reason: 'Error', message: '' } }],
    },
    machine: { version: 1, value: { Provisioning: 'Degraded' }, attempts: { 'db-sync': { key: 'k', failures: 2 } } },
  };
  const up = {
    state: 'Ready',
    conditions: [condition('Ready', 'True'), condition('Available', 'True')],
    machine: { version: 1, value: { Provisioning: 'Ready' } },
  };
  const text = renderResourceMetrics(keystones, () => [keystone('a', down), keystone('b', up), keystone('c')], [], now);
  const samples = text.split('\n').filter((line) => line !== '' && !line.startsWith('#'));
  const a = 'kind="Keystone",namespace="cloud",name="a"';
  expect(samples).toEqual([
    'openstack_operator_resources{kind="Keystone",state="Degraded"} 1',
    'openstack_operator_resources{kind="Keystone",state="Ready"} 1',
    'openstack_operator_resources{kind="Keystone",state="Pending"} 1',
    `openstack_operator_resource_condition{${a},condition="Ready"} 0`,
    `openstack_operator_resource_condition{${a},condition="Available"} 0`,
    'openstack_operator_resource_condition{kind="Keystone",namespace="cloud",name="b",condition="Ready"} 1',
    'openstack_operator_resource_condition{kind="Keystone",namespace="cloud",name="b",condition="Available"} 1',
    expect.stringContaining(
      `openstack_operator_resource_problem{${a},reason="Error",severity="Failing",subject="Pod/p",`,
    ),
    expect.stringContaining('name="c",reason="NotSeen",severity="Planned"'),
    `openstack_operator_resource_unavailable_seconds{${a}} 600`,
    'openstack_operator_resource_unavailable_seconds{kind="Keystone",namespace="cloud",name="b"} 0',
    'openstack_operator_resource_unavailable_seconds{kind="Keystone",namespace="cloud",name="c"} 0',
    `openstack_operator_resource_job_failures{${a},job_name="db-sync"} 2`,
  ]);
});

it('reports the progress of a workflow, and no outage during a planned change', () => {
  const upgrading = {
    state: 'Upgrading',
    conditions: [condition('Available', 'False'), condition('Progressing', 'True')],
    workflows: [{ name: 'Upgrade', state: 'Migrating', category: 'planned', step: 2, total: 5, message: '' }],
    machine: { version: 1, value: { Provisioning: 'Progressing', Upgrade: 'Migrating' } },
  };
  const a = 'kind="Keystone",namespace="cloud",name="a"';
  expect(renderResourceMetrics(keystones, () => [keystone('a', upgrading)], [], now).split('\n')).toEqual(
    expect.arrayContaining([
      'openstack_operator_resources{kind="Keystone",state="Upgrading"} 1',
      `openstack_operator_resource_condition{${a},condition="Progressing"} 1`,
      `openstack_operator_resource_unavailable_seconds{${a}} 0`,
      `openstack_operator_workflow_step{${a},workflow="Upgrade",state="Migrating",category="planned"} 2`,
      `openstack_operator_workflow_steps{${a},workflow="Upgrade",state="Migrating",category="planned"} 5`,
    ]),
  );
});

it('produces valid output for arbitrary text in a status', () => {
  const malformed = { state: 'Re"ady\n# TYPE x' };
  expect(renderResourceMetrics(keystones, () => [keystone('a', malformed)], [], now)).toContain(
    'state="Re_ady_# TYPE x"} 1\n',
  );
});

it('names the owner of each PVC, and skips a PVC without an owner', () => {
  const claim = (name: string, annotations: Record<string, string>): KubeObject => ({
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { namespace: 'cloud', name, annotations },
  });
  const claims = [claim('data-db-0', { [Annotation.owner]: 'MariaDB/d"b' }), claim('other', {})];
  const lines = renderResourceMetrics(keystones, () => [], claims, now).split('\n');
  expect(lines.filter((line) => line.startsWith('openstack_operator_volume_info'))).toEqual([
    'openstack_operator_volume_info{kind="MariaDB",namespace="cloud",name="d_b",persistentvolumeclaim="data-db-0"} 1',
  ]);
});
