// @module-tag data-safety
/** The Jobs that call Nova and Placement. Placement is real. Nova is a fake that never updates Placement. */
import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  deregisterComputeHostsScript,
  retainedHostsResult,
} from '../../src/machines/openstack/kinds/nova/host-jobs.ts';
import { assignZonesScript } from '../../src/machines/openstack/kinds/nova/node-groups.ts';
import { FakeKeystoneServer } from './fake-keystone.ts';
import { startPlacement } from './placement-server.ts';
import { runSubprocess, virtualTime } from './subprocess.ts';
import type { PythonProgram } from '../../src/machines/engine/programs.ts';
import { programSource } from '../support/programs.ts';
import { readResult, validateParams } from '../support/results.ts';

interface Service {
  readonly id: string;
  readonly host: string;
  /** The states that the fake Nova API reports for this service, one per list request. The last state repeats. */
  readonly states: string[];
  readonly hasServers?: boolean;
}

/** The compute services of the fake Nova API. */
let services: Service[];
let hypervisors: { id: string; service: { host: string } }[];
let aggregates: { id: number; uuid: string; name: string; hosts: string[] }[];
let agents: { id: string; host: string; agent_type: string }[];
let placement: Awaited<ReturnType<typeof startPlacement>>;
let nova: Server;
let keystone: FakeKeystoneServer;
let folder: string;

beforeEach(async () => {
  [services, hypervisors, aggregates, agents] = [[], [], [], []];
  nova = createServer((request, response) => {
    const respond = (code: number, body?: object): void => {
      response.writeHead(code, { 'Content-Type': 'application/json', Connection: 'close' });
      response.end(body === undefined ? undefined : JSON.stringify(body));
    };
    if (request.headers['x-auth-token'] !== 'nova') return respond(401);
    if (request.url?.startsWith('/v2.0/agents')) {
      agents = agents.filter(({ id }) => `${request.method} ${request.url}` !== `DELETE /v2.0/agents/${id}`);
      return respond(200, { agents });
    }
    if (request.headers['openstack-api-version'] !== 'compute 2.69') return respond(406);
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://nova');
    if (pathname === '/v2.1/os-aggregates') return respond(200, { aggregates });
    if (pathname === '/v2.1/os-hypervisors/detail') {
      // Each page has one hypervisor.
      const start = hypervisors.findIndex(({ id }) => id === searchParams.get('marker')) + 1;
      const page = hypervisors.slice(start, start + 1);
      const links = page.map(({ id }) => ({ rel: 'next', href: `http://nova${pathname}?marker=${id}` }));
      return respond(200, { hypervisors: page, ...(page.length > 0 && { hypervisors_links: links }) });
    }
    if (pathname.startsWith('/v2.1/os-hypervisors/'))
      return respond(hypervisors.some(({ id }) => pathname.endsWith(id)) ? 200 : 404);
    if (request.method === 'GET') {
      const listed = services.map(({ id, host, states }) => {
        const state = states.length > 1 ? states.shift() : states[0];
        return { binary: 'nova-compute', host, ...(state === 'unknown' ? { status: 'UNKNOWN' } : { id, state }) };
      });
      return respond(200, { services: listed });
    }
    const found = services.find(({ id }) => request.url === `/v2.1/os-services/${id}`);
    if (found === undefined) return respond(404);
    if (found.hasServers === true) return respond(409, { conflictingRequest: { code: 409, message: 'has instances' } });
    services = services.filter((each) => each !== found);
    return respond(204);
  });
  await new Promise<void>((resolve) => nova.listen(0, '127.0.0.1', resolve));
  keystone = await new FakeKeystoneServer().start();
  keystone.users.push({ id: 'nova', name: 'nova', domain_id: 'default', password: 'pw' });
  keystone.grants.add('service/nova/admin');
  folder = mkdtempSync(join(tmpdir(), 'values-'));
  placement = await startPlacement(folder);
});
afterEach(async () => {
  await Promise.all([keystone.stop(), placement.stop(), new Promise((resolve) => nova.close(resolve))]);
  rmSync(folder, { recursive: true });
});

