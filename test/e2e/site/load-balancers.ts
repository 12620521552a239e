/** Octavia with the OVN provider, as a project member uses it. */
import { describe, expect, it } from 'vitest';
import { recordAt, recordsAt } from '../../../src/tools/sandbox/json.ts';
import { outside } from '../guest/cloud.ts';
import { openPage, submitPassword } from '../services/browser.ts';
import { allowDeletion, waitForCondition } from '../support/cluster.ts';
import { beforeFirstTest } from '../support/fixture.ts';
import type { OpenStackResource } from '../support/gateway.ts';
import { getObject, kubectl, kubectlTimeoutFlag, listObjects, waitFor } from '../support/kubectl.ts';
import { controlPlaneName, controlPlaneNamespace as namespace } from '../support/minimal-control-plane.ts';
import { referenceDomain } from '../support/reference-cloud.ts';
import { pluginShardCount, pluginShardFlag, runTempest } from '../support/tempest.ts';
import {
  bootGuest,
  createFloatingIP,
  createRoutedNetwork,
  type Guest,
  type ProjectNetwork,
  type SiteCloud,
} from './cloud.ts';

const name = `${controlPlaneName}-octavia`;
const deployment = `deployment/${name}-api`;
const collection = 'load-balancer/v2/lbaas/loadbalancers';
const monitor = { type: 'TCP', delay: 2, timeout: 2, max_retries: 1, max_retries_down: 2 };

const listApiPods = () =>
  listObjects(namespace, 'pods', '-l', `app.kubernetes.io/instance=${name},app.kubernetes.io/component=api`);
const execInApiPod = (container: string, ...command: readonly string[]) =>
  kubectl(['exec', '-n', namespace, deployment, '-c', container, '--', ...command]);
const waitForRollout = () => kubectl(['rollout', 'status', '-n', namespace, deployment, kubectlTimeoutFlag(180)]);

/** Returns a listener with its pool, for a request that creates a whole load balancer. */
const listener = (port: number, members: readonly object[], pool: object = {}, protocol = 'TCP') => ({
  name: `port-${port}`,
  protocol,
  protocol_port: port,
  default_pool: { name: `port-${port}`, protocol, lb_algorithm: 'SOURCE_IP_PORT', members, ...pool },
});

/** Opens 20 connections from outside the cloud. Returns the distinct responses, with `failed` for an error. */
async function collectResponses(address: string, port = 80): Promise<string[]> {
  const script = 'for _ in $(seq 20); do { curl -s --noproxy "*" -m 5 "http://$1/" || echo failed; } & done; wait';
  return [...new Set((await outside(script, `${address}:${port}`)).trim().split('\n'))].toSorted();
}

/** Sets the status that an API process leaves if it is killed during a change, an hour ago. */
function abandonChange(id: string, status: string): Promise<string> {
  const script = `import sys, sqlalchemy
from oslo_config import cfg
cfg.CONF.register_opt(cfg.StrOpt("connection"), "database")
cfg.CONF([], project="octavia")
with sqlalchemy.create_engine(cfg.CONF.database.connection).begin() as connection:
    connection.exec_driver_sql(
        "UPDATE load_balancer SET provisioning_status = %s, updated_at = UTC_TIMESTAMP() - INTERVAL 1 HOUR WHERE id = %s",
        tuple(sys.argv[1:]),
    )`;
  return execInApiPod('octavia', '/var/lib/kolla/venv/bin/python3', '-c', script, status, id);
}

