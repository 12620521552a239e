import { execFile, execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { condition, ensureOperator, makeNamespace } from '../support/cloud.ts';
import { cluster, get, kubectl, until } from '../support/kubectl.ts';
import { applyControlPlane, cloud, controlPlane, name } from '../support/whole-cloud.ts';
import { startPlugin } from '../../support/plugin.ts';

const [one, two] = ['one.example.org', 'two.example.org'];
const gateway = { name: 'public', namespace: 'gateways' };
const apis = ['keystone', 'glance', 'placement', 'neutron', 'nova'];
let folder: string;
let env: Record<string, string>;

const open = (domains: readonly string[]): Promise<string> =>
  applyControlPlane({ ovnNetwork: {}, nova: { virtType: 'fake' }, endpoints: { public: { domains, gateway } } });

/** In a network that leads to the gateway and nowhere else. */
async function outside(script: string): Promise<string> {
  const { stdout } = await promisify(execFile)(
    'ip',
    ['netns', 'exec', 'oso-outside', 'bash', '-euo', 'pipefail', '-c', script],
    { env: { ...process.env, ...env }, cwd: folder, maxBuffer: 64 * 1024 * 1024 },
  );
  return stdout.trim();
}

async function logIn(): Promise<void> {
  const { said, complained } = await startPlugin(cluster().kubeconfig, 'clouds-yaml', '-n', cloud).ended;
  expect(complained).toBe('');
  writeFileSync(join(folder, 'clouds.yaml'), said, { mode: 0o600 });
}

describe('A user outside of the cluster', () => {
  beforeAll(async () => {
    const python = execFileSync('bash', ['cluster/python.sh', 'test/e2e/gateway/requirements.txt'], {
      encoding: 'utf8',
    });
    await ensureOperator();
    await makeNamespace(cloud);
    await open([one]);
    await condition(cloud, controlPlane, 'CoreServicesReady', 420);
    folder = mkdtempSync(join(tmpdir(), 'outside-'));
    env = { PATH: `${dirname(python)}:${process.env['PATH']}`, OS_CLOUD: name, PYTHONWARNINGS: 'ignore' };
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  it('is let in as soon as there is a gateway, and nobody is sent to one that is not there', async () => {
    expect((await get(cloud, 'oscp', name))?.['status']).toMatchObject({
      conditions: expect.arrayContaining([
        expect.objectContaining({ reason: 'CRDNotInstalled', message: expect.stringContaining('HTTPRoute') }),
      ]),
    });
    expect((await get(cloud, 'keystone', `${name}-keystone`))?.['spec']).not.toHaveProperty('publicEndpoint');
    const authority = execFileSync('bash', ['cluster/gateway.sh', one, two], { encoding: 'utf8' }).trim();
    Object.assign(env, { OS_CACERT: authority, CURL_CA_BUNDLE: authority });
    await condition(cloud, controlPlane, 'Ready', 180);
    await logIn();
    expect(await outside('openstack catalog list -f json')).toContain(`https://nova.${one}/v2.1`);
  });

  it('is told the names by which he comes, wherever an API speaks of itself', async () => {
    for (const api of apis) {
      const path = api === 'keystone' ? '/v3' : '/';
      const said = await outside(`curl -sS https://${api}.${one}${path}`);
      const urls = said.match(/https?:\/\/[^"/]+/g) ?? [];
      expect(new Set(urls), `${api}: ${said}`).toEqual(new Set(api === 'placement' ? [] : [`https://${api}.${one}`]));
    }
  });

  it('brings an image of 2 GiB and gets it back, and has a network and a server', async () => {
    const start = Date.now();
    const sums = await outside(`
      head -c 2G /dev/urandom > up
      openstack image create --disk-format raw --file up large > /dev/null
      openstack image save --file down large
      sha256sum up down | cut -d ' ' -f 1; rm up down; openstack image delete large`);
    console.log(`2 GiB up and down: ${Math.round((Date.now() - start) / 1000)} s`);
    const [up, down] = sums.split('\n');
    expect(down).toBe(up);
    const server = await outside(`
      head -c 1M /dev/urandom > small
      openstack image create --disk-format raw --file small small > /dev/null
      openstack flavor create --ram 64 --disk 0 --vcpus 1 small > /dev/null
      openstack network create net > /dev/null
      openstack subnet create --network net --subnet-range 192.0.2.0/24 net > /dev/null
      openstack server create --image small --flavor small --network net --wait first -f value -c status`);
    expect(server).toBe('ACTIVE');
  });

  it('comes by the old name and by the new one while the domain is changed, and no request fails', async () => {
    const call = (domain: string) =>
      `curl -sSf -o /dev/null https://keystone.${domain}/v3 && openstack server list > /dev/null`;
    const over = new AbortController();
    const failed: string[] = [];
    let count = 0;
    const asking = (async () => {
      while (!over.signal.aborted) {
        count++;
        await outside(call(one)).catch((error: unknown) => failed.push(String(error)));
      }
    })();
    await open([two, one]);
    await until('the new name in the catalog', 120, async () =>
      (await outside('openstack catalog list -f json')).includes(`https://nova.${two}/v2.1`),
    );
    await condition(cloud, controlPlane, 'Ready', 180);
    over.abort();
    await asking;
    console.log(`${count} requests while the domain was changed, ${failed.length} failed`);
    expect(failed).toEqual([]);
    await logIn();
    await open([two]);
    await condition(cloud, controlPlane, 'Ready', 180);
    await outside(call(two));
    await expect(outside(call(one))).rejects.toThrow();
    expect(await kubectl(['get', 'httproutes', '-n', cloud, '-o', 'jsonpath={.items[*].spec.hostnames[*]}'])).toBe(
      apis
        .toSorted()
        .map((api) => `${api}.${two}`)
        .join(' '),
    );
  });
});
