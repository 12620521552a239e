import { dirname } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { everyNthInGate } from '../support/tier.ts';
import { MariaDBTestServer } from './mariadb-server.ts';
import { oldestAndNewestRelease, pythonPathForRelease } from './package-options.ts';
import { runSubprocess } from './subprocess.ts';
import { pythonProgram } from '../../src/machines/engine/asset.ts';
import { hostProgram } from '../support/programs.ts';
import { readParams } from '../support/results.ts';
import { cellResult } from '../../src/machines/openstack/kinds/nova/host-jobs.ts';

let server: MariaDBTestServer;
beforeAll(async () => void (server = await MariaDBTestServer.start('root')));
afterAll(() => server.stop());

it.each(everyNthInGate(2, oldestAndNewestRelease, 1))(
  'Nova %s creates its cell only once, and reports the UUID on every run',
  async (release) => {
    const database = `nova_api${release.replace('.', '')}`;
    await server.query(`CREATE DATABASE ${database}; GRANT ALL ON ${database}.* TO nova@'%' IDENTIFIED BY 'secret'`);
    const url = server.rewriteForHost(
      `mysql+pymysql://nova:secret@127.0.0.1:3306/${database}?ssl_ca=/etc/openstack/database.crt`,
    );
    const options = `[DEFAULT]\ntransport_url = rabbit://u:p@broker:5672/\n[api_database]\nconnection = ${url}\n[database]\nconnection = ${url}\n`;
    const config = ['--config-file', server.writeConfigFile('nova.conf', options)];
    const python = pythonPathForRelease(release);
    const sync = await runSubprocess([`${dirname(python)}/nova-manage`, ...config, 'api_db', 'sync']);
    expect(sync).toMatchObject({ code: 0 });
    // The name of this cell starts with the requested name.
    await server.query(`INSERT INTO ${database}.cell_mappings (uuid, name, transport_url, database_connection, disabled)
      VALUES (UUID(), 'cell11', 'rabbit://other', 'mysql://other', 0)`);
    const message = server.writeConfigFile('termination-log', '');
    const program = pythonProgram(import.meta.url, '../../src/machines/openstack/kinds/nova/scripts/create_cell.py');
    const runJob = async (): Promise<string> => {
      const command = [
        python,
        hostProgram(program, (text) => text.replace('/dev/termination-log', message)),
        ...config.slice(1),
      ];
      const { code, stderr } = await runSubprocess(command, '', { CELL: 'cell1' });
      expect(code, stderr).toBe(0);
      return readParams(cellResult, message).uuid;
    };

    const reported = [await runJob(), await runJob()];

    const uuids = await server.query(`SELECT uuid FROM ${database}.cell_mappings WHERE name = 'cell1'`);
    expect(uuids).toHaveLength(1);
    expect(reported).toEqual([uuids[0], uuids[0]]);
  },
);
