import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { valueAtPath, ScenarioContext } from '../scenarios/harness.ts';
import { conditionOf } from '../support/test-cluster.ts';
import { mentioning } from '../support/messages.ts';
import {
  nodeOf,
  pinToNode,
  computeNodeTaint,
  templateGeneration,
  withNovaTolerations,
} from '../support/compute-cluster.ts';
import { startApiServerHarness } from './harness.ts';
import { kubectl } from './kubectl.ts';
import { OperatorProcess } from './operator.ts';
import { Annotation } from '../../src/machines/openstack/operator.ts';

const nodes = ['compute-1', 'compute-2', 'compute-3', 'compute-4'];
const [reachable, lost] = [nodes.slice(0, 3), 'compute-4'];
const daemonSets = ['c-nova-compute', 'c-neutron-metadata-agent', 'c-ovn-controller', 'c-ovn-ovs'];
const TIMEOUT_SECONDS = 400;

let harness: Awaited<ReturnType<typeof startApiServerHarness>>;
beforeAll(async () => {
  harness = await startApiServerHarness(new OperatorProcess(undefined, { flags: ['--allow-privileged'] }));
});
afterAll(async () => {
  await harness.end();
  kubectl('delete', 'node', ...nodes, '--ignore-not-found');
});

/**
 * Starts a control plane named `c` with four compute nodes. The nodes are tainted, so that only DaemonSet Pods run on
 * them.
 */
async function startControlPlane(): Promise<ScenarioContext> {
  const scene = new ScenarioContext(harness, await harness.createNamespace());
  const { namespace } = scene;
  kubectl('label', '--overwrite', 'namespace', namespace, 'pod-security.kubernetes.io/enforce=privileged');
  for (const name of nodes) {
    const node = parse(readFileSync('cluster/kwok/node.yaml', 'utf8').replaceAll('NODE_NAME', name)) as KubeObject;
    const labels = {
      ...node.metadata.labels,
      'openstack.k8s.io/network': `${namespace}.c-ovn`,
      'openstack.k8s.io/compute': `${namespace}.c-nova`,
    };
    const metadata = { ...node.metadata, labels };
    await harness.client.create(Builtin.Node, { ...node, metadata, spec: { taints: [computeNodeTaint] } });
  }
  const scheduling = pinToNode('kwok-0');
  await scene.create('OpenStackControlPlane', 'c', {
    spec: { ovnNetwork: scheduling, neutron: scheduling, nova: scheduling, ...withNovaTolerations() },
  });
  await scene.waitForReady('OpenStackControlPlane', 'c', TIMEOUT_SECONDS);
  return scene;
}

/**
 * Simulates the loss or the return of a node by changing its `type` label. kwok simulates only nodes with `type=kwok`,
 * so any other node stops renewing its Lease and updating its Pods.
 */
function setReachable(name: string, isReachable: boolean): void {
  kubectl('label', '--overwrite', 'node', name, `type=${isReachable ? 'kwok' : 'lost'}`);
}

it('rolls out all DaemonSets and a new password past a lost node, counts the node, and updates it when it returns', async () => {
  const scene = await startControlPlane();
  const generations = () =>
    Promise.all(daemonSets.map(async (name) => templateGeneration(await scene.getOrThrow('DaemonSet', name))));
  const before = await generations();
  const waitForUpdateOn = (expected: readonly string[]) =>
    scene.waitFor(
      `the DaemonSets are updated on ${expected.join(', ')}`,
      async () => {
        const [current, pods] = [await generations(), await scene.list('Pod', 'pod-template-generation')];
        return daemonSets.every((name, index) => {
          const updated = pods.filter(
            (pod) =>
              pod.metadata.ownerReferences?.[0]?.name === name &&
              pod.metadata.labels?.['pod-template-generation'] === current[index] &&
              conditionOf(pod, 'Ready')?.status === 'True',
          );
          return current[index] !== before[index] && updated.map(nodeOf).sort().join() === expected.join();
        });
      },
      TIMEOUT_SECONDS,
    );
  const waitForComputeCount = (count: string) =>
    scene.waitFor(`the control plane has ${count} compute nodes`, async () => {
      return valueAtPath(await scene.getOrThrow('OpenStackControlPlane', 'c'), 'status.computes') === count;
    });

  const readPassword = async () =>
    valueAtPath(await scene.getOrThrow('Secret', 'c-nova-service-password'), 'data.password');
  const oldPassword = await readPassword();
  const oldJobUid = (await scene.getOrThrow('Job', 'c-nova-endpoint-create')).metadata.uid;

  setReachable(lost, false);
  kubectl('wait', '--for=condition=Ready=Unknown', `node/${lost}`, '--timeout=180s');
  await scene.patch('Nova', 'c-nova', { metadata: { annotations: { [Annotation.rotate]: 'service-password=1' } } });
  const podLabels = { revision: 'second' };
  await scene.patch('OpenStackControlPlane', 'c', {
    spec: { ovnNetwork: { podLabels }, neutron: { podLabels }, nova: { podLabels } },
  });
  await waitForUpdateOn(reachable);
  await scene.waitFor(
    'the new password is set in Keystone although a node is lost',
    async () => {
      const [nova, job] = [await scene.getOrThrow('Nova', 'c-nova'), await scene.get('Job', 'c-nova-endpoint-create')];
      const isRerun = job?.metadata.uid !== oldJobUid && conditionOf(job, 'Complete')?.status === 'True';
      return isRerun && !JSON.stringify(valueAtPath(nova, 'status.workflows') ?? []).includes('PasswordRotation');
    },
    TIMEOUT_SECONDS,
  );
  const newPassword = await readPassword();
  expect(newPassword).not.toBe(oldPassword);
  expect(conditionOf(await scene.getOrThrow('Nova', 'c-nova'), 'RotationPending')).toBeUndefined();
  await scene.waitForReady('OpenStackControlPlane', 'c', TIMEOUT_SECONDS);
  await waitForComputeCount('3/4');
  for (const type of ['ComputesAvailable', 'ChassisAvailable']) {
    expect(conditionOf(await scene.getOrThrow('OpenStackControlPlane', 'c'), type)).toMatchObject({
      reason: 'NodeUnreachable',
      message: mentioning(3, 4, `Node/${lost}`),
    });
  }

  // Delete the compute Pod on the lost node. Its replacement stays Pending, so the operator can find the cause only in
  // the Node's status.
  const onLostNode = ['-l', 'app.kubernetes.io/component=compute-node', '--field-selector', `spec.nodeName=${lost}`];
  kubectl('-n', scene.namespace, 'delete', 'pod', ...onLostNode, '--force', '--wait=false');
  await scene.waitFor('the Pod on the lost node is recreated', async () => {
    const pods = await scene.list('Pod', 'app.kubernetes.io/component=compute-node');
    return pods.some((pod) => nodeOf(pod) === lost && valueAtPath(pod, 'status.phase') === 'Pending');
  });
  await scene.settle();
  await scene.waitForReady('OpenStackControlPlane', 'c');
  const metrics = await (await fetch(`${harness.operator.url}/metrics`)).text();
  expect(metrics).toContain(`name="c-nova",node="${lost}"} 1`);

  setReachable(lost, true);
  await waitForUpdateOn(nodes);
  await waitForComputeCount('4/4');
  await scene.waitForReady('OpenStackControlPlane', 'c');
  expect(await readPassword()).toBe(newPassword);
  expect(
    valueAtPath(await scene.getOrThrow('DaemonSet', 'c-nova-compute'), 'spec.updateStrategy.rollingUpdate'),
  ).toMatchObject({
    maxUnavailable: 1,
  });
});
