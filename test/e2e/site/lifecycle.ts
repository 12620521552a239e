/** An upgrade and a restore of the cloud while a member's web site uses a load balancer and a DNS name. */
import { randomUUID } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { allowedUpgradeTargets, defaultRelease } from '../../../src/machines/openstack/upgrade/releases.ts';
import { outside } from '../guest/cloud.ts';
import { patchControlPlaneSpec } from '../support/control-plane.ts';
import { waitForStableReady } from '../support/disruption.ts';
import { beforeFirstTest } from '../support/fixture.ts';
import { kubectl, waitFor, runPluginIn } from '../support/kubectl.ts';
import {
  controlPlaneName,
  controlPlaneNamespace as namespace,
  controlPlaneRef,
  runVerifyCommand,
} from '../support/minimal-control-plane.ts';
import { runClusterScript } from '../support/node.ts';
import { bootGuest, createFloatingIP, createRoutedNetwork, type SiteCloud } from './cloud.ts';
import { dig } from './dns.ts';
import { recordBackupArgs } from '../../support/upgrade-backup.ts';

const balancers = 'load-balancer/v2/lbaas/loadbalancers';
const page = 'I am a server\n';

interface WebSite {
  readonly hostname: string;
  readonly address: string;
}

const fetchPage = (address: string) => outside('curl -s --noproxy "*" -m 5 "http://$1/"', address).catch(() => '');
const resolve = (hostname: string) => dig('+short', hostname).catch(() => '');
const isServed = async ({ hostname, address }: WebSite) =>
  (await resolve(hostname)) === address && (await fetchPage(address)) === page;
const waitUntilServed = (site: WebSite) => waitFor(`${site.hostname} to be served`, 60, () => isServed(site), 2000);

const readField = (object: string, path: string) =>
  kubectl(['get', '-n', namespace, object, '-o', `jsonpath={${path}}`]);

export function describeLifecycle(getCloud: () => SiteCloud): void {
  describe('A web site with a load balancer and a DNS name', () => {
    let publish: (label: string) => Promise<WebSite>;
    let site: WebSite;

    beforeFirstTest(async () => {
      runClusterScript('deps.sh', 'dns');
      const cloud = getCloud();
      const { member } = cloud;
      const zone = { name: `z${randomUUID().slice(0, 8)}.example.test.`, email: 'hostmaster@example.org' };
      await member.json('POST', 'dns/v2/zones', zone);
      const network = await createRoutedNetwork(cloud);
      const members = [{ address: (await bootGuest(cloud, network)).address, protocol_port: 80 }];
      const pool = { name: 'web', protocol: 'TCP', lb_algorithm: 'SOURCE_IP_PORT', members };
      const listeners = [{ name: 'web', protocol: 'TCP', protocol_port: 80, default_pool: pool }];
      publish = async (label) => {
        const loadbalancer = { vip_subnet_id: network.subnetID, listeners };
        const { id, vip_port_id: portID } = await member.json('POST', balancers, { loadbalancer });
        const isActive = async () =>
          (await member.json('GET', `${balancers}/${id}`))['provisioning_status'] === 'ACTIVE';
        await waitFor(`load balancer ${id} to be ACTIVE`, 60, isActive, 2000);
        const { address } = await createFloatingIP(cloud, String(portID), { dns_name: label, dns_domain: zone.name });
        const published = { hostname: `${label}.${zone.name}`, address };
        await waitUntilServed(published);
        return published;
      };
      site = await publish('www');
    });

    it('is served throughout an upgrade to the next release', { timeout: 3_600_000 }, async () => {
      const [next = ''] = allowedUpgradeTargets(defaultRelease);
      await kubectl(recordBackupArgs(namespace));
      await patchControlPlaneSpec({ release: next });
      const failures: string[] = [];
      const isUpgraded = async () => {
        if (!(await isServed(site))) failures.push(new Date().toISOString());
        return (await readField(controlPlaneRef, '.status.release')) === next;
      };
      await waitFor('the upgrade', 600, isUpgraded, 3000);
      await waitForStableReady(300);
      for (const workload of ['octavia-api', 'designate-api', 'designate-dns']) {
        const images = await readField(`deployment/${controlPlaneName}-${workload}`, '..image');
        expect(new Set(images.match(/:[\d.]+/g)), workload).toEqual(new Set([`:${next}`]));
      }
      expect(failures).toEqual([]);
      await publish('upgraded');
    });

    it('is served after a restore, unlike a site that is newer than the backup', { timeout: 3_600_000 }, async () => {
      const { admin, member } = getCloud();
      const { backupID } = JSON.parse(await runPluginIn(namespace, 'backup', '-o', 'json')) as { backupID: string };
      const later = await publish('later');
      expect(await runPluginIn(namespace, 'restore', '--yes', '--timeout=45m', backupID)).toContain('Restored backup');
      await Promise.all([admin.logInAgain(), member.logInAgain()]);
      await waitForStableReady(300);
      await waitUntilServed(site);
      expect([await resolve(later.hostname), await fetchPage(later.address)]).toEqual(['', '']);
      await publish('restored');
    });

    it('is in a cloud that passes verify', async () => {
      const results = await runVerifyCommand();
      expect(results.filter((result) => !result.endsWith(' ok'))).toEqual([]);
      expect(results).toEqual(expect.arrayContaining(['balancer ok', 'zone ok']));
    });
  });
}
