import { describe, expect, it } from 'vitest';
import { allowedUpgradeTargets, defaultRelease } from '../../../src/machines/openstack/releases.ts';
import { startCeph, waitForReadyReason } from '../support/ceph.ts';
import { listJobRuns } from '../support/cluster.ts';
import {
  createNetwork,
  createInstance,
  deployControlPlane,
  getInstance,
  patchControlPlaneSpec,
  showOvnNorthbound,
} from '../support/control-plane.ts';
import { useDeploymentFixture } from '../support/fixture.ts';
import { getObject, kubectl, listObjects, waitFor, kubectlTimeoutFlag } from '../support/kubectl.ts';
import { expectRecoveryFrom } from '../support/disruption.ts';
import { startTrafficGenerator, stopTrafficGenerator } from '../support/requests.ts';
import { runTempest } from '../support/tempest.ts';
import {
  rerunJobPod,
  controlPlaneNamespace,
  fakeComputeHostName,
  expectedJobNames,
  runAdminScript,
  controlPlaneName,
  listRestartedPods,
  expectedVerifyResultsWithCinder,
  controlPlaneRef,
  runVerifyCommand,
} from '../support/minimal-control-plane.ts';

const fixture = useDeploymentFixture([controlPlaneNamespace], deployControlPlane);

describe('The minimal control plane', () => {
  it('becomes Ready with one run of each Job', async () => {
    expect((await listJobRuns(controlPlaneNamespace)).map(({ name: job, pods }) => ({ job, pods }))).toEqual(
      expectedJobNames.map((job) => ({ job, pods: 1 })),
    );
  });

  it('has no rejected Pod and no restarted container under the restricted Pod Security Standard', async () => {
    expect(await listObjects(controlPlaneNamespace, 'events', '--field-selector=reason=FailedCreate')).toEqual([]);
    expect(await listRestartedPods()).toEqual([]);
  });

  it('registers each endpoint once in the catalog', async () => {
    const urls = {
      compute: `http://${controlPlaneName}-nova-api.${controlPlaneNamespace}.svc:8774/v2.1`,
      identity: `http://${controlPlaneName}-keystone-api.${controlPlaneNamespace}.svc:5000/v3`,
      image: `http://${controlPlaneName}-glance-api.${controlPlaneNamespace}.svc:9292`,
      network: `http://${controlPlaneName}-neutron-server.${controlPlaneNamespace}.svc:9696`,
      placement: `http://${controlPlaneName}-placement-api.${controlPlaneNamespace}.svc:8778`,
    };
    expect(
      await runAdminScript(`openstack endpoint list -f value -c 'Service Type' -c Interface -c URL | sort`),
    ).toEqual(Object.entries(urls).flatMap(([type, url]) => [`${type} internal ${url}`, `${type} public ${url}`]));
  });

  it('changes nothing when the catalog Jobs run again', async () => {
    const services = ['glance', 'placement', 'neutron', 'nova'];
    const results = await Promise.all(
      services.map((service) => rerunJobPod(`${controlPlaneName}-${service}-endpoint-create`)),
    );
    expect(results).toEqual(services.map(() => ({ ok: true, text: '' })));
  });

  it('creates Neutron networks and ports in OVN', async () => {
    const network = await createNetwork('net');
    const northbound = await showOvnNorthbound();
    expect(northbound).toMatch(new RegExp(`^switch .*\\(neutron-${network}\\)`, 'm'));
    expect(northbound).toMatch(/^\s+port .*\n\s+addresses: \["fa:16:3e:/m);
  });

  it('registers the compute node in Placement and reports all Nova services as up', async () => {
    const [provider, ...services] = await runAdminScript(
      `openstack resource provider list -f value -c name
       openstack compute service list -f value -c Binary -c State | sort`,
    );
    expect(provider).toBe(fakeComputeHostName(0));
    expect(services).toEqual(['nova-compute up', 'nova-conductor up', 'nova-scheduler up']);
  });

  it('returns an uploaded image unchanged', async () => {
    const output = await runAdminScript(
      `cd /tmp; head -c 1048576 /dev/urandom >uploaded
       openstack image create --disk-format raw --container-format bare --file uploaded roundtrip -f value -c status
       openstack image save --file downloaded roundtrip; cmp uploaded downloaded; stat -c %s downloaded`,
    );
    expect(output).toEqual(['active', '1048576']);
  });

  it('runs an instance, allocates its resources in Placement, and deletes it', async () => {
    await createInstance('first');
    const server = await getInstance('first');
    expect(server).toMatchObject({ status: 'ACTIVE', host: fakeComputeHostName(0) });
    const allocations = await runAdminScript(
      `openstack resource provider allocation show ${server.id} -f value -c resources
       openstack server delete --wait first`,
    );
    expect(
      allocations
        .join()
        .match(/'\w+': \d+/g)
        ?.toSorted(),
    ).toEqual(["'MEMORY_MB': 64", "'VCPU': 1"]);
  });

  it('passes the Tempest smoke tests', async () => {
    const { passed, failed } = await runTempest(controlPlaneNamespace, 'smoke');
    expect(failed).toEqual([]);
    expect(passed.length).toBeGreaterThanOrEqual(80);
  });

  it('upgrades to the next release while all APIs except Glance keep serving', async () => {
    const [next = ''] = allowedUpgradeTargets(defaultRelease);
    const services = ['keystone', 'glance', 'placement', 'neutron', 'nova'];
    await createInstance('survivor');
    await startTrafficGenerator(controlPlaneNamespace, `${controlPlaneName}-keystone`);

    await expectRecoveryFrom({
      description: `upgrade from ${defaultRelease} to ${next}`,
      change: async () => {
        await patchControlPlaneSpec({ release: next });
        await waitFor('the upgrade of Nova to start', 600, async () => (await releaseOf('nova')) === next, 2000);
      },
      // The Glance checks may fail during the rollout. Glance stores images on a ReadWriteOnce volume, so its only Pod
      // stops before the next one starts.
      mayFail: ['glance', 'image download'],
      reruns: [...services.map((service) => `${service}-db-sync`), 'nova-compute-versions', 'nova-online-migrations'],
      timeoutSeconds: 400,
    });

    expect(await getInstance('survivor')).toMatchObject({ status: 'ACTIVE', host: fakeComputeHostName(0) });
    expect(await listRestartedPods()).toEqual([]);
    await stopTrafficGenerator(controlPlaneNamespace);
  });

  // This test follows the upgrade, so that one run of `verify` checks both the new release and Cinder.
  it('passes verify with a Ceph volume after Cinder is added, and can then be deleted', async () => {
    fixture.discard();
    const ceph = await startCeph(controlPlaneNamespace);
    await patchControlPlaneSpec({ ceph: ceph.spec, cinder: {} });
    await waitForReadyReason(controlPlaneNamespace, controlPlaneRef, 'Ready', 400);
    // Glance stores its images on a PVC, so Cinder downloads the image and imports it without sudo.
    expect(await runVerifyCommand()).toEqual(expectedVerifyResultsWithCinder);
    expect(ceph.listImages('volumes')).toEqual([]);
    expect(await listRestartedPods()).toEqual([]);
    // Finalizers must not block the deletion of the namespace.
    await kubectl(['delete', 'namespace', controlPlaneNamespace, kubectlTimeoutFlag(180)]);
  });
});

async function releaseOf(service: string): Promise<string | undefined> {
  return (
    (await getObject(controlPlaneNamespace, service, `${controlPlaneName}-${service}`))?.['spec'] as
      { release?: string } | undefined
  )?.release;
}