/** Declares the tests. One of them deletes the volume of the OVN northbound database. */
export function describeLoadBalancers(getCloud: () => SiteCloud): void {
  let network: ProjectNetwork;
  const get = (id: string) => getCloud().member.json('GET', `${collection}/${id}`);
  const create = (listeners: readonly object[] = []) =>
    getCloud().member.json('POST', collection, { loadbalancer: { vip_subnet_id: network.subnetID, listeners } });

  /** Waits for less time than the API needs to repair an abandoned change. */
  async function waitUntilActive({ id }: OpenStackResource): Promise<void> {
    const isSettled = async () => {
      const statuses = JSON.stringify(await getCloud().member.json('GET', `${collection}/${id}/status`));
      expect(statuses).not.toContain('"provisioning_status":"ERROR"');
      return !statuses.includes('PENDING');
    };
    await waitFor(`load balancer ${id} and its children to be ACTIVE`, 60, isSettled, 1000);
  }

  async function remove({ id }: OpenStackResource): Promise<void> {
    await getCloud().member.request('DELETE', `${collection}/${id}?cascade=true`);
    await getCloud().member.waitForDeletion(`${collection}/${id}`);
  }

  describe('Octavia', () => {
    beforeFirstTest(async () => {
      await waitForCondition(namespace, `octavia/${name}`, 'Ready', 300);
      network = await createRoutedNetwork(getCloud());
    });

    describe('with two instances behind a floating IP', () => {
      let guests: Guest[];
      let balancer: OpenStackResource;
      let address: string;
      const expectResponses = (expected: readonly string[], port = 80) =>
        waitFor(
          `port ${port} to respond with ${expected.join(' and ')}`,
          60,
          async () => String(await collectResponses(address, port)) === String(expected),
          1000,
        );
      const waitForOperatingStatus = (status: string) =>
        waitFor(`the status ${status}`, 60, async () => (await get(balancer.id))['operating_status'] === status, 1000);
      const actOnSecondGuest = (action: string) =>
        getCloud().member.request('POST', `compute/servers/${guests[1]?.id}/action`, { body: { [action]: null } });

      beforeFirstTest(async () => {
        const boot = (text: string) =>
          bootGuest(getCloud(), network, { user_data: btoa(`echo ${text} >/www/index.html`) });
        guests = await Promise.all(['first', 'second'].map(boot));
        const [first, second] = guests.map((guest) => ({ address: guest.address, protocol_port: 80 }));
        balancer = await create([
          listener(80, [first!, second!], { healthmonitor: monitor }),
          listener(81, [first!]),
          listener(82, [first!], { admin_state_up: false }),
          // The provider's own sync tool fails on a pool without members.
          listener(53, [], {}, 'UDP'),
        ]);
        await waitUntilActive(balancer);
        ({ address } = await createFloatingIP(getCloud(), String(balancer['vip_port_id'])));
      });

      it('spreads TCP connections over both', async () => {
        await expectResponses(['first', 'second']);
      });

      it('avoids a stopped member', async () => {
        await actOnSecondGuest('os-stop');
        await waitForOperatingStatus('DEGRADED');
        await expectResponses(['first']);
      });

      it('carries traffic and monitors its members again after the northbound volume is lost', async () => {
        // A load balancer without a VIP port stops the provider's own sync tool.
        const broken = await create();
        await waitUntilActive(broken);
        await getCloud().member.request('DELETE', `network/v2.0/ports/${String(broken['vip_port_id'])}`);
        const getJobUid = async () => (await getObject(namespace, 'job', `${name}-ovn-sync`))?.metadata.uid;
        const before = await getJobUid();

        const server = `${controlPlaneName}-ovn-nb-db-0`;
        await allowDeletion(namespace, `pvc/data-${server}`);
        await kubectl(['delete', '-n', namespace, `pvc/data-${server}`, `pod/${server}`, '--wait=false']);
        await waitFor('a new sync Job', 300, async () => ![before, undefined].includes(await getJobUid()), 2000);
        await waitForCondition(namespace, `octavia/${name}`, 'Ready', 300);

        await waitUntilActive(balancer);
        await waitForOperatingStatus('DEGRADED');
        await expectResponses(['first']);
        await expectResponses(['first'], 81);
        expect(await collectResponses(address, 82)).toEqual(['failed']);
        await actOnSecondGuest('os-start');
        await expectResponses(['first', 'second']);
        expect(await get(broken.id)).toMatchObject({ provisioning_status: 'ERROR' });
        await remove(broken);
      });

      it('finishes the changes that a killed API process has left pending', async () => {
        const deleted = await create([listener(80, [{ address: guests[0]?.address, protocol_port: 80 }])]);
        await waitUntilActive(deleted);
        await abandonChange(deleted.id, 'PENDING_DELETE');
        await abandonChange(balancer.id, 'PENDING_UPDATE');
        await waitUntilActive(balancer);
        await expectResponses(['first', 'second']);
        await getCloud().member.waitForDeletion(`${collection}/${deleted.id}`);
        await getCloud().member.waitForDeletion(`network/v2.0/ports/${String(deleted['vip_port_id'])}`);
      });

      it('stops the traffic when it is deleted', async () => {
        await remove(balancer);
        await expectResponses(['failed']);
        for (const { id } of guests) await getCloud().member.request('DELETE', `compute/servers/${id}`);
      });
    });

    it('leaves no load balancer pending during a rollout', async () => {
      const [old] = await listApiPods();
      const pod = old?.metadata.name ?? '';
      // The provider needs much longer for these members than a Pod needs to leave its Service.
      const members = Array.from({ length: 100 }, (_, index) => ({ address: '10.1.0.200', protocol_port: index + 1 }));
      const isServing = async () => {
        const live = await getObject(namespace, 'pod', pod);
        return live !== undefined && live.metadata.deletionTimestamp === undefined;
      };
      await kubectl(['rollout', 'restart', '-n', namespace, deployment]);
      const created: OpenStackResource[] = [];
      do {
        created.push(await create([listener(80, members)]));
        await waitUntilActive(created.at(-1)!);
      } while (await isServing());
      await waitForRollout();
      for (const each of created) await remove(each);
    });

    it.each(['status_listener', 'provider_agent'])('restarts a driver agent that has lost its %s', async (process) => {
      const getStatus = async () => recordAt((await listApiPods())[0], 'status');
      const getAgent = async () => recordsAt(await getStatus(), 'initContainerStatuses')[0] ?? {};
      await waitFor('a single API Pod', 120, async () => (await listApiPods()).length === 1, 1000);
      const { restartCount } = await getAgent();
      const kill = `kill -9 $(grep -lsz '^octavia-driver-agent - ${process}' /proc/[0-9]*/cmdline | cut -d/ -f3)`;
      await execInApiPod('driver-agent', 'sh', '-ec', kill);

      const isPodReady = async () =>
        recordsAt(await getStatus(), 'conditions').some(({ type, status }) => type === 'Ready' && status === 'True');
      await waitFor('the Pod to leave its Service', 30, async () => !(await isPodReady()), 1000);
      await waitFor('a restart', 60, async () => (await getAgent())['restartCount'] !== restartCount, 1000);
      await waitFor(
        'the API',
        120,
        () =>
          getCloud()
            .member.json('GET', collection)
            .catch(() => undefined),
        2000,
      );
      const balancer = await create();
      await waitUntilActive(balancer);
      await remove(balancer);
    });

    it('lists the load balancers of a member in Horizon', async () => {
      const balancer = await create();
      await waitUntilActive(balancer);
      const { name: user, password } = getCloud().memberLogin;
      const page = await openPage();
      await page.goto(`https://horizon.${referenceDomain}/project/load_balancer/`);
      await submitPassword(page, user, password);
      await page.getByText(String(balancer['vip_address']), { exact: true }).first().waitFor();
      await remove(balancer);
    });

    it('passes the API tests of octavia-tempest-plugin', { timeout: 3_600_000 }, async () => {
      const { passed, failed } = await runTempest(namespace, 'octavia', pluginShardFlag);
      expect(failed).toEqual([]);
      expect(passed.length).toBeGreaterThan(40 / pluginShardCount);
    });
  });
}
