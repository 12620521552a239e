// @module-tag data-safety
import { expect, it } from 'vitest';
import { waitForCondition } from '../support/cluster.ts';
import { createInstance, deployControlPlane, getInstance, patchControlPlaneSpec } from '../support/control-plane.ts';
import { useDeploymentFixture } from '../support/fixture.ts';
import { kubectl, listObjects, waitFor } from '../support/kubectl.ts';
import {
  controlPlaneNamespace,
  controlPlaneRef,
  fakeComputeHostName,
  runAdminScript,
  runNovaManage,
  controlPlaneName,
} from '../support/minimal-control-plane.ts';
import { setOperatorAnnotation } from './harness.ts';

useDeploymentFixture([controlPlaneNamespace], deployControlPlane);

it('is not Ready until an added compute node is mapped, and then runs an instance on it', async () => {
  await Promise.all([waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready=false', 60), scaleTo(2)]);
  await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready', 180);
  expect(await listRegistrations()).toBe(expectedRegistrations(0, 1));
  await expectInstanceOn(1, 'added');
  await runAdminScript('openstack server delete --wait added');
});

it('keeps a restarted compute Pod unready until Nova has stored its first heartbeat', async () => {
  const [nova, pod] = [`nova/${controlPlaneName}-nova`, fakeComputeHostName(0)];
  const run = (...args: string[]) => kubectl(['-n', controlPlaneNamespace, ...args]);
  // Heartbeats pass through nova-conductor. The connection to RabbitMQ does not need it.
  await setOperatorAnnotation(nova, 'paused=true');
  await run('scale', `deployment/${controlPlaneName}-nova-conductor`, '--replicas=0');
  await run('delete', 'pod', '-l', 'app.kubernetes.io/name=nova,app.kubernetes.io/component in (conductor,compute)');
  await waitFor('nova-compute to wait for the conductor', 120, async () =>
    (await run('logs', pod, '-c', 'compute').catch(() => '')).includes('Timed out waiting for nova-conductor'),
  );
  expect(await run('get', 'pod', pod, '-o', 'jsonpath={.status.conditions[?(@.type=="Ready")].status}')).toBe('False');

  await setOperatorAnnotation(nova, 'paused-');
  await waitForCondition(controlPlaneNamespace, `pod/${pod}`, 'Ready', 180);
  expect(await runAdminScript('openstack compute service list --service nova-compute -f value -c State')).toContain(
    'up',
  );
  await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready', 180);
});

it('deregisters a removed compute node only after its instance is deleted, and registers it again later', async () => {
  await scaleTo(2);
  await waitForRegistrations(0, 1);
  await expectInstanceOn(1, 'blocking');

  await scaleTo(1);
  await waitFor('a ComputeRemovalBlocked Event for the host', 180, async () => {
    const events = await listObjects(controlPlaneNamespace, 'events', '--field-selector=reason=ComputeRemovalBlocked');
    return events.some((event) => String(event['message']).includes(fakeComputeHostName(1)));
  });
  await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready', 60);
  expect(await listRegistrations()).toBe(expectedRegistrations(0, 1));

  await runAdminScript('openstack server delete --wait blocking');
  await setOperatorAnnotation(`nova/${controlPlaneName}-nova`, 'retry=deleted');
  await waitForRegistrations(0);

  await scaleTo(2);
  await waitForRegistrations(0, 1);
  await expectInstanceOn(1, 'readded');
});

function scaleTo(computeReplicas: number): Promise<string> {
  return patchControlPlaneSpec({ nova: { computeReplicas } });
}

async function expectInstanceOn(ordinal: number, server: string): Promise<void> {
  await createInstance(server, fakeComputeHostName(ordinal));
  expect(await getInstance(server)).toMatchObject({ status: 'ACTIVE', host: fakeComputeHostName(ordinal) });
}

async function waitForRegistrations(...ordinals: number[]): Promise<void> {
  const expected = expectedRegistrations(...ordinals);
  await waitFor(`exactly these registrations:\n${expected}`, 120, async () => (await listRegistrations()) === expected);
  await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready', 60);
}

function expectedRegistrations(...ordinals: number[]): string {
  return ['mapped', 'provider', 'service']
    .flatMap((source) => ordinals.map((ordinal) => `${source} ${fakeComputeHostName(ordinal)}`))
    .join('\n');
}

/** Lists the compute hosts in the cell mappings, in Placement and in Nova's service list. */
async function listRegistrations(): Promise<string> {
  // Kolla's images have no Placement plugin for the `openstack` command.
  const listed = await runAdminScript(
    `openstack compute service list --service nova-compute -f value -c Host | sed 's/^/service /'
     python3 -W ignore -c 'import openstack; [print("provider", each.name) for each in openstack.connect().placement.resource_providers()]'`,
  );
  const mapped = (await runNovaManage('cell_v2', 'list_hosts')).match(/\S+-compute-\d+/g) ?? [];
  return [...listed, ...mapped.map((hostName) => `mapped ${hostName}`)].toSorted().join('\n');
}
