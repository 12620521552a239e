// @module-tag gate
// @module-tag data-safety
/** The programs that check or prepare rows in the databases of the services, with the real packages of each release. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import { heat } from '../../src/machines/openstack/kinds/heat/index.ts';
import { neutron } from '../../src/machines/openstack/kinds/neutron/index.ts';
import { nova } from '../../src/machines/openstack/kinds/nova/index.ts';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { createTestCa } from '../support/certificates.ts';
import { byTier, isGate } from '../support/tier.ts';
import { MariaDBTestServer } from './mariadb-server.ts';
import { pythonPathForRelease } from './package-options.ts';
import { prepareServiceJobs } from './schema-job.ts';
import { patchSource } from '../support/patches.ts';
import { hostProgram } from '../support/programs.ts';
import { pythonProgram } from '../../src/machines/engine/asset.ts';
import { novaConfigPath } from '../../src/machines/openstack/kinds/nova/config.ts';

const discoverHosts = pythonProgram(
  import.meta.url,
  '../../src/machines/openstack/kinds/nova/scripts/discover_hosts.py',
);

const pem = (await createTestCa()).certificate;

let server: MariaDBTestServer;
beforeAll(async () => void (server = await MariaDBTestServer.start('root')));
afterAll(() => server.stop());

/** Starts and stops a compute service with the state directory in the argument. It uses the database directly. */
const startCompute = `import nova.cmd.compute
${patchSource('nova-node-identity')}
import os, sys
from unittest import mock
from nova import config, objects, service
os.environ.update(OS_DEFAULT__STATE_PATH=sys.argv[1], OS_DEFAULT__TRANSPORT_URL="fake://a:b@broker:1/",
                  OS_DEFAULT__COMPUTE_DRIVER="fake.FakeDriverWithoutFakeNodes", OS_DEFAULT__HOST="one")
config.parse_args(["nova-compute"])
objects.register_all()
mock.patch("nova.scheduler.client.report.SchedulerReportClient").start()
mock.patch("nova.compute.resource_tracker.ResourceTracker._update_to_placement").start()
service.Service.create(binary="nova-compute", topic="compute").start()
os._exit(0)`;

function expectSuccess({ code, stdout, stderr }: { code: number | null; stdout: string; stderr: string }): void {
  expect(code, (stdout + stderr).slice(-3000)).toBe(0);
}

const releases = Object.keys(supportedReleases);

