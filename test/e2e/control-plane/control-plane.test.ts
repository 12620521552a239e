import { beforeEach, describe, expect, it } from 'vitest';
import { releasesAfter, standardRelease } from '../../../src/machines/parts/data/releases.ts';
import { plugin } from '../../support/plugin.ts';
import { shareOf, tellShare } from '../../support/share.ts';
import { condition, containerOf, crash, installOperator, leader, makeNamespace, runs } from '../support/cloud.ts';
import { dump } from '../support/dump.ts';
import { cluster, get, kubectl, list, until, within } from '../support/kubectl.ts';
import { crashPod, disturb, killPods, rotate, table, workloads } from '../support/life.ts';
import { cutOff, endpoints, freeze, memory, thaw } from '../support/losses.ts';
import { asked, startRequests } from '../support/requests.ts';
import {
  again,
  applyControlPlane,
  cloud,
  controlPlane,
  host,
  jobs,
  lines,
  manage,
  name,
  restarts,
  timeTable,
  verified,
  verify,
} from '../support/whole-cloud.ts';

/** One story on one real node: each test begins where the one before it ended. */
describe('A whole cloud on a real node', () => {
  beforeEach(({ onTestFailed }) => {
    onTestFailed(async () => console.log(await dump([cloud])), 120_000);
  });

  it('comes to Ready from an empty namespace by one kubectl apply, and each Job runs once', async () => {
    await installOperator();
    await makeNamespace(cloud);
    const start = Date.now();
    await applyControlPlane();
    await condition(cloud, controlPlane, 'Ready', 420);
    const end = (Date.now() - start) / 1000;
    console.log(await timeTable(start));
    console.log(`the whole cloud is Ready after ${end.toFixed(1)} s`);
    console.log(tellShare(shareOf(cluster().auditLog, cloud, name)));
    expect((await runs(cloud)).map(({ name: job, pods }) => ({ job, pods }))).toEqual(
      jobs.map((job) => ({ job, pods: 1 })),
    );
  });

  it('runs under Pod Security restricted: no Pod was refused, none was restarted', async () => {
    const events = (await list(cloud, 'events')) as unknown as { reason: string; message: string }[];
    expect(events.filter(({ reason }) => reason === 'FailedCreate')).toEqual([]);
    expect(await restarts()).toEqual([]);
  });

  it('gives a token, and a catalog with each endpoint once', async () => {
    const said = await lines(
      `openstack token issue -f value -c id | wc -l
       openstack endpoint list -f value -c 'Service Type' -c Interface -c URL | sort`,
    );
    const urls = {
      compute: `http://${name}-nova-api.${cloud}.svc:8774/v2.1`,
      identity: `http://${name}-keystone-api.${cloud}.svc:5000/v3`,
      image: `http://${name}-glance-api.${cloud}.svc:9292`,
      network: `http://${name}-neutron-server.${cloud}.svc:9696`,
      placement: `http://${name}-placement-api.${cloud}.svc:8778`,
    };
    const endpoints = Object.entries(urls).flatMap(([type, url]) => [
      `${type} internal ${url}`,
      `${type} public ${url}`,
    ]);
    expect(said).toEqual(['1', ...endpoints]);
  });

  it('keeps an image, byte for byte', async () => {
    expect(
      await lines(
        `cd /tmp; head -c 1048576 /dev/urandom >one
         openstack image create --disk-format raw --container-format bare --file one picture -f value -c status
         openstack image save --file two picture; cmp one two; stat -c %s two`,
      ),
    ).toEqual(['active', '1048576']);
  });

  it('has networks, which OVN knows of', async () => {
    const [network] = await lines(
      `openstack network create net -f value -c id
       openstack subnet create --network net --subnet-range 10.1.0.0/24 sub -f value -c cidr
       openstack port create --network net port -f value -c status`,
    );
    const show = await northbound();
    expect(show).toMatch(new RegExp(`^switch .*\\(neutron-${network}\\)`, 'm'));
    expect(show).toMatch(/^\s+port .*\n\s+addresses: \["fa:16:3e:/m);
  });

  it('has a compute, known to Placement, and every service of Nova is up', async () => {
    expect(await lines('openstack resource provider list -f value -c name')).toEqual([host(0)]);
    const up = await lines('openstack compute service list -f value -c Binary -c Host -c State');
    expect(
      up
        .map((line) => line.split(' '))
        .map(([binary, , state]) => `${binary} ${state}`)
        .toSorted(),
    ).toEqual(['nova-compute up', 'nova-conductor up', 'nova-scheduler up']);
  });

  it('runs a server, counts what it takes, and takes it away', async () => {
    const said = await lines(
      `openstack flavor create --ram 64 --disk 0 --vcpus 1 tiny -f value -c name
       openstack server create --image picture --flavor tiny --nic none --wait server -f value -c name
       openstack server show server -f value -c status
       openstack server show server -f value -c OS-EXT-SRV-ATTR:host
       openstack resource provider allocation show $(openstack server show server -f value -c id) -f value -c resources
       openstack server delete --wait server`,
    );
    // The client says a word or two of its own before, and the amounts in any order.
    const [status, on, taken = ''] = said.slice(-3);
    expect([status, on, ...(taken.match(/'\w+': \d+/g) ?? []).toSorted()]).toEqual([
      'ACTIVE',
      host(0),
      "'MEMORY_MB': 64",
      "'VCPU': 1",
    ]);
  });

  it('is not Ready again before a second compute is mapped, and then a server runs there', async () => {
    const unready = condition(cloud, controlPlane, 'Ready=false', 60);
    const started = Date.now();
    const two = JSON.stringify({ spec: { nova: { computeReplicas: 2 } } });
    await kubectl(['patch', '-n', cloud, controlPlane, '--type=merge', '-p', two]);
    await unready;
    await condition(cloud, controlPlane, 'Ready', 180);
    console.log(`a second compute after ${((Date.now() - started) / 1000).toFixed(1)} s`);
    const mapped = await manage('cell_v2', 'list_hosts');
    expect([0, 1].map(host).filter((each) => !mapped.includes(` ${each} `))).toEqual([]);
    const said = await lines(
      `openstack --os-compute-api-version 2.74 server create --image picture --flavor tiny --nic none --host ${host(1)} --wait second -f value -c name
       openstack server show second -f value -c status
       openstack server show second -f value -c OS-EXT-SRV-ATTR:host
       openstack server delete --wait second`,
    );
    expect(said.slice(-2)).toEqual(['ACTIVE', host(1)]);
  });

  it('forgets a compute that is taken away, though not before its server is gone, and maps it again when it is back', async () => {
    const ask = (computeReplicas: number): Promise<string> => {
      const patch = JSON.stringify({ spec: { nova: { computeReplicas } } });
      return kubectl(['patch', '-n', cloud, controlPlane, '--type=merge', '-p', patch]);
    };
    const known = (...ordinals: number[]): string =>
      ['mapped', 'provider', 'service'].flatMap((what) => ordinals.map((each) => `${what} ${host(each)}`)).join('\n');
    const isReady = () => condition(cloud, controlPlane, 'Ready', 60);
    const serverOn = (ordinal: number, called: string): Promise<string[]> =>
      lines(
        `openstack --os-compute-api-version 2.74 server create --image picture --flavor tiny --nic none --host ${host(ordinal)} --wait ${called} -f value -c name
         openstack server show ${called} -f value -c status`,
      );
    expect(await computes()).toBe(known(0, 1));
    await serverOn(1, 'stays');

    await ask(1);
    await until('its server to be told of', 180, async () => {
      const status = (await get(cloud, 'nova', `${name}-nova`))?.['status'];
      return JSON.stringify(status).includes(`still have servers: ${host(1)}`);
    });
    await isReady();
    expect(await computes()).toBe(known(0, 1));

    await lines('openstack server delete --wait stays; echo gone');
    await kubectl(['annotate', '-n', cloud, `nova/${name}-nova`, 'openstack.k8s.io/retry=gone']);
    await until('Nova to forget it', 90, async () => (await computes()) === known(0));
    await isReady();

    await ask(2);
    await until('it to be mapped again', 120, async () => (await computes()) === known(0, 1));
    await isReady();
    expect((await serverOn(1, 'fourth')).at(-1)).toBe('ACTIVE');
    await lines('openstack server delete --wait fourth; echo gone');
  });

  it('changes nothing when the entries of the catalog are made again', async () => {
    const said = await Promise.all(catalogJobs.map((job) => again(`${name}-${job}`)));
    expect(said).toEqual(catalogJobs.map(() => ({ ok: true, text: '' })));
  });

  it('has restarted nothing by itself', async () => {
    expect(await restarts()).toEqual([]);
  });

  it('asks for as much memory as its Pods use, and for no more than a small machine has', async () => {
    const used = await memory(cloud);
    const rows = used.map(({ container, requestMiB, usedMiB }) => `${container}: ${usedMiB} of ${requestMiB} MiB`);
    console.log(rows.join('\n'));
    expect(used.filter(({ requestMiB, usedMiB }) => usedMiB > 1.5 * requestMiB)).toEqual([]);
    const sum = (of: 'requestMiB' | 'usedMiB'): number => used.reduce((all, one) => all + one[of], 0);
    expect(sum('usedMiB')).toBeLessThan(sum('requestMiB'));
    expect(sum('requestMiB')).toBeLessThan(4096);
  });

  it('leaves no Service empty while the database is silent for half a minute, and is not Ready meanwhile', async () => {
    const before = await endpoints(cloud);
    const database = await containerOf(cloud, `${name}-mariadb-0`);
    const silentSince = Date.now();
    freeze(database ?? '');
    try {
      await condition(cloud, `keystone/${name}-keystone`, 'Ready=false', 30);
      console.log(`Keystone is not Ready ${((Date.now() - silentSince) / 1000).toFixed(1)} s after its database`);
      await until('half a minute to pass', 40, () => Promise.resolve(Date.now() - silentSince > 29_000));
      expect(await endpoints(cloud)).toEqual(before);
      expect(await plugin(cluster().kubeconfig, 'why', '-n', cloud)).toContain(`held by    Pod/${name}-mariadb-0`);
    } finally {
      thaw(database ?? '');
    }
    await condition(cloud, controlPlane, 'Ready', 60);
    await wasDown(`MariaDB/${name}-mariadb`, `Pod/${name}-mariadb-0`);
  });

  it.each(['placement', 'glance'])(
    'leaves out the one Pod of %s that has lost the database, and no other',
    async (of) => {
      const before = await endpoints(cloud);
      const [pod] = (
        await list(cloud, 'pods', '-l', `app.kubernetes.io/name=${of},app.kubernetes.io/component=api`)
      ).map(({ metadata }) => metadata.name);
      const restore = await cutOff(cloud, pod ?? '', `${name}-mariadb-0`);
      const service = `${name}-${of}-api`;
      try {
        await until('it to be left out', 60, async () => (await endpoints(cloud))[service] === 0);
        expect(await endpoints(cloud)).toEqual({ ...before, [service]: 0 });
        // What is over within ten seconds is no outage.
        await until('an outage to be noted', 30, async () => {
          const live = await get(cloud, of, `${name}-${of}`);
          const { outages = [] } = (live?.['status'] ?? {}) as { outages?: { name: string }[] };
          return outages.at(-1)?.name === pod;
        });
      } finally {
        restore();
      }
      await condition(cloud, controlPlane, 'Ready', 60);
      expect(await endpoints(cloud)).toEqual(before);
      await wasDown(`${of}/${service.replace(/-api$/, '')}`, `Pod/${pod}`);
    },
  );

  it('tells of a broker that takes no messages, in its own words, and goes on when it does', async () => {
    const broker = `rabbitmq/${name}-rabbitmq`;
    const allow = (share: string): Promise<string> =>
      kubectl(['exec', '-n', cloud, `${name}-rabbitmq-0`, '--', 'rabbitmqctl', 'set_vm_memory_high_watermark', share]);
    await allow('0.00001');
    try {
      await until('the alarm to be told', 90, async () => {
        const live = await get(cloud, 'rabbitmq', `${name}-rabbitmq`);
        return JSON.stringify(live?.['status']).includes(
          'takes no messages until there is room: rabbitmq_alarms_memory',
        );
      });
    } finally {
      await allow('0.4');
    }
    await condition(cloud, broker, 'Ready', 60);
    await condition(cloud, controlPlane, 'Ready', 60);
  });

  it('serves on while Pods are killed that no request waits for', async () => {
    await startRequests(cloud, `${name}-keystone`);
    await disturb({ what: 'daemons killed', change: () => killPods(...Object.keys(workloads.daemons)) });
  });

  it('is out by its API alone while the only Pod of an API is killed', async () => {
    await disturb({ what: 'APIs killed', change: () => killPods(...Object.keys(workloads.apis)), mayFail: asked });
  });

  it('comes back by itself when all that holds data is killed, and when MariaDB crashes', async () => {
    const change = () => killPods(...Object.keys(workloads.stores));
    await disturb({ what: 'cache, broker and databases killed', change, mayFail: asked });
    // Its next Pod is named only if that runs by the time at which the outage is noted.
    await wasDown(`RabbitMQ/${name}-rabbitmq`, `(StatefulSet|Pod)/${name}-rabbitmq`);
    await disturb({ what: 'MariaDB crashed', change: () => crashPod(`${name}-mariadb-0`), mayFail: asked });
    expect(await restarts()).toEqual([`${name}-mariadb-0`]);
  });

  it('puts its networks back into OVN when that has lost its volume', async () => {
    const known = async () => (await northbound()).match(/\(neutron-.*|port .*|addresses: .*/g)?.toSorted();
    const before = await known();
    expect(before?.length).toBeGreaterThan(2);
    await disturb({
      what: 'volume of OVN’s northbound database lost',
      change: async () => {
        await kubectl(['delete', 'persistentvolumeclaim', '-n', cloud, `data-${name}-ovn-nb-db-0`, '--wait=false']);
        await killPods('ovnnetwork nb-db');
      },
      reruns: ['neutron-ovn-sync'],
    });
    expect(await known()).toEqual(before);
  });

  it('gets a new database password for Glance, though the leader crashes on the way', async () => {
    const leads = await leader();
    await disturb({
      what: 'db-password of Glance, leader crashed',
      change: async () => {
        await rotate('glance', 'glance', 'db-password', 'glance-db-password');
        await crash(leads);
        await leader(leads);
      },
      mayFail: ['glance', 'image bytes'],
      reruns: ['glance-db-create'],
    });
  });

  it('gets another token key, and nobody notices', async () => {
    await disturb({
      what: 'fernet-keys',
      change: () => rotate('keystone', 'keystone', 'fernet-keys', 'keystone-fernet-keys'),
    });
  });

  it('goes to the next release with all that is in it, and is verified there as a user would', async () => {
    const [next = ''] = releasesAfter(standardRelease);
    const services = ['keystone', 'glance', 'placement', 'neutron', 'nova'];
    await disturb({
      what: `from ${standardRelease} to ${next}`,
      change: async () => {
        await kubectl(['patch', '-n', cloud, controlPlane, '--type=merge', '-p', `{"spec":{"release":"${next}"}}`]);
        await until('Nova to be told', 900, async () => {
          const { release } = ((await get(cloud, 'nova', `${name}-nova`))?.['spec'] ?? {}) as { release?: string };
          return release === next;
        });
      },
      mayFail: asked,
      reruns: [...services.map((service) => `${service}-db-sync`), 'nova-online-migrations'],
      seconds: 400,
    });
    expect(await verify()).toEqual(verified);
  });

  it('has the cells, the computes and the server that it had', async () => {
    const cells = await manage('cell_v2', 'list_cells');
    expect(cells.match(/ (cell0|cell1) /g)).toEqual([' cell0 ', ' cell1 ']);
    const mapped = await manage('cell_v2', 'list_hosts');
    expect([0, 1].map(host).filter((each) => !mapped.includes(` ${each} `))).toEqual([]);
    expect(
      (
        await lines(
          `openstack server create --image picture --flavor tiny --nic none --wait third -f value -c name
       openstack server show third -f value -c status
       openstack server delete --wait third`,
        )
      ).slice(-1),
    ).toEqual(['ACTIVE']);
  });

  it('goes with its namespace', async () => {
    console.log(table());
    await kubectl(['delete', 'namespace', cloud, within(180)]);
  });
});

/** What OVN has been told to carry. */
function northbound(): Promise<string> {
  const command = ['ovn-nbctl', '--db=unix:/run/ovn/ovnnb_db.sock', 'show'];
  return kubectl(['exec', '-n', cloud, `${name}-ovn-nb-db-0`, '--', ...command]);
}

/** Computes as Nova lists them, as its cell does, and as Placement does. */
async function computes(): Promise<string> {
  const said = await lines(
    `openstack compute service list --service nova-compute -f value -c Host | sed 's/^/service /'
     openstack resource provider list -f value -c name | sed 's/^/provider /'`,
  );
  const mapped = (await manage('cell_v2', 'list_hosts')).match(/\S+-compute-\d+/g) ?? [];
  return [...said, ...mapped.map((each) => `mapped ${each}`)].toSorted().join('\n');
}

const catalogJobs = ['glance', 'placement', 'neutron', 'nova'].map((each) => `${each}-endpoint-create`);

/** One who asks next morning is told from when to when, and why. */
async function wasDown(resource: string, object: string): Promise<void> {
  const told = await plugin(cluster().kubeconfig, 'history', '--since', '5m', '-n', cloud);
  expect(told).toMatch(new RegExp(`Z \\(\\w+\\) +✕ ${resource} +Ready +Degraded .*${object}`, 'i'));
}
