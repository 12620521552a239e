import { execFile, execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { waitForCondition, ensureOperator, createRestrictedNamespace } from '../support/cluster.ts';
import { readClusterInfo, getObject, kubectl, waitFor } from '../support/kubectl.ts';
import {
  applyControlPlane,
  controlPlaneNamespace,
  controlPlaneRef,
  controlPlaneName,
} from '../support/minimal-control-plane.ts';
import { spawnKubectlPlugin } from '../../support/plugin.ts';

const [firstDomain, secondDomain] = ['one.example.org', 'two.example.org'];
const gateway = { name: 'public', namespace: 'gateways' };
const apis = ['keystone', 'glance', 'placement', 'neutron', 'nova'];
let folder: string;
let env: Record<string, string>;

const exposeOnDomains = (domains: readonly string[]): Promise<string> =>
  applyControlPlane({ ovnNetwork: {}, nova: { virtType: 'fake' }, endpoints: { public: { domains, gateway } } });

/** Runs a script in a network namespace that can reach only the Gateway. */
async function runOutsideCluster(script: string): Promise<string> {
  const { stdout } = await promisify(execFile)(
    'ip',
    ['netns', 'exec', 'oso-external', 'bash', '-euo', 'pipefail', '-c', script],
    { env: { ...process.env, ...env }, cwd: folder, maxBuffer: 64 * 1024 * 1024 },
  );
  return stdout.trim();
}

async function writeCloudsYaml(): Promise<void> {
  const { stdout, stderr } = await spawnKubectlPlugin(
    readClusterInfo().kubeconfig,
    'clouds-yaml',
    '-n',
    controlPlaneNamespace,
  ).exited;
  expect(stderr).toBe('');
  writeFileSync(join(folder, 'clouds.yaml'), stdout, { mode: 0o600 });
}

describe('A user outside the cluster', () => {
  beforeAll(async () => {
    const python = execFileSync('bash', ['cluster/python.sh', 'test/e2e/gateway/requirements.txt'], {
      encoding: 'utf8',
    });
    await ensureOperator();
    await createRestrictedNamespace(controlPlaneNamespace);
    await exposeOnDomains([firstDomain]);
    await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'CoreServicesReady', 420);
    folder = mkdtempSync(join(tmpdir(), 'outside-'));
    env = { PATH: `${dirname(python)}:${process.env['PATH']}`, OS_CLOUD: controlPlaneName, PYTHONWARNINGS: 'ignore' };
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  it('gets access as soon as the Gateway exists, and no public endpoint is published before that', async () => {
    expect((await getObject(controlPlaneNamespace, 'oscp', controlPlaneName))?.['status']).toMatchObject({
      conditions: expect.arrayContaining([
        expect.objectContaining({ reason: 'CRDNotInstalled', message: expect.stringContaining('HTTPRoute') }),
      ]),
    });
    expect(
      (await getObject(controlPlaneNamespace, 'keystone', `${controlPlaneName}-keystone`))?.['spec'],
    ).not.toHaveProperty('publicEndpoint');
    const caFile = execFileSync('bash', ['cluster/gateway.sh', firstDomain, secondDomain], { encoding: 'utf8' }).trim();
    Object.assign(env, { OS_CACERT: caFile, CURL_CA_BUNDLE: caFile });
    await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready', 180);
    await writeCloudsYaml();
    expect(await runOutsideCluster('openstack catalog list -f json')).toContain(`https://nova.${firstDomain}/v2.1`);
  });

  it('receives public URLs in the self links of each API', async () => {
    for (const api of apis) {
      const path = api === 'keystone' ? '/v3' : '/';
      const body = await runOutsideCluster(`curl -sS https://${api}.${firstDomain}${path}`);
      const urls = body.match(/https?:\/\/[^"/]+/g) ?? [];
      expect(new Set(urls), `${api}: ${body}`).toEqual(
        new Set(api === 'placement' ? [] : [`https://${api}.${firstDomain}`]),
      );
    }
  });

  it('uploads and downloads a 2 GiB image, and creates a network and an instance', async () => {
    const start = Date.now();
    const sums = await runOutsideCluster(`
      head -c 2G /dev/urandom > up
      openstack image create --disk-format raw --file up large > /dev/null
      openstack image save --file down large
      sha256sum up down | cut -d ' ' -f 1; rm up down; openstack image delete large`);
    console.log(`2 GiB up and down: ${Math.round((Date.now() - start) / 1000)} s`);
    const [up, down] = sums.split('\n');
    expect(down).toBe(up);
    const server = await runOutsideCluster(`
      head -c 1M /dev/urandom > small
      openstack image create --disk-format raw --file small small > /dev/null
      openstack flavor create --ram 64 --disk 0 --vcpus 1 small > /dev/null
      openstack network create net > /dev/null
      openstack subnet create --network net --subnet-range 192.0.2.0/24 net > /dev/null
      openstack server create --image small --flavor small --network net --wait first -f value -c status`);
    expect(server).toBe('ACTIVE');
  });

  it('can use both the old and the new domain during a domain change, without a failed request', async () => {
    const requestScript = (domain: string) =>
      `curl -sSf -o /dev/null https://keystone.${domain}/v3 && openstack server list > /dev/null`;
    const stopRequests = new AbortController();
    const failed: string[] = [];
    let count = 0;
    const requestLoop = (async () => {
      while (!stopRequests.signal.aborted) {
        count++;
        await runOutsideCluster(requestScript(firstDomain)).catch((error: unknown) => failed.push(String(error)));
      }
    })();
    await exposeOnDomains([secondDomain, firstDomain]);
    await waitFor('the new name in the catalog', 120, async () =>
      (await runOutsideCluster('openstack catalog list -f json')).includes(`https://nova.${secondDomain}/v2.1`),
    );
    await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready', 180);
    stopRequests.abort();
    await requestLoop;
    console.log(`${count} requests while the domain was changed, ${failed.length} failed`);
    expect(failed).toEqual([]);
    await writeCloudsYaml();
    await exposeOnDomains([secondDomain]);
    await waitForCondition(controlPlaneNamespace, controlPlaneRef, 'Ready', 180);
    await runOutsideCluster(requestScript(secondDomain));
    await expect(runOutsideCluster(requestScript(firstDomain))).rejects.toThrow();
    expect(
      await kubectl(['get', 'httproutes', '-n', controlPlaneNamespace, '-o', 'jsonpath={.items[*].spec.hostnames[*]}']),
    ).toBe(
      apis
        .toSorted()
        .map((api) => `${api}.${secondDomain}`)
        .join(' '),
    );
  });
});
