import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { inflateSync } from 'node:zlib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { testBranding } from '../../support/branding.ts';
import { toolCacheDir } from '../../support/tools.ts';
import { guestExec, guestFlavor } from '../guest/cloud.ts';
import { openPage, waitForSession } from '../services/browser.ts';
import { gatewayAddress, type OpenStackResource } from '../support/gateway.ts';
import { kubectl, waitFor } from '../support/kubectl.ts';
import { controlPlaneName, controlPlaneNamespace as namespace } from '../support/minimal-control-plane.ts';
import { referenceDomain } from '../support/reference-cloud.ts';
import { bootGuest, createFloatingIP, createRoutedNetwork, vendorData, type Guest, type SiteCloud } from './cloud.ts';
import { reportResultScript } from '../../../src/machines/resources/pods/result.ts';

/** The address of the interface `tunnel0` from `cluster/physical-network.sh`, which this cloud uses for migration. */
const migrationAddress = '10.91.0.1';
const dashboardUrl = `https://horizon.${referenceDomain}`;

const exec = (daemonSet: string, container: string, ...command: string[]) =>
  kubectl(['exec', '-n', namespace, `daemonset/${controlPlaneName}-${daemonSet}`, '-c', container, '--', ...command]);
const runInCompute = (script: string) => exec('nova-compute', 'nova-compute', 'sh', '-ec', script);

/** Runs the network script of the node against a second Open vSwitch, and returns the lines that `steps` prints. */
async function runWithPrivateOpenVSwitch(steps: string): Promise<string[]> {
  const path = 'src/machines/openstack/kinds/ovn/scripts/configure_node_network.sh';
  const script = (reportResultScript + readFileSync(path, 'utf8')).replace('/dev/termination-log', 'message');
  const harness = readFileSync(join(import.meta.dirname, 'existing-bridge.sh'), 'utf8');
  const command = ['unshare', '--net', '--pid', '--mount-proc', '--kill-child', 'sh', '-ec', harness, 'sh'];
  return (await exec('ovn-ovs', 'openvswitch-vswitchd', ...command, script, steps)).trim().split('\n');
}

