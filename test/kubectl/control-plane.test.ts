import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { buildPlugin } from '../../scripts/plugin.ts';
import { version } from '../../src/version.ts';
import { Sandbox, timeoutFlag } from './sandbox.ts';

it('a newcomer sees a whole cloud come up, and which of its services holds it and why', async () => {
  const sandbox = await Sandbox.startWhole('--fault', 'image-missing:cloud-neutron-server');
  const k = (...args: string[]): Promise<string> => sandbox.kubectl(...args);
  // As it is released: one file, with nothing beside it.
  const folder = mkdtempSync(join(tmpdir(), 'plugin-'));
  await buildPlugin(join(folder, 'kubectl-openstack'));
  const env = { PATH: `${folder}:${process.env['PATH']}` };
  const plugin = (...args: string[]): Promise<string> => sandbox.kubectlWith(env, 'openstack', ...args);
  try {
    expect(await plugin('--version')).toBe(`${version}\n`);
    expect(await plugin('graph', 'oscp/cloud', '-o', 'svg')).toContain('</svg>');
    const said = (): Promise<string> => k('get', 'oscp', 'cloud', '-o', 'jsonpath={.status.waitingFor}');
    await sandbox.until('Neutron holds it', async () => /Neutron.*ImagePullBackOff/.test(await said()));
    // All but Neutron, in the eyes of the control plane, which hears of each of them later than we do.
    await sandbox.until('eight of nine are Ready', async () => / 8\/9\b/.test(await k('get', 'oscp')));
    expect(await k('get', 'oscp')).toMatch(
      /^NAME +READY +AVAILABLE +STATE +WAITING-FOR +RELEASE +SERVICES +COMPUTE-NODES/,
    );
    let why = '';
    await sandbox.until('the plugin says the same', async () => {
      why = await plugin('why', 'oscp/cloud');
      return why.split('\n')[1] === (await said());
    });
    expect(why).toMatch(/Neutron\/cloud-neutron → Pod\/cloud-neutron-server-\S+\n/);
    const trace = await plugin('trace', 'oscp/cloud');
    expect(trace).toContain('   InfrastructureReady\n      ✓ MariaDB/cloud-mariadb  Ready\n');
    expect(trace).toMatch(/\n {6}✕ Neutron\/cloud-neutron .*\n {9}✕ Pod\/cloud-neutron-server-\S+\n/);
    await sandbox.fault('DELETE', 'image-missing:cloud-neutron-server');
    expect(await k('wait', '--for=condition=Ready', 'oscp/cloud', timeoutFlag)).toContain('condition met');
    await sandbox.allReady();
    expect(JSON.parse(await plugin('status', '-o', 'json'))).toMatchObject({
      items: Array.from({ length: 10 }, () => ({ ready: 'True' })),
    });
    await sandbox.until('it counts them all', async () => / 9\/9\b/.test(await k('get', 'oscp')));
    await sandbox.until('it says so', () => /\d s {2}[^\d/\n]*\b10\b.*Ready/.test(sandbox.output));
  } finally {
    rmSync(folder, { recursive: true });
    expect(await sandbox.stop()).toBe(0);
  }
});

it('the plugin says which Node it needs, where that is older', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'plugin-'));
  const file = join(folder, 'kubectl-openstack');
  await buildPlugin(file);
  const older = `Object.defineProperty(process, 'versions', { value: { ...process.versions, node: '20.20.2' } });`;
  const { status, stderr } = spawnSync(process.execPath, ['-e', `${older} require(${JSON.stringify(file)})`]);
  rmSync(folder, { recursive: true });
  for (const nodeVersion of ['22.19', '20.20.2']) expect(String(stderr)).toContain(nodeVersion);
  expect(status).toBe(1);
});