async function runJob(program: PythonProgram, env: Record<string, string>) {
  const script = programSource(program, (text) =>
    text
      .replaceAll('/etc/nova/service-password', join(folder, 'password'))
      .replaceAll('/dev/termination-log', join(folder, 'termination-log')),
  );
  writeFileSync(join(folder, 'password'), 'pw');
  writeFileSync(join(folder, 'termination-log'), '');
  const { port } = nova.address() as AddressInfo;
  const result = await runSubprocess([process.env['TEST_PYTHON'] ?? '', '-c', virtualTime + script], '', {
    AUTH_URL: `http://${keystone.address}/v3`,
    NOVA_URL: `http://127.0.0.1:${port}/v2.1`,
    NEUTRON_URL: `http://127.0.0.1:${port}`,
    WITHOUT_NETWORK: '',
    PLACEMENT_URL: placement.url,
    ...env,
  });
  const { params } = readResult(join(folder, 'termination-log')) ?? {};
  return { ...result, retained: params && Object.entries(validateParams(retainedHostsResult, params).hosts) };
}

const runDeregisterJob = (...hosts: string[]) => runJob(deregisterComputeHostsScript, { HOSTS: hosts.join(' ') });

async function createProvider(name: string, parent?: string): Promise<string> {
  const uuid = randomUUID();
  await placement.request('POST', '/resource_providers', { name, uuid, parent_provider_uuid: parent });
  return uuid;
}

async function listProviderNames(query = ''): Promise<string[]> {
  const body = (await placement.request('GET', `/resource_providers${query}`)) as {
    resource_providers: { name: string }[];
  };
  return body.resource_providers.map(({ name }) => name).toSorted();
}

const remainingHosts = (): string[] => services.map(({ host }) => host);

describe('the Job that deregisters Nova compute services', () => {
  it('deletes only the listed services, after they stop reporting', async () => {
    services = [
      { id: '1', host: 'one', states: ['down'] },
      { id: '2', host: 'two', states: ['up', 'up', 'down'] },
    ];
    expect(await runDeregisterJob('two', 'never-there')).toMatchObject({
      code: 0,
      stderr: '',
      retained: [],
    });
    expect(remainingHosts()).toEqual(['one']);
  });

  it('keeps and reports services that have instances or are still up', async () => {
    services = [
      { id: '1', host: 'one', states: ['down'], hasServers: true },
      { id: '2', host: 'two.example', states: ['up'] },
      { id: '3', host: 'three', states: ['down'] },
    ];
    expect(await runDeregisterJob('one', 'two.example', 'three')).toMatchObject({
      code: 0,
      stderr: '',
      retained: [
        ['one', 'servers'],
        ['two.example', 'up'],
      ],
    });
    expect(remainingHosts()).toEqual(['one', 'two.example']);
  });

  it('does not drop the aggregates of a node that an installer has deleted, except for its zone', async () => {
    services = ['one', 'two'].map((host) => ({ id: host, host, states: ['down'] }));
    aggregates = [
      { id: 1, uuid: randomUUID(), name: 'node-groups-a', hosts: ['one', 'two'] },
      { id: 2, uuid: randomUUID(), name: 'reserved', hosts: ['one'] },
    ];
    expect(await runDeregisterJob('one', 'two')).toMatchObject({ code: 0, retained: [['one', 'aggregates']] });
    expect(remainingHosts()).toEqual(['one']);
  });

  it('deletes the Neutron agents of a deregistered host that is no longer a network node', async () => {
    services = [{ id: '1', host: 'busy', states: ['down'], hasServers: true }];
    agents = ['gone', 'gateway', 'busy'].map((host) => ({ id: host, host, agent_type: 'OVN Controller agent' }));
    const env = { HOSTS: 'gone gateway busy', WITHOUT_NETWORK: 'gone busy' };
    expect(await runJob(deregisterComputeHostsScript, env)).toMatchObject({ code: 0 });
    expect(agents.map(({ host }) => host)).toEqual(['gateway', 'busy']);
  });

  it('fails instead of omitting hosts with instances from a report that is too long', async () => {
    const hosts = Array.from({ length: 20 }, (_, index) => `${index}`.padStart(200, 'h'));
    services = hosts.map((host) => ({ id: host, host, states: ['down'], hasServers: true }));
    expect(await runDeregisterJob(...hosts)).toMatchObject({ code: 1, retained: undefined });
  });

  it('fails when the state of a service is unknown', async () => {
    services = [{ id: '1', host: 'compute-1', states: ['unknown'] }];
    const { code, stderr } = await runDeregisterJob('compute-1');
    expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringContaining('compute-1') });
  });

  it('deletes the resource providers that Nova left behind, unless they belong to a compute node', async () => {
    services = [
      { id: '1', host: 'one', states: ['down'] },
      { id: '2', host: 'retained', states: ['down'], hasServers: true },
    ];
    await createProvider('one-gpu', await createProvider('one'));
    for (const name of ['deleted-earlier.example', 'retained', 'one-more']) await createProvider(name);
    hypervisors = [{ id: await createProvider('renamed'), service: { host: 'renamed.example' } }];
    expect(await runDeregisterJob('one', 'deleted-earlier', 'retained', 'renamed')).toMatchObject({ code: 0 });
    expect(await listProviderNames()).toEqual(['one-more', 'renamed', 'retained']);
  });

  it('fails if the resource provider of a removed host has allocations', async () => {
    const uuid = await createProvider('one');
    const inventory = { resource_provider_generation: 0, inventories: { VCPU: { total: 1 } } };
    await placement.request('PUT', `/resource_providers/${uuid}/inventories`, inventory);
    const allocations = { [uuid]: { resources: { VCPU: 1 } } };
    await placement.request('PUT', `/allocations/${randomUUID()}`, { allocations, project_id: 'p', user_id: 'u' });
    const { code, stderr } = await runDeregisterJob('one');
    expect({ code, stderr }).toEqual({
      code: 1,
      stderr: expect.stringContaining(`--resource_provider ${uuid}`),
    });
  });
});