export function describeNodeSettings(getCloud: () => SiteCloud): void {
  async function bootTemporaryGuest(fields: object): Promise<Guest> {
    const cloud = getCloud();
    const guest = await bootGuest(cloud, await createRoutedNetwork(cloud), fields);
    onTestFinished(async () => {
      await cloud.member.request('DELETE', `compute/servers/${guest.id}`);
    });
    return guest;
  }

  describe('Vendor data', () => {
    it('reaches the instance of a member through the metadata API and on its config drive', async () => {
      const { id, portID } = await bootTemporaryGuest({ config_drive: true });
      const { address } = await createFloatingIP(getCloud(), portID);
      const download = 'wget -q -O - http://169.254.169.254/openstack/latest/vendor_data.json';
      const served = await waitFor('the guest to respond', 60, () =>
        guestExec(address, download).catch(() => undefined),
      );
      expect(JSON.parse(served)).toEqual(vendorData);

      // The test guest has no driver for the config drive, so read the disk that QEMU has attached.
      const disks = await exec('nova-libvirt', 'nova-libvirt', 'virsh', 'domblklist', id);
      const image = /\S+_disk\.config/.exec(disks)?.[0];
      const file = await runInCompute(`rbd --id nova export --no-progress ${image} /tmp/${id}.iso
        isoinfo -R -i /tmp/${id}.iso -x /openstack/latest/vendor_data.json; rm /tmp/${id}.iso`);
      expect(JSON.parse(file)).toEqual(vendorData);
    });
  });

  describe('The migration network', () => {
    it('reaches libvirt with a verified certificate, and the SSH server with a verified host key', async () => {
      const pki = '/run/nova-migration/current';
      for (const name of ['libvirt', 'qemu']) {
        const read = () => exec('nova-libvirt', 'nova-ssh', 'cat', `${pki}/${name}/server-cert.pem`);
        const listsAddress = async () => new X509Certificate(await read()).checkIP(migrationAddress);
        await waitFor(`the ${name} certificate to list the migration address`, 180, listsAddress, 2000);
      }
      const connect = ['virsh', '-c', `qemu+tls://${migrationAddress}/system`, 'version', '--daemon'];
      const tryToConnect = () => exec('nova-libvirt', 'nova-libvirt', ...connect).catch(() => undefined);
      await waitFor('libvirt to respond at the migration address', 30, tryToConnect, 2000);
      const file = '/var/lib/nova/instances/migration-test';
      await runInCompute(`ssh -o BatchMode=yes ${migrationAddress} touch ${file}; rm ${file}`);
    });

    it('is the destination of a resize', async () => {
      const { admin, member } = getCloud();
      const { id } = await bootTemporaryGuest({});
      const flavor = { ...guestFlavor, id, name: id, ram: 160, disk: 1 };
      await admin.json('POST', 'compute/flavors', { flavor });
      onTestFinished(async () => {
        await admin.request('DELETE', `compute/flavors/${id}`);
      });
      await member.request('POST', `compute/servers/${id}/action`, { body: { resize: { flavorRef: id } } });
      await member.waitForStatus(`compute/servers/${id}`, 'VERIFY_RESIZE');
      expect(await admin.json<OpenStackResource[]>('GET', `compute/os-migrations?instance_uuid=${id}`)).toMatchObject([
        { dest_host: migrationAddress },
      ]);
    });
  });

  describe('An existing provider bridge', () => {
    it('is mapped, is never adopted, and stays unchanged when its mapping is removed', async () => {
      const output = await runWithPrivateOpenVSwitch(`
        configure physnet1:br-site:
        ovs-vsctl add-br br-site -- set Bridge br-site datapath_type=netdev other_config:forward-bpdu=true \\
          -- add-port br-site eth1 trunks=100,200
        dump() { ovs-vsctl list Bridge -- list Port -- --columns=name,type,options,external_ids list Interface; }
        dump >before
        configure physnet1:br-site:
        configure physnet1:br-site:eth2
        configure ''
        dump | cmp - before`);
      expect(output).toEqual([
        expect.stringContaining('br-site does not exist'),
        '"physnet1:br-site"',
        expect.stringContaining('does not belong to the operator'),
        '""',
      ]);
    });

    it('can be a bridge that the operator has created, which then keeps its uplink', async () => {
      const output = await runWithPrivateOpenVSwitch(`
        configure 'a:br-a:eth1 b:br-b:eth2'
        configure 'a:br-a: b:br-b:eth2'
        configure ''
        ovs-vsctl list-br -- list-ports br-a`);
      expect(output).toEqual(['"a:br-a,b:br-b"', '"a:br-a,b:br-b"', '""', 'br-a', 'eth1']);
    });
  });

  describe('Horizon', () => {
    it('shows the branding and the settings of the site to a member', async () => {
      const page = await openPage(`MAP *.${referenceDomain} ${gatewayAddress}`);
      const saveScreenshot = (name: string) =>
        page.screenshot({ path: join(toolCacheDir, 'screenshots', `horizon-branding-${name}.png`) });
      const sizeOf = (selector: string) =>
        page.evaluate(`(({ naturalWidth: w, naturalHeight: h }) => [w, h])(document.querySelector('${selector}'))`);
      const get = (path: string, result: string) =>
        page.evaluate(`fetch('${path}', { headers: { 'X-Requested-With': 'XMLHttpRequest' } }).then(${result})`);

      await page.goto(`${dashboardUrl}/auth/login/?next=/settings/`);
      expect(await page.title()).toBe(`Login - ${testBranding.siteName}`);
      expect(await sizeOf('.splash-logo')).toEqual([240, 80]);
      const favicon = (await page.locator('link[rel="shortcut icon"]').getAttribute('href')) ?? '';
      expect(await get(favicon, 'async (response) => [...new Uint8Array(await response.arrayBuffer())]')).toEqual([
        ...Buffer.from(testBranding.favicon.split(',')[1] ?? '', 'base64'),
      ]);
      expect(await page.locator('#id_domain option').allInnerTexts()).toEqual(['Default', 'staff']);
      await saveScreenshot('sign-in');

      const { name, password } = getCloud().memberLogin;
      await page.locator('#id_username').fill(name);
      await page.locator('#id_password').fill(password);
      await page.locator('#loginBtn').click();
      await waitForSession(page);
      await page.waitForLoadState();
      expect(await sizeOf('.navbar-brand img')).toEqual([180, 40]);
      await page.locator('.user-menu > a').first().click();
      const linkOf = (text: string) => page.getByRole('link', { name: text }).first().getAttribute('href');
      expect([await linkOf('Help'), await linkOf('Report Bug')]).toEqual([
        testBranding.helpURL,
        testBranding.supportURL,
      ]);
      await saveScreenshot('header');
      expect(await get('/api/settings/', '(response) => response.json()')).toMatchObject({
        LAUNCH_INSTANCE_DEFAULTS: { create_volume: false, config_drive: false, enable_scheduler_hints: true },
      });
      // The signed cookie starts with the compressed session, which holds its own timeout in seconds.
      const cookie = (await page.context().cookies()).find((each) => each.name === 'sessionid')?.value ?? '';
      const session = inflateSync(Buffer.from(cookie.split(':')[0]?.slice(1) ?? '', 'base64url')).toString('latin1');
      expect(session).toMatch(/"_session_expiry": ?1800\b/);
    });
  });
}
