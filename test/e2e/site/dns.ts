import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { findFirstDifference } from '../../../src/kube/difference.ts';
import { conditionOf, isReady } from '../../support/test-cluster.ts';
import { openPage, submitPassword } from '../services/browser.ts';
import { getRunningContainerId } from '../support/cluster.ts';
import { freezeContainer, thawContainer } from '../support/containers.ts';
import { patchControlPlaneSpec } from '../support/control-plane.ts';
import { killComponentPods, listComponentPods } from '../support/disruption.ts';
import { beforeFirstTest } from '../support/fixture.ts';
import type { OpenStackResource } from '../support/gateway.ts';
import { getObject, kubectl, listObjects, waitFor } from '../support/kubectl.ts';
import { controlPlaneName, controlPlaneNamespace as namespace } from '../support/minimal-control-plane.ts';
import { runClusterScript } from '../support/node.ts';
import { referenceDomain } from '../support/reference-cloud.ts';
import { pluginShardCount, pluginShardFlag, runTempest } from '../support/tempest.ts';
import { createFloatingIP, createRoutedNetwork, type SiteCloud } from './cloud.ts';

const name = `${controlPlaneName}-designate`;
const catalogZone = 'catalog.designate.invalid.';
const components = ['api', 'central', 'producer', 'worker', 'dns', 'check'].map((each) => `designate ${each}`);

const getDesignate = () => getObject(namespace, 'designate', name);
const getStatusField = (object: string, field: string) =>
  kubectl(['get', '-n', namespace, object, '-o', `jsonpath={.status.${field}}`]);

/** Queries the DNS Service from the host. Rejects if it does not respond. */
export async function dig(...args: readonly string[]): Promise<string> {
  const address = await getStatusField(`designate/${name}`, 'dnsAddress');
  return (await promisify(execFile)('dig', [`@${address}`, '+norecurse', ...args])).stdout.trim();
}

const waitForAnswer = (expected: string, ...query: readonly string[]) =>
  waitFor(`the answer ${expected}`, 60, async () => (await dig('+short', ...query)) === expected, 1000);

/** Waits until Designate has these spec fields and is Ready with them. */
async function waitForDesignate(fields: object = {}): Promise<void> {
  const poll = async () => {
    const live = await getDesignate();
    const isCurrent = conditionOf(live, 'Ready')?.observedGeneration === live?.metadata.generation;
    return isReady(live) && isCurrent && findFirstDifference(fields, live?.['spec']) === undefined;
  };
  await waitFor('Designate to be Ready', 300, poll, 3000);
}

async function configureDesignate(fields: object): Promise<void> {
  await patchControlPlaneSpec({ designate: fields });
  await waitForDesignate(fields);
}

/** Returns the names of the DNS server Pods that are ready and not terminating. */
async function listReadyServers(): Promise<string[]> {
  const selector = `app.kubernetes.io/instance=${name},app.kubernetes.io/component=dns`;
  const pods = await listObjects(namespace, 'pods', '-l', selector);
  return pods.filter((pod) => isReady(pod) && !pod.metadata.deletionTimestamp).map(({ metadata }) => metadata.name);
}

