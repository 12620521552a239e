// @module-tag data-safety
/** Runs the housekeeping Jobs with the real programs of each release, on databases that contain deleted rows. */
import { dirname } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { KindDefinition } from '../../src/machines/engine/kind.ts';
import { cinder } from '../../src/machines/openstack/kinds/cinder/index.ts';
import { glance } from '../../src/machines/openstack/kinds/glance/index.ts';
import { heat } from '../../src/machines/openstack/kinds/heat/index.ts';
import { keystone } from '../../src/machines/openstack/kinds/keystone/index.ts';
import { manila } from '../../src/machines/openstack/kinds/manila/index.ts';
import { nova } from '../../src/machines/openstack/kinds/nova/index.ts';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { testCeph } from '../support/ceph.ts';
import { MariaDBTestServer } from './mariadb-server.ts';
import { pythonPathForRelease } from './package-options.ts';
import { recordedJobRuns } from './render.ts';
import { prepareServiceJobs } from './schema-job.ts';

let server: MariaDBTestServer;
beforeAll(async () => void (server = await MariaDBTestServer.start('root')));
afterAll(() => server.stop());

/** Some programs measure the retention period from the current time, and others from the scheduled time of the run. */
const scheduledFor = '2025-12-31T00:00:00Z';
const [old, recent] = ["'2025-11-01'", 'UTC_TIMESTAMP()'];

const secrets = {
  'mariadb-metadata-secret': { secret: 'secret' },
  'ceph-manila': { userKey: `AQ${'A'.repeat(36)}==` },
  'ceph-cinder': { userKey: `AQ${'A'.repeat(36)}==` },
};
const secretOwners = { 'mariadb-metadata-secret': 'Neutron/mariadb' };

