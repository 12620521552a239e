import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { nodeMaintenanceScript } from '../../src/machines/openstack/kinds/nova/maintenance.ts';
import { FakeKeystoneServer } from './fake-keystone.ts';
import { runSubprocess, virtualTime } from './subprocess.ts';
import { programSource } from '../support/programs.ts';
import { readParams } from '../support/results.ts';
import { drainResult, type HostDrainReport } from '../../src/machines/openstack/kinds/nova/drain-report.ts';

interface Instance {
  readonly id: string;
  host: string;
  status: string;
  /** How the fake Nova API handles a migration. By default, the instance moves immediately. */
  readonly migration?: 'fails' | 'is rejected' | 'hangs';
}

let services: { id: string; host: string; state: string; status: string; disabled_reason: string | null }[];
let instances: Instance[];
let migrations: {
  instance_uuid: string;
  status: string;
  user_id: string;
  updated_at: string;
  source_compute?: string;
  migration_type?: string;
  /** The number of list requests after which a running cold migration finishes. */
  finishesAfter?: number;
}[];
/** The instance actions that Nova received, such as `os-migrateLive`. */
let actions: string[];
let nova: Server;
let keystone: FakeKeystoneServer;
let folder: string;

const uuid = (digit: number): string => `${digit}`.repeat(8) + '-0000-0000-0000-000000000000';
const service = (host: string, reason: string | null = null, state = 'up') => ({
  id: host,
  host,
  state,
  status: reason === null ? 'enabled' : 'disabled',
  disabled_reason: reason,
});
const instance = (digit: number, overrides: Partial<Instance> = {}): Instance => ({
  id: uuid(digit),
  host: 'node1',
  status: 'ACTIVE',
  ...overrides,
});
const toServer = ({ id, host, status }: Instance) => ({
  id,
  status,
  'OS-EXT-SRV-ATTR:host': host,
  'OS-EXT-STS:task_state': ['MIGRATING', 'RESIZE'].includes(status) ? 'migrating' : null,
});

function runAction(target: Instance, action: string): number {
  actions.push(action);
  if (target.migration === 'is rejected') return 409;
  if (action === 'confirmResize') {
    migrations.find(({ instance_uuid }) => instance_uuid === target.id)!.status = 'confirmed';
    target.status = 'SHUTOFF';
    return 204;
  }
  const outcome = { fails: 'error', hangs: 'running', moves: action === 'migrate' ? 'finished' : 'completed' };
  const status = outcome[target.migration ?? 'moves'];
  migrations.unshift({
    instance_uuid: target.id,
    status,
    user_id: 'nova',
    migration_type: action === 'migrate' ? 'migration' : 'live-migration',
    updated_at: new Date().toISOString().slice(0, 19),
  });
  if (target.migration === undefined) target.host = 'node2';
  if (status === 'finished') target.status = 'VERIFY_RESIZE';
  if (target.migration === 'hangs') target.status = 'MIGRATING';
  return 202;
}

function listMigrations(query: URLSearchParams): object[] {
  for (const migration of migrations) {
    if (migration.finishesAfter === undefined || migration.finishesAfter-- !== 0) continue;
    migration.status = 'finished';
    instances.find(({ id }) => id === migration.instance_uuid)!.status = 'VERIFY_RESIZE';
  }
  const filters = (['user_id', 'migration_type'] as const).filter((key) => query.has(key));
  const matching = migrations.filter((each) => filters.every((key) => each[key] === query.get(key)));
  return matching.map((each) => ({ source_compute: 'node0', ...each }));
}

function handleRequest(method: string, { pathname, searchParams }: URL, body: object): [number, object?] {
  const [, collection, id] = pathname.split('/');
  if (collection === 'os-migrations') return [200, { migrations: listMigrations(searchParams) }];
  if (collection === 'os-services') {
    if (method === 'PUT')
      Object.assign(
        services.find((each) => each.id === id)!,
        { disabled_reason: null },
        body,
      );
    return [200, { services }];
  }
  const target = instances.find((each) => each.id === id);
  if (target !== undefined)
    return method === 'GET' ? [200, { server: toServer(target) }] : [runAction(target, Object.keys(body).join())];
  // Like Nova, match a part of the host name and return one page at a time.
  const matching = instances.filter(({ host }) => host.includes(searchParams.get('host') ?? ''));
  const start = matching.findIndex((each) => each.id === searchParams.get('marker')) + 1;
  return [200, { servers: matching.slice(start, start + 2).map(toServer) }];
}

