import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { deregisterComputeHostsScript } from '../../src/machines/kinds/nova/host-jobs.ts';
import { FakeKeystoneServer } from './fake-keystone.ts';
import { runSubprocess, virtualTime } from './subprocess.ts';

interface Service {
  readonly id: string;
  readonly host: string;
  /** The states that the fake Nova API reports for this service, one per list request. The last state repeats. */
  readonly states: string[];
  readonly hasServers?: boolean;
}

/** The compute services of the fake Nova API. */
let services: Service[];
let nova: Server;
let keystone: FakeKeystoneServer;
let folder: string;

beforeEach(async () => {
  services = [];
  nova = createServer((request, response) => {
    const respond = (code: number, body?: object): void => {
      response.writeHead(code, { 'Content-Type': 'application/json', Connection: 'close' });
      response.end(body === undefined ? undefined : JSON.stringify(body));
    };
    if (request.headers['x-auth-token'] !== 'nova') return respond(401);
    if (request.headers['openstack-api-version'] !== 'compute 2.69') return respond(406);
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
});
afterEach(async () => {
  await Promise.all([keystone.stop(), new Promise((resolve) => nova.close(resolve))]);
  rmSync(folder, { recursive: true });
});

async function runDeregisterJob(...hosts: string[]) {
  const script = deregisterComputeHostsScript
    .replaceAll('/etc/nova/service-password', join(folder, 'password'))
    .replaceAll('/dev/termination-log', join(folder, 'termination-log'));
  writeFileSync(join(folder, 'password'), 'pw');
  writeFileSync(join(folder, 'termination-log'), '');
  const { port } = nova.address() as AddressInfo;
  const result = await runSubprocess([process.env['TEST_PYTHON'] ?? '', '-c', virtualTime + script], '', {
    AUTH_URL: `http://${keystone.address}/v3`,
    NOVA_URL: `http://127.0.0.1:${port}/v2.1`,
    HOSTS: hosts.join(' '),
  });
  return { ...result, terminationMessage: readFileSync(join(folder, 'termination-log'), 'utf8') };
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
      terminationMessage: 'none',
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
      terminationMessage: 'one=servers,two.example=up',
    });
    expect(remainingHosts()).toEqual(['one', 'two.example']);
  });

  it('fails when the state of a service is unknown', async () => {
    services = [{ id: '1', host: 'compute-1', states: ['unknown'] }];
    const { code, stderr } = await runDeregisterJob('compute-1');
    expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringContaining('compute-1') });
  });
});
