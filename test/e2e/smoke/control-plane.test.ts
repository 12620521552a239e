import { describe, expect, it } from 'vitest';
import { releasesAfter, standardRelease } from '../../../src/machines/parts/data/releases.ts';
import { runs } from '../support/cloud.ts';
import {
  createNetwork,
  createServer,
  deployControlPlane,
  getServer,
  patch,
  showNorthbound,
} from '../support/control-plane.ts';
import { useFixture } from '../support/fixture.ts';
import { get, kubectl, list, until, within } from '../support/kubectl.ts';
import { disturb } from '../support/life.ts';
import { startRequests } from '../support/requests.ts';
import { again, cloud, host, jobs, lines, name, restarts, verified, verify } from '../support/whole-cloud.ts';

const fixture = useFixture([cloud], deployControlPlane);

describe('The minimal control plane', () => {
  it('becomes Ready with one run of each Job', async () => {
    expect((await runs(cloud)).map(({ name: job, pods }) => ({ job, pods }))).toEqual(
      jobs.map((job) => ({ job, pods: 1 })),
    );
  });

  it('has no rejected Pod and no restarted container under the restricted Pod Security Standard', async () => {
    expect(await list(cloud, 'events', '--field-selector=reason=FailedCreate')).toEqual([]);
    expect(await restarts()).toEqual([]);
  });

  it('registers each endpoint once in the catalog', async () => {
    const urls = {
      compute: `http://${name}-nova-api.${cloud}.svc:8774/v2.1`,
      identity: `http://${name}-keystone-api.${cloud}.svc:5000/v3`,
      image: `http://${name}-glance-api.${cloud}.svc:9292`,
      network: `http://${name}-neutron-server.${cloud}.svc:9696`,
      placement: `http://${name}-placement-api.${cloud}.svc:8778`,
    };
    expect(await lines(`openstack endpoint list -f value -c 'Service Type' -c Interface -c URL | sort`)).toEqual(
      Object.entries(urls).flatMap(([type, url]) => [`${type} internal ${url}`, `${type} public ${url}`]),
    );
  });

  it('changes nothing when the catalog Jobs run again', async () => {
    const services = ['glance', 'placement', 'neutron', 'nova'];
    const results = await Promise.all(services.map((service) => again(`${name}-${service}-endpoint-create`)));
    expect(results).toEqual(services.map(() => ({ ok: true, text: '' })));
  });

  it('creates Neutron networks and ports in OVN', async () => {
    const network = await createNetwork('net');
    const northbound = await showNorthbound();
    expect(northbound).toMatch(new RegExp(`^switch .*\\(neutron-${network}\\)`, 'm'));
    expect(northbound).toMatch(/^\s+port .*\n\s+addresses: \["fa:16:3e:/m);
  });

  it('registers the compute node in Placement and reports all Nova services as up', async () => {
    const [provider, ...services] = await lines(
      `openstack resource provider list -f value -c name
       openstack compute service list -f value -c Binary -c State | sort`,
    );
    expect(provider).toBe(host(0));
    expect(services).toEqual(['nova-compute up', 'nova-conductor up', 'nova-scheduler up']);
  });

  it('returns an uploaded image unchanged', async () => {
    const output = await lines(
      `cd /tmp; head -c 1048576 /dev/urandom >uploaded
       openstack image create --disk-format raw --container-format bare --file uploaded roundtrip -f value -c status
       openstack image save --file downloaded roundtrip; cmp uploaded downloaded; stat -c %s downloaded`,
    );
    expect(output).toEqual(['active', '1048576']);
  });

  it('runs an instance, allocates its resources in Placement, and deletes it', async () => {
    await createServer('first');
    const server = await getServer('first');
    expect(server).toMatchObject({ status: 'ACTIVE', host: host(0) });
    const allocations = await lines(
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

  it('upgrades to the next release while all APIs except Glance keep serving, and can then be deleted', async () => {
    fixture.discard();
    const [next = ''] = releasesAfter(standardRelease);
    const services = ['keystone', 'glance', 'placement', 'neutron', 'nova'];
    await createServer('survivor');
    await startRequests(cloud, `${name}-keystone`);

    await disturb({
      what: `upgrade from ${standardRelease} to ${next}`,
      change: async () => {
        await patch({ release: next });
        await until('the upgrade of Nova to start', 600, async () => (await releaseOf('nova')) === next, 2000);
      },
      // Glance stores images on a ReadWriteOnce volume, so its only Pod stops before the next one starts.
      mayFail: ['glance', 'image bytes'],
      reruns: [...services.map((service) => `${service}-db-sync`), 'nova-compute-versions', 'nova-online-migrations'],
      seconds: 400,
    });

    expect(await getServer('survivor')).toMatchObject({ status: 'ACTIVE', host: host(0) });
    expect(await verify()).toEqual(verified);
    expect(await restarts()).toEqual([]);
    // Finalizers must not block the deletion of the namespace.
    await kubectl(['delete', 'namespace', cloud, within(180)]);
  });
});

async function releaseOf(service: string): Promise<string | undefined> {
  return ((await get(cloud, service, `${name}-${service}`))?.['spec'] as { release?: string } | undefined)?.release;
}