beforeEach(async () => {
  [services, instances, migrations, actions] = [[service('node1'), service('node2')], [], [], []];
  nova = createServer((request, response) => {
    void text(request).then((body) => {
      const url = new URL(request.url ?? '', 'http://nova');
      const [code, reply] = handleRequest(request.method ?? '', url, JSON.parse(body || '{}') as object);
      response.writeHead(code, { 'Content-Type': 'application/json', Connection: 'close' }).end(JSON.stringify(reply));
    });
  });
  await new Promise<void>((resolve) => nova.listen(0, '127.0.0.1', resolve));
  keystone = await new FakeKeystoneServer().start();
  keystone.users.push({ id: 'nova', name: 'nova', domain_id: 'default', password: 'pw' });
  keystone.grants.add('service/nova/admin');
  folder = mkdtempSync(join(tmpdir(), 'maintenance-'));
});
afterEach(async () => {
  await Promise.all([keystone.stop(), new Promise((resolve) => nova.close(resolve))]);
  rmSync(folder, { recursive: true });
});

/** The reports of earlier runs, by their summaries. */
const reports = new Map<string, HostDrainReport[]>();

/** Runs the Job's program, asserts that it succeeds, and returns a summary of its report. */
async function runJob(cordoned: string, draining = '', previous = 'none', recount = ''): Promise<string> {
  const script = programSource(nodeMaintenanceScript, (text) =>
    text
      .replaceAll('/etc/nova/service-password', join(folder, 'password'))
      .replaceAll('/dev/termination-log', join(folder, 'report')),
  );
  writeFileSync(join(folder, 'password'), 'pw');
  const result = await runSubprocess([process.env['TEST_PYTHON'] ?? '', '-c', virtualTime + script], '', {
    AUTH_URL: `http://${keystone.address}/v3`,
    NOVA_URL: `http://127.0.0.1:${(nova.address() as AddressInfo).port}`,
    CORDONED: cordoned,
    DRAINING: draining,
    RECOUNT: recount,
    PREVIOUS_HOSTS: JSON.stringify(reports.get(previous) ?? []),
    WAIT_SECONDS: '20',
  });
  expect(result).toMatchObject({ code: 0, stderr: '' });
  const { hosts } = readParams(drainResult, join(folder, 'report'));
  const entries = hosts.map(({ host, remaining, total, blocked }) =>
    [`${host}=${remaining}/${total}`, ...blocked.map(({ instance, cause }) => `${instance}=${cause}`)].join(':'),
  );
  const summary = entries.join() || 'none';
  reports.set(summary, hosts);
  return summary;
}

