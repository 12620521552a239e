// @module-tag nightly
/** Runs the real client code of each release, and Barbican's real policy, with the generated configuration. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { renderControlPlane, type RenderedSamples } from '../support/rendered-samples.ts';
import { pythonPathForRelease } from './package-options.ts';
import { runSubprocess } from './subprocess.ts';

const directory = mkdtempSync(join(tmpdir(), 'service-clients-'));
afterAll(() => rmSync(directory, { recursive: true }));

let cloud: RenderedSamples;
beforeAll(async () => void (cloud = await renderControlPlane({})));

/** Writes a generated configuration file. Returns its path and the code that the API runs at startup. */
function writeConfig(service: string, file: string) {
  const files = cloud.secrets.get(`cloud-${service}-config`) ?? {};
  writeFileSync(join(directory, file), files[file] ?? '');
  const { preload = '' } = JSON.parse(files['ready.json'] ?? '{}') as { preload?: string };
  return { path: join(directory, file), preload };
}

const id = '0c9d4f0e-6f0f-4a55-9d3c-5b2f3f6f1a77';

/** Requests that the role `service` does not permit, with a policy rule, and whether a compute node may send them. */
const nodeRequests = {
  neutron: [
    [`GET /floatingips?port_id=${id}`, 'get_floatingip', true],
    [`GET /networks/${id}`, 'get_network:provider:physical_network', true],
    [`GET /ports/${id}`, 'get_port:resource_request', true],
    [`DELETE /networks/${id}`, 'delete_network', false],
    ['GET /routers', 'get_router', false],
  ],
  cinder: [
    [`GET /volumes/${id}`, 'volume:get', true],
    [`DELETE /volumes/${id}`, 'volume:delete', true],
    [`DELETE /volumes/${id}?force=true`, 'volume_extension:volume_admin_actions:force_delete', false],
    [`DELETE /attachments/${id}`, 'volume:attachment_delete', true],
    [`POST /attachments/${id}/action`, 'volume:attachment_complete', true],
    [`GET /volumes/${id}?_method=PUT`, 'volume:update', false],
    ['GET /volumes/detail', 'volume:get_all', false],
    [`DELETE /backups/${id}`, 'backup:delete', false],
  ],
} as const;

describe.each(Object.keys(supportedReleases))('OpenStack %s', (release) => {
  async function run(script: string, args: readonly string[], input = ''): Promise<unknown> {
    const command = [pythonPathForRelease(release), join(import.meta.dirname, script), ...args];
    const { code, stdout, stderr } = await runSubprocess(command, input);
    expect(code, stderr).toBe(0);
    return JSON.parse(stdout);
  }

  it.each([
    { service: 'cinder', file: 'cinder.conf', hasServiceToken: true },
    { service: 'nova', file: 'nova.conf', hasServiceToken: true },
    { service: 'glance', file: 'glance-api.conf', hasServiceToken: false },
  ])('$service calls only internal endpoints, with the CA', async (row) => {
    const { path, preload } = writeConfig(row.service, row.file);
    const sent = (await run('service_clients.py', [row.service, path, preload])) as { request: string; ca: unknown }[];
    expect(sent.find(({ request }) => request.startsWith('DELETE'))).toMatchObject({
      hasServiceToken: row.hasServiceToken,
    });
    expect(sent.filter(({ request }) => !/ https:[^ ]+\.(internal|svc)\b/.test(request))).toEqual([]);
    expect(sent.filter(({ ca }) => ca !== '/etc/openstack/apis.crt')).toEqual([]);
  });

  it.each(Object.entries(nodeRequests))(
    '%s admits only the listed requests of compute nodes',
    async (service, rows) => {
      const { path, preload } = writeConfig(service, `${service}.conf`);
      const input = ['service,compute-node', 'service'].flatMap((roles) =>
        rows.map(([request, rule]) => [roles, request, rule]),
      );
      const results = await run('node_requests.py', [service, path, preload], JSON.stringify(input));
      expect(results).toEqual([...rows.map(([, , isAllowed]) => isAllowed), ...rows.map(() => false)]);
    },
  );

  it('Cinder creates a volume for an instance in any availability zone, and Nova attaches it', async () => {
    const paths = ['cinder', 'nova'].map((service) => writeConfig(service, `${service}.conf`).path);
    expect(await run('volume_zone.py', [...paths, 'zone-a'])).toBe('nova');
  });

  const listRoles = (overrides: object) =>
    run('barbican_roles.py', [writeConfig('barbican', 'barbican.conf').path], JSON.stringify(overrides));

  it('Barbican admits members', async () => {
    expect(await listRoles({})).toEqual(['member']);
  });

  it('Barbican also admits the role creator with the documented overrides', async () => {
    const [, example = ''] =
      /```yaml\n([^`]*policyOverrides[^`]*)```/.exec(readFileSync('docs/configure/barbican.md', 'utf8')) ?? [];
    expect(await listRoles(parse(example).spec.barbican.policyOverrides)).toEqual(['creator', 'member']);
  });
});
