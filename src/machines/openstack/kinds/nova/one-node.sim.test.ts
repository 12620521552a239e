import { afterEach, beforeEach, expect, it } from 'vitest';
import { startDrain } from '../../../../../test/support/drain.ts';
import {
  capturedStderr,
  capturedStdout,
  connectTo,
  runCliCommand,
  startLeadingOperator,
} from '../../../../../test/support/terminal.ts';
import {
  conditionOf,
  createReadyCluster,
  isReady,
  namespace,
  type TestCluster,
} from '../../../../../test/support/test-cluster.ts';
import { Builtin } from '../../../../kube/object.ts';
import { recordAt } from '../../../../tools/sandbox/json.ts';
import { Label } from '../../../engine/annotations.ts';
import { diagnoseOperatorDeployment } from '../../../../tools/cli/operator-health.ts';
import { defaultOperatorConfig, openStackOperator } from '../../operator.ts';

const settings = { ...defaultOperatorConfig, allowPrivileged: true };
const labels = {
  'openstack.k8s.io/network': `${namespace}.c-ovn`,
  'openstack.k8s.io/compute': `${namespace}.c-nova`,
};

let cloud: TestCluster;
const nova = () => cloud.cr('Nova', 'c-nova');
const state = () => recordAt(nova(), 'status', 'machine', 'value')['NodeMaintenance'];
const waitFor = (condition: () => boolean) => cloud.waitFor(condition, 1_800_000);
const patchNode = (patch: object) => cloud.admin.mergePatch(Builtin.Node, { name: 'server' }, patch);

async function why(): Promise<string> {
  await runCliCommand('why');
  return capturedStderr + capturedStdout;
}

beforeEach(async () => {
  cloud = await createReadyCluster([['OpenStackControlPlane', 'c', { ovnNetwork: {} }]], {
    nodes: [{ name: 'server', labels }],
    namespaceLabels: { 'pod-security.kubernetes.io/enforce': 'privileged' },
    settings,
  });
  connectTo(cloud);
  await startLeadingOperator({ settings });
  await patchNode({ metadata: { annotations: { 'sim/instances': '2', 'sim/stuck-instances': '2' } } });
  await cloud.clock.advance(60_000);
});
afterEach(() => cloud.stop());

it('cordons the only node, and stays Ready', async () => {
  await patchNode({ spec: { unschedulable: true } });
  await waitFor(() => state() === 'Cordoned');
  expect([isReady(nova()), conditionOf(nova(), 'NodesDrainable')]).toEqual([true, undefined]);
});

it('explains that the drain of the only node cannot finish, and recovers after an uncordon', async () => {
  // The drain evicts the APIs that the Job calls.
  const restoreJob = cloud.world.overridePodBehavior(
    ({ metadata }) => metadata.labels?.[Label.component] === 'node-maintenance',
    { exitCode: 1 },
  );
  const isDrained = startDrain(cloud.world.api, 'server');
  for (let attempt = 0; attempt < 6; attempt++) {
    expect(isDrained()).toBe(false);
    await cloud.clock.advance(20_000);
  }
  expect(conditionOf(nova(), 'NodesDrainable')?.reason).toBe('DrainBlocked');
  expect(await why()).toMatch(/Node\/server.*no other compute node.*kubectl uncordon/);

  restoreJob();
  await patchNode({ spec: { unschedulable: false } });
  await waitFor(() => state() === 'Idle' && isReady(cloud.cr('OpenStackControlPlane', 'c')));
  expect(conditionOf(nova(), 'NodesDrainable')).toBeUndefined();
});

it('advises an uncordon if the drain has evicted the operator', async () => {
  await patchNode({ spec: { unschedulable: true } });
  const { name } = openStackOperator;
  const template = { metadata: { labels: { name } }, spec: { containers: [{ name, image: name }] } };
  await cloud.admin.create(Builtin.Deployment, {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { namespace, name },
    spec: { selector: { matchLabels: { name } }, template },
  });
  await cloud.clock.advance(60_000);
  const advice = await diagnoseOperatorDeployment(openStackOperator, cloud.admin, namespace);
  expect(advice?.commands).toEqual(['kubectl uncordon server']);
});