describe.each(Object.keys(supportedReleases))('OpenStack %s', (release) => {
  /** Creates the schema of a service. `query` runs in its main database, and supplies missing column values. */
  async function prepare(kind: KindDefinition, spec: object = {}) {
    const installation = { release, bin: dirname(pythonPathForRelease(release)) };
    const overrides = { spec: { housekeeping: {}, ...spec }, secrets, secretOwners };
    const { fixture, runJob } = await prepareServiceJobs(server, kind, installation, overrides);
    const migration = await runJob('db-sync');
    expect(migration.code, migration.stdout + migration.stderr).toBe(0);
    const database = `${fixture.name}__${kind.type.kind.toLowerCase()}`;
    const jobs = recordedJobRuns(fixture, 'db-create', 'db-sync');
    const run = () =>
      runJob('housekeeping', { jobs, release, entries: { 'data/housekeeping-time': JSON.stringify(scheduledFor) } });
    return {
      name: fixture.name,
      database,
      run,
      query: (statements: string) => server.query(`USE ${database}; SET sql_mode = ''; ${statements}`),
      runSuccessfully: async () => {
        const { code, stdout, stderr } = await run();
        expect(code, stdout + stderr).toBe(0);
      },
    };
  }

  it('removes trusts that expired before the retention period', async () => {
    const { query, runSuccessfully } = await prepare(keystone);
    await query(`INSERT INTO trust (id, trustor_user_id, expires_at_int, extra) VALUES
      ('old', 'a', UNIX_TIMESTAMP(${old}) * 1000000, '{}'), ('recent', 'b', UNIX_TIMESTAMP('2025-12-20') * 1000000, '{}'),
      ('unlimited', 'c', NULL, '{}')`);
    await runSuccessfully();
    expect(await query('SELECT id FROM trust ORDER BY id')).toEqual(['recent', 'unlimited']);
  });

  it('purges more than 100 Glance rows, and keeps the IDs of deleted images', async () => {
    const { query, runSuccessfully } = await prepare(glance);
    await query(`INSERT INTO images (id, deleted, deleted_at) VALUES ('image', 1, ${old});
      INSERT INTO image_tags (image_id, value, deleted, deleted_at) SELECT 'image', seq, 1, ${old} FROM seq_1_to_150;
      INSERT INTO image_tags (image_id, value, deleted, deleted_at) VALUES ('image', 'recent', 1, ${recent})`);
    await runSuccessfully();
    expect(await query('SELECT id FROM images UNION SELECT value FROM image_tags')).toEqual(['image', 'recent']);
  });

  it('purges deleted volumes', async () => {
    const { query, runSuccessfully } = await prepare(cinder, { ceph: testCeph });
    await query(`SET @type = (SELECT id FROM volume_types LIMIT 1);
      INSERT INTO volumes (id, volume_type_id, deleted, deleted_at)
      VALUES ('old', @type, 1, ${old}), ('recent', @type, 1, ${recent}), ('live', @type, 0, NULL)`);
    await runSuccessfully();
    expect(await query('SELECT id FROM volumes ORDER BY id')).toEqual(['live', 'recent']);
  });

  it('purges deleted shares', async () => {
    const { query, runSuccessfully } = await prepare(manila, { ceph: testCeph });
    await query(`INSERT INTO shares (id, deleted, deleted_at)
      VALUES ('old', 'old', ${old}), ('recent', 'recent', ${recent}), ('live', 'False', NULL)`);
    await runSuccessfully();
    expect(await query('SELECT id FROM shares ORDER BY id')).toEqual(['live', 'recent']);
  });

  it('purges deleted stacks, and deletes the records of stopped engines', async () => {
    const { query, runSuccessfully } = await prepare(heat);
    await query(`INSERT INTO raw_template (id) VALUES (1);
      INSERT INTO stack (id, raw_template_id, deleted_at) VALUES ('old', 1, ${old}), ('recent', 1, ${recent}), ('live', 1, NULL);
      INSERT INTO service (id, report_interval, updated_at) VALUES ('stopped', 60, ${old}), ('running', 3600, ${recent})`);
    await runSuccessfully();
    expect(await query('SELECT id FROM stack ORDER BY id')).toEqual(['live', 'recent']);
    expect(await query('SELECT id FROM service WHERE deleted_at IS NULL')).toEqual(['running']);
  });

  it('purges deleted instances in all cells and stale service records, and reports a database error', async () => {
    const { name, database, query, run, runSuccessfully } = await prepare(nova, { virtType: 'qemu' });
    const template = `REPLACE(database_connection, '${database}_cell0', '{path}')`;
    const instances = `(id, uuid, deleted, deleted_at) VALUES (1, 'old', 1, ${old}), (2, 'recent', 2, ${recent}), (3, 'live', 0, NULL)`;
    await query(`INSERT INTO ${database}_api.cell_mappings (uuid, name, transport_url, database_connection)
      SELECT UUID(), 'cell1', ${template}, ${template} FROM ${database}_api.cell_mappings;
      INSERT INTO instances ${instances}; INSERT INTO ${database}_cell0.instances ${instances};
      INSERT INTO services (uuid, host, \`binary\`, created_at, deleted, disabled, forced_down, version) VALUES
      (UUID(), '${name}-conductor', 'nova-conductor', ${old}, 0, 0, 0, 1), (UUID(), 'renamed', 'nova-scheduler', ${old}, 0, 0, 0, 1),
      (UUID(), 'old-pod', 'nova-osapi_compute', ${old}, 0, 0, 0, 1), (UUID(), 'new-pod', 'nova-metadata', ${recent}, 0, 0, 0, 1),
      (UUID(), 'node', 'nova-compute', ${old}, 0, 0, 0, 1)`);
    await runSuccessfully();
    for (const cell of [database, `${database}_cell0`]) {
      const remaining = `SELECT uuid FROM ${cell}.instances UNION ALL SELECT uuid FROM ${cell}.shadow_instances`;
      expect(await query(`${remaining} ORDER BY uuid`)).toEqual(['live', 'recent']);
    }
    const hosts = await query('SELECT host FROM services WHERE deleted = 0 ORDER BY host');
    expect(hosts).toEqual(['new-pod', 'node', `${name}-conductor`]);

    // With nothing left to purge, only the missing table fails the run.
    await query('RENAME TABLE services TO moved');
    const { code, stderr } = await run();
    expect(code).toBe(1);
    expect(stderr).toMatch(/stale service records exited with code 1: .*doesn't exist/);
    expect(stderr).not.toContain('db purge');
  });
});