describe.each(byTier({ gate: releases.slice(-1), nightly: releases }))('OpenStack %s', (release) => {
  async function migrate(kind: KindDefinition) {
    const jobs = await prepareServiceJobs(
      server,
      kind,
      { release, bin: dirname(pythonPathForRelease(release)) },
      {
        secrets: {
          'mariadb-metadata-secret': { secret: 'secret' },
          'mariadb-transport': { 'tls.key': pem, 'tls.crt': pem, 'ca.crt': pem },
        },
        secretOwners: { 'mariadb-metadata-secret': 'Neutron/mariadb', 'mariadb-transport': 'OVNNetwork/mariadb' },
      },
    );
    expectSuccess(await jobs.runJob('db-sync'));
    const database = `${jobs.fixture.name}__${kind.type.kind.toLowerCase()}`;
    const query = (statements: string, suffix = '') =>
      server.query(`USE ${database}${suffix}; SET sql_mode = ''; ${statements}`);
    return { ...jobs, query };
  }

  describe('Nova', () => {
    let cloud: Awaited<ReturnType<typeof migrate>>;
    beforeAll(async () => {
      cloud = await migrate(nova);
      expectSuccess(await cloud.runJob('cell-setup'));
    });

    it.each([
      {
        cell: 'cell0',
        job: 'db-sync',
        change: "database_connection = 'mysql+pymysql://nova:hidden@source/nova_cell0'",
      },
      { cell: 'cell0', job: 'db-sync', change: "database_connection = REPLACE(database_connection, '__', '_b__')" },
      { cell: 'cell1', job: 'cell-setup', change: "database_connection = 'mysql+pymysql://nova:hidden@source/nova'" },
      { cell: 'cell1', job: 'cell-setup', change: "transport_url = 'rabbit://nova:hidden@source/'" },
      { cell: 'cell1', job: 'cell-setup', change: 'name = NULL' },
    ])('$job refuses $cell with $change', async ({ cell, job, change }) => {
      const [uuid] = await cloud.query(
        `CREATE OR REPLACE TABLE saved SELECT * FROM cell_mappings WHERE name = '${cell}';
        UPDATE cell_mappings SET ${change} WHERE name = '${cell}'; SELECT uuid FROM saved`,
        '_api',
      );
      const { code, stdout, stderr } = await cloud.runJob(job);
      const count = await cloud.query(
        'REPLACE cell_mappings SELECT * FROM saved; SELECT COUNT(*) FROM cell_mappings',
        '_api',
      );
      expect([code, count]).toEqual([1, ['2']]);
      expect(stdout + stderr).toContain(uuid);
      expect(stdout + stderr).not.toContain('hidden');
    });

    it.skipIf(isGate)(
      'accepts foreign mappings after the documented correction, which stores no address or password',
      async () => {
        const [, statements = ''] =
          /```sql\n(USE cloud_nova[^`]*)/.exec(readFileSync('docs/operate/manual-backup.md', 'utf8')) ?? [];
        await cloud.query(
          "UPDATE cell_mappings SET name = NULL, database_connection = 'mysql://a:secret@source/nova'",
          '_api',
        );
        await cloud.query(statements.replaceAll('cloud_nova', cloud.fixture.name));
        expectSuccess(await cloud.runJob('db-sync'));
        const urls = await cloud.query('SELECT CONCAT(database_connection, transport_url) FROM cell_mappings', '_api');
        expect(urls.join()).not.toMatch(/127\.|svc|secret|ssl/);
      },
    );

    it('maps new and returned hosts so that nova-manage finds them, and names a host that never registers', async () => {
      const python = pythonPathForRelease(release);
      const [uuid = ''] = await cloud.query("SELECT uuid FROM cell_mappings WHERE name = 'cell1'", '_api');
      await cloud.query(`INSERT INTO compute_nodes (uuid, host, mapped, deleted)
        VALUES (UUID(), 'new', 0, 0), (UUID(), 'returned', 1, 0), (UUID(), 'removed', 0, 7)`);
      onTestFinished(async () => {
        await cloud.query('DELETE FROM compute_nodes');
      });
      const run = (...command: string[]) => cloud.runJob('cell-setup', {}, () => command);
      const discover = (hosts: string) =>
        run('env', `CELL_UUID=${uuid}`, `HOSTS=${hosts}`, python, hostProgram(discoverHosts), novaConfigPath, '0');

      expectSuccess(await discover('returned'));
      expect(await discover('new removed')).toMatchObject({ code: 1, stderr: expect.stringMatching(/: removed\n$/) });

      const manage = ['env', 'OS_DEFAULT__TRANSPORT_URL=fake://a:b@broker:1/', join(dirname(python), 'nova-manage')];
      const { stdout } = await run(...manage, 'cell_v2', 'list_hosts', '--cell_uuid', uuid);
      expect(stdout.match(/new|returned|removed/g)?.toSorted()).toEqual(['new', 'returned']);
      expect(await cloud.query('SELECT host FROM compute_nodes WHERE mapped = 0')).toEqual(['removed']);
    });

    it('starts on a reinstalled node with the same identity, once the node has no instances', async () => {
      const state = mkdtempSync(join(server.folder, 'state-'));
      const idFile = join(state, 'compute_id');
      const start = () =>
        cloud.runJob('cell-setup', {}, () => [pythonPathForRelease(release), '-c', startCompute, state]);
      expectSuccess(await start());
      const id = readFileSync(idFile, 'utf8');
      rmSync(idFile);
      await cloud.query("INSERT INTO instances (uuid, host, deleted) VALUES (UUID(), 'one', 0)");
      expect(await start()).toMatchObject({ code: 1, stderr: expect.stringContaining(id) });
      await cloud.query("UPDATE instances SET host = 'two'");
      expectSuccess(await start());
      expect([readFileSync(idFile, 'utf8'), ...(await cloud.query('SELECT uuid FROM compute_nodes'))]).toEqual([
        id,
        id,
      ]);
    });
  });

  it.skipIf(isGate)('heat-engine deletes the records of earlier engines without housekeeping', async () => {
    const { query, runJob } = await migrate(heat);
    await query(`SET @old = UTC_TIMESTAMP() - INTERVAL 8 DAY; INSERT INTO service (id, created_at, updated_at)
      VALUES ('stopped', @old, @old), ('crashed', @old, NULL), ('running', @old, UTC_TIMESTAMP())`);
    const result = await runJob('engine', {}, (command) => [...command, '--help']);
    expect(result).toMatchObject({ code: 0, stdout: expect.stringContaining('usage: heat-engine') });
    expect(await query('SELECT id FROM service')).toEqual(['running']);
  });

  it.skipIf(isGate)('Neutron has all Geneve IDs before its first start', async () => {
    const { query } = await migrate(neutron);
    const summary = "CONCAT_WS(' ', COUNT(*), MIN(geneve_vni), MAX(geneve_vni), SUM(allocated))";
    expect(await query(`SELECT ${summary} FROM ml2_geneve_allocations`)).toEqual(['65536 1 65536 0']);
  });
});
