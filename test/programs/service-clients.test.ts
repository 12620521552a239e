/** Runs the real client code of each release, and Barbican's real policy, with the generated configuration. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { renderCloud, type RenderedCloud } from '../support/rendered-clouds.ts';
import { pythonPathForRelease } from './package-options.ts';
import { runSubprocess } from './subprocess.ts';
import { findPreload } from '../support/programs.ts';

const directory = mkdtempSync(join(tmpdir(), 'service-clients-'));
afterAll(() => rmSync(directory, { recursive: true }));

let cloud: RenderedCloud;
beforeAll(async () => void (cloud = await renderCloud('single')));

/** Writes a generated configuration file. Returns its path and the code that the API runs at startup. */
function writeConfig(service: string, file: string) {
  const files = cloud.secrets.get(`cloud-${service}-config`) ?? {};
  writeFileSync(join(directory, file), files[file] ?? '');
  const preload = findPreload(cloud, service);
  return { path: join(directory, file), preload };
}

const id = '0c9d4f0e-6f0f-4a55-9d3c-5b2f3f6f1a77';

/** Cinder requests that the role `service` does not permit, their policy rule, and whether a node may send them. */
const nodeRequests = [
  [`GET /volumes/${id}`, 'volume:get', true],
  [`DELETE /volumes/${id}`, 'volume:delete', true],
  [`DELETE /volumes/${id}?force=true`, 'volume_extension:volume_admin_actions:force_delete', false],
  [`DELETE /attachments/${id}`, 'volume:attachment_delete', true],
  [`POST /attachments/${id}/action`, 'volume:attachment_complete', true],
  [`GET /volumes/${id}?_method=PUT`, 'volume:update', false],
  ['GET /volumes/detail', 'volume:get_all', false],
  [`DELETE /backups/${id}`, 'backup:delete', false],
] as const;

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

  it('Cinder elevates and logs only the listed requests of compute nodes', async () => {
    const { path, preload } = writeConfig('cinder', 'cinder.conf');
    const node = ['service,compute-node', 'default', 'service'];
    const others = [node.with(0, 'service'), node.with(1, 'other'), node.with(2, 'other')];
    const input = [node, ...others].flatMap((token) => nodeRequests.map(([request, rule]) => [token, request, rule]));
    expect(await run('cinder_node_requests.py', [path, preload], JSON.stringify(input))).toEqual({
      allowed: input.map((_, index) => nodeRequests[index]?.[2] ?? false),
      logged: nodeRequests.flatMap(([request, , isAllowed]) => (isAllowed ? expect.stringContaining(request) : [])),
    });
  });

  it('Neutron lets a compute node manage the port of an instance, but not its network', async () => {
    const rules = cloud.secrets.get('cloud-neutron-config')?.['policy-defaults.yaml'] ?? '';
    expect(await run('neutron_node_requests.py', [mkdtempSync(join(directory, 'neutron-'))], rules)).toEqual({
      // The rules change nothing for an administrator, a member, a reader, another project or another service.
      affectedCallers: ['node'],
      // Nova reads none of these fields.
      hiddenFields: [
        'floatingips/tags',
        'networks/provider:segmentation_id',
        'networks/tags',
        'ports/tags',
        'subnets/tags',
      ],
      statuses: {
        'bind the port': 200,
        'unbind the port': 200,
        'delete the port': 204,
        'update the network': 403,
        'delete the subnet': 403,
        'update the floating IP': 403,
        'delete the floating IP': 403,
        'read the router': 404,
        'read the security group': 404,
        'create a network': 403,
      },
    });
  });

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