describe('the node maintenance Job', () => {
  it('enables only the services that it disabled, and moves nothing for a cordon', async () => {
    services = [service('node1'), service('node2', 'bad disk'), service('node3', 'AUTO: libvirt'), service('node4')];
    instances = [instance(1)];
    expect(await runJob('node1,node2,node3')).toBe('none');
    expect(services.map(({ status }) => status)).toEqual(['disabled', 'disabled', 'disabled', 'enabled']);
    await runJob('');
    expect(services.map(({ disabled_reason }) => disabled_reason)).toEqual([null, 'bad disk', null, null]);
    expect(actions).toEqual([]);
  });

  it('live-migrates running instances, cold-migrates stopped ones, and ignores other hosts', async () => {
    instances = [instance(1), instance(2, { host: 'node10' }), instance(3), instance(4, { status: 'SHUTOFF' })];
    expect(await runJob('node1', 'node1', await runJob('node1', 'node1'))).toBe('node1=0/3');
    expect(actions).toEqual(['os-migrateLive', 'os-migrateLive', 'migrate', 'confirmResize']);
    expect(instances.map(({ host }) => host)).toEqual(['node2', 'node10', 'node2', 'node2']);
  });

  it.each([{ others: [] }, { others: [service('node2', 'bad disk'), service('node3', null, 'down')] }])(
    'requests no migration if no other service is enabled and up: %#',
    async ({ others }) => {
      services = [service('node1'), ...others];
      instances = [instance(1), instance(2, { status: 'SHUTOFF' })];
      expect(await runJob('node1', 'node1')).toBe(`node1=2/2:${uuid(1)}=no_target:${uuid(2)}=no_target`);
      expect(actions).toEqual([]);
    },
  );

  it('reports only ten of many hosts, and the empty ones first', async () => {
    const hosts = ['node1', ...Array.from({ length: 11 }, (_, index) => `node${index + 20}`)];
    services = hosts.map((host) => service(host));
    instances = [instance(1, { status: 'RESCUE' })];
    const expected = hosts.slice(1, 11).map((host) => `${host}=0/0`);
    expect(await runJob(hosts.join(), hosts.join())).toBe(expected.join());
  });

  it('runs two migrations at a time, also across runs', async () => {
    instances = [1, 2, 3].map((digit) => instance(digit, { migration: 'hangs' }));
    expect(await runJob('node1', 'node1', await runJob('node1', 'node1'))).toBe('node1=3/3');
    expect(actions).toHaveLength(2);
  });

  it('names the instances that cannot move, moves the others, and delays a retry', async () => {
    instances = [
      instance(1, { migration: 'fails' }),
      instance(2, { migration: 'is rejected' }),
      instance(3, { status: 'RESCUE' }),
      instance(4),
    ];
    const report = `node1=3/4:${uuid(1)}=failed:${uuid(2)}=rejected:${uuid(3)}=rescue`;
    expect(await runJob('node1', 'node1')).toBe(report);
    const failures = () => migrations.filter(({ status }) => status === 'error');
    expect([await runJob('node1', 'node1', report), failures().length]).toEqual([report, 1]);
    for (const migration of migrations) migration.updated_at = '2020-01-01T00:00:00';
    await runJob('node1', 'node1', report);
    expect(failures()).toHaveLength(2);
  });

  it('requests no migration from a host that is down', async () => {
    [services, instances] = [[service('node1', null, 'down')], [instance(1)]];
    expect([await runJob('node1', 'node1'), actions]).toEqual([`node1=1/1:${uuid(1)}=down`, []]);
  });

  it('waits for an unconfirmed resize of a user that has left the host, and does not confirm it', async () => {
    instances = [instance(1, { host: 'node2', status: 'VERIFY_RESIZE' }), instance(2, { host: 'node2' })];
    const resize = { status: 'finished', user_id: 'a', updated_at: '', source_compute: 'node1' };
    migrations = instances.map(({ id }) => ({ instance_uuid: id, ...resize }));
    expect([await runJob('node1', 'node1'), actions]).toEqual([`node1=1/1:${uuid(1)}=verify_resize`, []]);
  });

  const coldMigration = {
    instance_uuid: uuid(1),
    user_id: 'nova',
    migration_type: 'migration',
    updated_at: '2020-01-01T00:00:00',
  };

  it('confirms a cold migration that finishes after the drain was canceled', async () => {
    instances = [instance(1, { status: 'RESIZE' })];
    migrations = [{ ...coldMigration, status: 'migrating', finishesAfter: 2 }];
    await runJob('');
    expect([actions, instances[0]?.status]).toEqual([['confirmResize'], 'SHUTOFF']);
  });

  it.each([
    { record: 'confirming', status: 'SHUTOFF', report: 'node1=0/0' },
    { record: 'confirming', status: 'VERIFY_RESIZE', report: `node1=1/1:${uuid(1)}=verify_resize` },
    { record: 'finished', status: 'VERIFY_RESIZE', report: `node1=1/1:${uuid(1)}=rejected` },
  ])('reports $report for a cold migration that stays $record with a $status instance', async (row) => {
    instances = [instance(1, { host: 'node2', status: row.status, migration: 'is rejected' })];
    migrations = [{ ...coldMigration, status: row.record, source_compute: 'node1' }];
    expect(await runJob('node1', 'node1')).toBe(row.report);
  });

  it('waits for an arriving instance, but not for a stale migration record', async () => {
    instances = [instance(1, { host: 'node2', status: 'MIGRATING' }), instance(2, { host: 'node2' })];
    migrations = instances.map(({ id }) => ({ instance_uuid: id, status: 'running', user_id: 'a', updated_at: '' }));
    expect(await runJob('node1', 'node1')).toBe('node1=1/1');
  });
});

it('disables and empties a drained host again after a user has enabled it', async () => {
  expect(await runJob('node1', '', 'none', 'node1')).toBe('none');
  services = [service('node1')];
  instances = [{ id: crypto.randomUUID(), host: 'node1', status: 'ACTIVE' }];
  expect(await runJob('node1', '', 'none', 'node1')).toMatch(/^node1=0\//);
  expect([services[0]?.status, instances[0]?.host]).toEqual(['disabled', 'node2']);
});
