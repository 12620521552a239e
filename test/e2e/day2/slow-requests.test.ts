import { expect, it } from 'vitest';
import { send } from '../site/pod-client.ts';
import { getRunningContainerId, killContainer } from '../support/cluster.ts';
import { deployControlPlane } from '../support/control-plane.ts';
import { useDeploymentFixture } from '../support/fixture.ts';
import { kubectl, waitFor } from '../support/kubectl.ts';
import { ensureTestImage, listComponentPods, runControlPlaneSql } from '../support/disruption.ts';
import { freezeContainer, thawContainer } from '../support/containers.ts';
import { allTestedReleases } from '../support/releases.ts';
import { controlPlaneNamespace, runAdminScript, controlPlaneName } from '../support/minimal-control-plane.ts';

// Deploy the oldest release under test, because it is the most likely to run Nova under eventlet.
const [release = ''] = allTestedReleases.toSorted();
useDeploymentFixture([controlPlaneNamespace], () =>
  deployControlPlane({ release, ovnNetwork: {}, nova: { virtType: 'fake', computeReplicas: 1 } }),
);

const cellDatabase = `${controlPlaneName}_nova__nova`;

it('the Nova API serves other requests while one request waits for a frozen Glance', async () => {
  const nova = await connectToNova('slow');
  const [api, glance] = [await findComponent('nova api'), await findComponent('glance api')];

  freezeContainer(glance.container);
  let isPending = true;
  const creation = nova.createServer().finally(() => (isPending = false));
  try {
    // In /proc/net/tcp, 33EC is Glance's port 13292 and 01 is an established connection.
    await waitFor('Nova to connect to Glance', 60, async () =>
      (await kubectl(['exec', '-n', controlPlaneNamespace, api.pod, '--', 'cat', '/proc/net/tcp'])).includes(
        ':33EC 01 ',
      ),
    );
    expect((await nova.listServers()).status).toBe(200);
    expect(isPending).toBe(true);
  } finally {
    thawContainer(glance.container);
    await creation;
  }
});

it('an instance that is scheduled while nova-compute restarts never has the status ERROR', async () => {
  const nova = await connectToNova('queued');
  const compute = await findComponent('nova compute', 'compute');
  // A trigger records every state, because polling could miss a short one.
  await runControlPlaneSql(
    `USE ${cellDatabase};
     CREATE TABLE test_states (name VARCHAR(255), state VARCHAR(255));
     CREATE TRIGGER record_state AFTER UPDATE ON instances FOR EACH ROW
       INSERT INTO test_states VALUES (NEW.display_name, NEW.vm_state)`,
  );

  freezeContainer(compute.container);
  expect((await nova.createServer()).status).toBe(202);
  await waitFor('the instance to be scheduled', 60, async () => (await readInstanceStates('queued')) !== '');
  killContainer(compute.container);
  await waitFor('the build to finish', 120, async () => (await readInstanceStates('queued')).startsWith('active'));
  const query = `SELECT DISTINCT state FROM ${cellDatabase}.test_states WHERE name = 'queued' ORDER BY state`;
  expect(await runControlPlaneSql(query)).toBe('active\nbuilding\n');
});

// Earlier releases have no graceful shutdown.
it.runIf(release >= '2026.1')('nova-compute finishes a slow instance build before its Pod terminates', async () => {
  const nova = await connectToNova('interrupted');
  const [compute, placement] = [await findComponent('nova compute', 'compute'), await findComponent('placement api')];
  const readStates = () => readInstanceStates('interrupted');

  // Both the scheduler and nova-compute call Placement. Delay nova-compute, so that only its call hangs.
  freezeContainer(compute.container);
  expect((await nova.createServer()).status).toBe(202);
  await waitFor('the instance to be scheduled', 60, async () => (await readStates()) !== '');
  freezeContainer(placement.container);
  try {
    thawContainer(compute.container);
    await waitFor('the build to start', 60, async () => (await readStates()) === 'building\tNULL');
    await kubectl(['delete', 'pod', '-n', controlPlaneNamespace, compute.pod, '--wait=false']);
    await waitFor('nova-compute to wait for the build', 60, async () =>
      (await kubectl(['logs', '-n', controlPlaneNamespace, compute.pod, '-c', 'compute'])).includes(
        'for in-progress tasks to complete',
      ),
    );
  } finally {
    thawContainer(placement.container);
  }
  await waitFor('the build to end', 120, async () => !(await readStates()).startsWith('building'));
  expect(await readStates()).toBe('active\tNULL');
});

/** Returns the VM state and the task state of an instance, separated by a tab. The result is empty until it is scheduled. */
async function readInstanceStates(name: string): Promise<string> {
  const query = `SELECT vm_state, task_state FROM ${cellDatabase}.instances WHERE display_name = '${name}'`;
  return (await runControlPlaneSql(query)).trim();
}

/**
 * Returns the Pod and the ID of the running container of a component, such as `nova api`.
 *
 * @param name The container name. It is required if the Pod has several containers.
 */
async function findComponent(component: string, name?: string): Promise<{ pod: string; container: string }> {
  const [pod = ''] = await listComponentPods(component);
  return { pod, container: (await getRunningContainerId(controlPlaneNamespace, pod, name)) ?? '' };
}

/** Returns a client of the Nova API that creates an instance with the given name. Also creates its flavor. */
async function connectToNova(name: string) {
  await ensureTestImage();
  const [image = '', flavor = '', token = ''] = await runAdminScript(
    `openstack image show picture -f value -c id
     openstack flavor create --ram 64 --disk 0 --vcpus 1 ${name} -f value -c id
     openstack token issue -f value -c id`,
  );
  const service = `service/${controlPlaneName}-nova-api`;
  const address = await kubectl(['get', '-n', controlPlaneNamespace, service, '-o', 'jsonpath={.spec.clusterIP}']);
  const servers = `https://${address.trim()}:13774/v2.1/servers`;
  const body = { server: { name, imageRef: image, flavorRef: flavor } };
  return {
    createServer: () => send(token, 'POST', servers, body),
    listServers: () => send(token, 'GET', servers),
  };
}
