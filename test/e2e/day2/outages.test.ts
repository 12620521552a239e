import { expect, it } from 'vitest';
import { plugin } from '../../support/plugin.ts';
import { condition, containerOf } from '../support/cloud.ts';
import { createNetwork, showNorthbound } from '../support/control-plane.ts';
import { useFixture } from '../support/fixture.ts';
import { cluster, get, kubectl, until } from '../support/kubectl.ts';
import { disturb, killPods, podsOf, workloads } from '../support/life.ts';
import { cutOff, endpoints, freeze, thaw } from '../support/losses.ts';
import { asked } from '../support/requests.ts';
import { cloud, controlPlane, name, restarts } from '../support/whole-cloud.ts';
import { bringUp } from './cloud.ts';

useFixture([cloud], bringUp);

it('keeps all Service endpoints while the database is frozen for 29 seconds, and reports the outage', async () => {
  const before = await endpoints(cloud);
  const database = (await containerOf(cloud, `${name}-mariadb-0`)) ?? '';
  // The readiness probes of the APIs are specified to tolerate an outage of this length.
  const thawAt = Date.now() + 29_000;
  freeze(database);
  try {
    await condition(cloud, `keystone/${name}-keystone`, 'Ready=false', 30);
    await until('the end of the outage', 40, () => Promise.resolve(Date.now() > thawAt));
    expect(await endpoints(cloud)).toEqual(before);
    expect(await plugin(cluster().kubeconfig, 'why', '-n', cloud)).toContain(`Pod/${name}-mariadb-0`);
  } finally {
    thaw(database);
  }
  await condition(cloud, controlPlane, 'Ready', 60);
  await expectOutageInHistory(`MariaDB/${name}-mariadb`, `Pod/${name}-mariadb-0`);
});

it.each(['placement', 'glance'])(
  'removes only the %s Pod that cannot reach the database from its Service',
  async (api) => {
    const before = await endpoints(cloud);
    const [pod = ''] = await podsOf(`${api} api`);
    const service = `${name}-${api}-api`;
    const reconnect = await cutOff(cloud, pod, `${name}-mariadb-0`);
    try {
      await until('the endpoint to be removed', 60, async () => (await endpoints(cloud))[service] === 0);
      expect(await endpoints(cloud)).toEqual({ ...before, [service]: 0 });
      await until('the outage to be recorded', 30, async () => {
        const resource = await get(cloud, api, `${name}-${api}`);
        const { outages = [] } = (resource?.['status'] ?? {}) as { outages?: { name: string }[] };
        return outages.at(-1)?.name === pod;
      });
    } finally {
      reconnect();
    }
    await condition(cloud, controlPlane, 'Ready', 60);
    expect(await endpoints(cloud)).toEqual(before);
    await expectOutageInHistory(`${api}/${name}-${api}`, `Pod/${pod}`);
  },
);

it('reports a RabbitMQ memory alarm, and becomes Ready when the alarm clears', async () => {
  const setWatermark = (fraction: string): Promise<string> =>
    kubectl(['exec', '-n', cloud, `${name}-rabbitmq-0`, '--', 'rabbitmqctl', 'set_vm_memory_high_watermark', fraction]);
  await setWatermark('0.00001');
  await until('the alarm to be reported', 90, async () => {
    const broker = await get(cloud, 'rabbitmq', `${name}-rabbitmq`);
    return JSON.stringify(broker?.['status']).includes('rabbitmq_alarms_memory');
  });
  await setWatermark('0.4');
  await condition(cloud, `rabbitmq/${name}-rabbitmq`, 'Ready', 60);
  await condition(cloud, controlPlane, 'Ready', 60);
});

it('recovers without a container restart when the cache, the broker and all databases are deleted together', async () => {
  // Every API depends on the only MariaDB Pod.
  await disturb({
    what: 'all stores killed',
    change: () => killPods(...Object.keys(workloads.stores)),
    mayFail: asked,
  });
  // The outage names the Pod only if its replacement is already running when the outage is recorded.
  await expectOutageInHistory(`RabbitMQ/${name}-rabbitmq`, `(StatefulSet|Pod)/${name}-rabbitmq`);
  expect(await restarts()).toEqual([]);
});

it('restores the networks in OVN after the northbound database loses its volume', async () => {
  await createNetwork('net');
  const contents = async () => (await showNorthbound()).match(/\(neutron-.*|port .*|addresses: .*/g)?.toSorted();
  const before = await contents();
  expect(before?.length).toBeGreaterThan(2);
  await disturb({
    what: 'OVN northbound volume lost',
    change: async () => {
      await kubectl(['delete', 'persistentvolumeclaim', '-n', cloud, `data-${name}-ovn-nb-db-0`, '--wait=false']);
      await killPods('ovnnetwork nb-db');
    },
    reruns: ['neutron-ovn-sync'],
  });
  expect(await contents()).toEqual(before);
});

async function expectOutageInHistory(resource: string, object: string): Promise<void> {
  const history = await plugin(cluster().kubeconfig, 'history', '-o', 'wide', '--since', '5m', '-n', cloud);
  expect(history).toMatch(new RegExp(`${resource} +Ready +Degraded .*${object}`, 'i'));
}