export function describeDns(getCloud: () => SiteCloud): void {
  describe('Designate', () => {
    const zoneName = `z${randomUUID().slice(0, 8)}.example.test.`;
    let zonePath = '';

    /** Creates an A record as the member, and returns the path of its record set. */
    async function createRecord(label: string, address: string): Promise<string> {
      const record = { name: `${label}.${zoneName}`, type: 'A', records: [address] };
      return `${zonePath}/recordsets/${(await getCloud().member.json('POST', `${zonePath}/recordsets`, record)).id}`;
    }

    beforeFirstTest(async () => {
      runClusterScript('deps.sh', 'dns');
      const { member } = getCloud();
      const { id } = await member.json('POST', 'dns/v2/zones', { name: zoneName, email: 'hostmaster@example.org' });
      zonePath = `dns/v2/zones/${id}`;
      await member.waitForStatus(zonePath, 'ACTIVE');
    });

    it('resolves the name and the address of a floating IP, also after all Pods are replaced', async () => {
      const cloud = getCloud();
      const network = await createRoutedNetwork(cloud);
      const port = await cloud.member.json('POST', 'network/v2.0/ports', { port: { network_id: network.id } });
      const { id, address } = await createFloatingIP(cloud, port.id, { dns_name: 'web', dns_domain: zoneName });
      const hostname = `web.${zoneName}`;
      const record = await createRecord('last', '192.0.2.1');
      await waitForAnswer(address, hostname);
      await waitForAnswer(hostname, '-x', address);
      await cloud.member.waitForStatus(record, 'ACTIVE');

      const previous = await listComponentPods(...components);
      await killComponentPods(...components);
      const isReplaced = async () => (await listReadyServers()).some((pod) => !previous.includes(pod));
      await waitFor('a new DNS server', 180, isReplaced, 1000);
      // The first response must be correct, because a server is ready only with all zones.
      const first = await waitFor('a response', 30, () => dig('+short', hostname).catch(() => undefined));
      expect([first, await dig('+short', '+tcp', '-x', address)]).toEqual([address, hostname]);

      await waitForDesignate();
      await cloud.member.request('DELETE', `network/v2.0/floatingips/${id}`);
      await waitForAnswer('', hostname);
      await waitForAnswer('', '-x', address);
    });

    it('refuses zone transfers, the catalog zone, NOTIFY and recursion', async () => {
      expect(await dig(zoneName, 'SOA')).toContain('status: NOERROR');
      for (const zone of [zoneName, catalogZone]) expect(await dig(zone, 'AXFR')).toContain('Transfer failed');
      for (const query of [
        [`version.${catalogZone}`, 'TXT'],
        ['+opcode=notify', zoneName, 'SOA'],
        ['+recurse', 'example.org'],
      ])
        expect(await dig(...query), query.join(' ')).toContain('status: REFUSED');
      // The host is the node, which no network policy blocks.
      const address = await getStatusField(`pod/${(await listReadyServers())[0]}`, 'podIP');
      await expect(promisify(execFile)('dig', [`@${address}`, '-p5354', catalogZone, 'AXFR'])).rejects.toMatchObject({
        stdout: expect.stringContaining('connection refused'),
      });
      const zones = await getCloud().member.json<{ zones: OpenStackResource[] }>('GET', 'dns/v2/zones');
      expect(zones.zones.map((zone) => zone['name'])).toEqual([zoneName]);
    });

    it.each([
      ['the producer', 'designate producer', 'worker', `Pod/${name}-producer`],
      ['the mdns of one server', 'designate dns', 'mdns', 'A changed record is not served'],
    ])('is not Ready and keeps a record PENDING while %s hangs', async (_, component, containerName, cause) => {
      const { member } = getCloud();
      const [pod = ''] = await listComponentPods(component);
      const container = (await getRunningContainerId(namespace, pod, containerName)) ?? '';
      freezeContainer(container);
      onTestFinished(() => thawContainer(container));
      const record = await createRecord(containerName, '192.0.2.2');
      const hasFailed = async () => (await getStatusField(`deployment/${name}-check`, 'unavailableReplicas')) === '1';
      await waitFor('the health check to fail', 180, hasFailed, 3000);
      const isReported = async () => conditionOf(await getDesignate(), 'Ready')?.message.includes(cause);
      await waitFor('the status to name the cause', 30, isReported, 3000);
      expect((await member.json('GET', record))['status']).not.toBe('ACTIVE');
      expect(await dig(zoneName, 'SOA')).toContain('status: NOERROR');

      thawContainer(container);
      await waitFor('the record', 180, async () => (await member.json('GET', record))['status'] === 'ACTIVE', 2000);
      await waitForDesignate();
    });

    it('changes the NS records of existing zones, and stops serving a deleted zone', async () => {
      const { member } = getCloud();
      const zone = { name: `other.${zoneName.slice(1)}`, email: 'hostmaster@example.org' };
      const path = `dns/v2/zones/${(await member.json('POST', 'dns/v2/zones', zone)).id}`;
      await member.waitForStatus(path, 'ACTIVE');
      const nameserver = `ns.${zoneName}example.org`;
      await configureDesignate({ nameservers: [nameserver] });
      await waitForAnswer(`${nameserver}.`, zone.name, 'NS');
      await member.request('DELETE', path);
      await member.waitForDeletion(path);
      expect(await dig(zone.name, 'SOA')).toContain('status: REFUSED');
    });

    it('refuses to share a zone with a project that does not exist', async () => {
      const share = { target_project_id: '0'.repeat(32) };
      const { admin } = getCloud();
      const zone = { name: `shared.${zoneName.slice(2)}`, email: 'hostmaster@example.org' };
      const path = `dns/v2/zones/${(await admin.json('POST', 'dns/v2/zones', zone)).id}`;
      await expect(admin.json('POST', `${path}/shares`, share)).rejects.toThrow('invalid_project');
      await admin.request('DELETE', path);
    });

    it('lists the zones of a member in Horizon', async () => {
      const { name: user, password } = getCloud().memberLogin;
      const page = await openPage();
      await page.goto(`https://horizon.${referenceDomain}/project/dnszones/`);
      await submitPassword(page, user, password);
      await page.getByRole('link', { name: zoneName }).waitFor();
    });

    it('passes the API tests of designate-tempest-plugin', { timeout: 3_600_000 }, async () => {
      // Most of these tests wait for the periodic tasks of Designate.
      const { passed, failed } = await runTempest(namespace, 'designate', pluginShardFlag, '--concurrency', '8');
      expect(failed).toEqual([]);
      expect(passed.length).toBeGreaterThan(200 / pluginShardCount);
    });
  });
}