describe('the Job that assigns availability zones', () => {
  it('adds the hosts of a zone to its aggregate in Placement, and keeps their other aggregates', async () => {
    const [zone, other] = [randomUUID(), randomUUID()];
    for (const host of ['outside', 'one', 'two']) {
      services.push({ id: host, host, states: ['up'] });
      const id = await createProvider(`${host}.example`);
      hypervisors.push({ id, service: { host } });
      const membership = { aggregates: [other], resource_provider_generation: 0 };
      await placement.request('PUT', `/resource_providers/${id}/aggregates`, membership);
    }
    aggregates = [{ id: 1, uuid: zone, name: 'node-groups-Hall 2', hosts: ['one', 'two'] }];
    for (const _ of ['once', 'again'])
      expect(await runJob(assignZonesScript, { ZONES: 'idle= one=Hall 2 two=Hall 2 outside=' })).toMatchObject({
        code: 0,
        retained: [],
      });
    expect(await listProviderNames(`?member_of=${zone}`)).toEqual(['one.example', 'two.example']);
    expect(await listProviderNames(`?member_of=${other}`)).toHaveLength(3);
  });

  it('names a host without a resource provider, and still adds the other hosts', async () => {
    hypervisors = [
      { id: randomUUID(), service: { host: 'one' } },
      { id: await createProvider('two'), service: { host: 'two' } },
    ];
    const uuid = randomUUID();
    aggregates = [{ id: 1, uuid, name: 'node-groups-a', hosts: ['one', 'two'] }];
    const { code, stderr } = await runJob(assignZonesScript, { ZONES: 'one=a two=a' });
    expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringContaining('host one has no resource provider') });
    expect(await listProviderNames(`?member_of=${uuid}`)).toEqual(['two']);
  });

  it('fails when the cell database does not respond', async () => {
    services = [{ id: '1', host: 'one', states: ['unknown'] }];
    const { code, stderr } = await runJob(assignZonesScript, { ZONES: 'one=a' });
    expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringContaining('cell database') });
  });
});
