import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { buildKubectlPlugin } from '../../scripts/build-plugin.ts';
import { version } from '../../src/runtime/version.ts';
import { SandboxProcess, kubectlTimeoutFlag } from './sandbox.ts';

it('shows a control plane starting up, including which service blocks it and why', async () => {
  const sandbox = await SandboxProcess.startWithControlPlane('--fault', 'image-missing:cloud-neutron-server');
  const kubectl = (...args: string[]): Promise<string> => sandbox.kubectl(...args);
  // Build the plugin as it is released: a single file without dependencies.
  const folder = mkdtempSync(join(tmpdir(), 'plugin-'));
  await buildKubectlPlugin(join(folder, 'kubectl-openstack'));
  const env = { PATH: `${folder}:${process.env['PATH']}`, XDG_CACHE_HOME: join(folder, 'cache') };
  const plugin = (...args: string[]): Promise<string> => sandbox.kubectlWithEnv(env, 'openstack', ...args);
  try {
    expect(await plugin('--version')).toBe(`${version}\n`);
    expect(await plugin('graph', 'oscp/cloud', '-o', 'svg')).toContain('</svg>');
    const waitingFor = (): Promise<string> => kubectl('get', 'oscp', 'cloud', '-o', 'jsonpath={.status.waitingFor}');
    await sandbox.waitFor('Neutron blocks the control plane', async () =>
      /Neutron.*ImagePullBackOff/.test(await waitingFor()),
    );
    // Wait until the control plane reports 8 of 9 services as Ready. Its count is updated shortly after the statuses of
    // the services.
    await sandbox.waitFor('eight of nine are Ready', async () => / 8\/9\b/.test(await kubectl('get', 'oscp')));
    expect(await kubectl('get', 'oscp')).toMatch(
      /^NAME +READY +AVAILABLE +STATE +STEP +WAITING-FOR +RELEASE +SERVICES +COMPUTE-NODES +PROBLEM/,
    );
    let why = '';
    await sandbox.waitFor('the plugin reports the same cause', async () => {
      why = await plugin('why', 'oscp/cloud');
      return why.split('\n')[1] === (await waitingFor());
    });
    expect(why).toMatch(/Neutron\/cloud-neutron → Pod\/cloud-neutron-server-\S+\n/);
    const trace = await plugin('trace', 'oscp/cloud');
    expect(trace).toContain('   InfrastructureReady\n      ✓ MariaDB/cloud-mariadb  Ready\n');
    expect(trace).toMatch(/\n {6}✕ Neutron\/cloud-neutron .*\n {9}✕ Pod\/cloud-neutron-server-\S+\n/);
    await sandbox.sendFaultRequest('DELETE', 'image-missing:cloud-neutron-server');
    expect(await kubectl('wait', '--for=condition=Ready', 'oscp/cloud', kubectlTimeoutFlag)).toContain('condition met');
    await sandbox.waitForAllReady();
    expect(JSON.parse(await plugin('status', '-o', 'json'))).toMatchObject({
      items: Array.from({ length: 10 }, () => ({ ready: 'True' })),
    });
    // If V8 rejected the extended code cache, this run would replace it and delete the marker.
    await plugin('--version');
    expect(readdirSync(join(env.XDG_CACHE_HOME, 'kubectl-openstack')).join()).toContain('.extended');
    await sandbox.waitFor('all nine services are Ready', async () => / 9\/9\b/.test(await kubectl('get', 'oscp')));
    await sandbox.waitFor('the sandbox logs that all resources are Ready', () =>
      /\d s {2}[^\d/\n]*\b10\b.*Ready\n[^]*Web UI: http[^]*export KUBECONFIG=/.test(sandbox.output),
    );
    expect(new Set(sandbox.output.match(/http:\S+/g)).size).toBe(1);
    const webUi = new URL(/http:\S+/.exec(sandbox.output)?.[0] ?? '').origin;
    expect(await (await fetch(webUi)).text()).toContain('<title>Workbench');
    expect(await (await fetch(`${webUi}/overview`)).text()).toContain('<title>Overview');
    expect(sandbox.output).not.toMatch(/\d s {2}.{90}/);
  } finally {
    rmSync(folder, { recursive: true });
    expect(await sandbox.stop()).toBe(0);
  }
});

it('the plugin reports the required Node version when it runs on an older one', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'plugin-'));
  const file = join(folder, 'kubectl-openstack');
  await buildKubectlPlugin(file);
  const fakeOldNode = `Object.defineProperty(process, 'versions', { value: { ...process.versions, node: '24.21.0' } });`;
  const { status, stderr } = spawnSync(process.execPath, ['-e', `${fakeOldNode} require(${JSON.stringify(file)})`]);
  rmSync(folder, { recursive: true });
  for (const nodeVersion of ['Node.js 26', '24.21.0']) expect(String(stderr)).toContain(nodeVersion);
  expect(status).toBe(1);
});
