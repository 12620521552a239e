import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { barbican } from '../../src/machines/openstack/kinds/barbican/index.ts';
import { glance } from '../../src/machines/openstack/kinds/glance/index.ts';
import { designate } from '../../src/machines/openstack/kinds/designate/index.ts';
import { heat } from '../../src/machines/openstack/kinds/heat/index.ts';
import { keystone } from '../../src/machines/openstack/kinds/keystone/index.ts';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { computeVersionCheckScript } from '../../src/machines/openstack/kinds/nova/upgrade.ts';
import { placement } from '../../src/machines/openstack/kinds/placement/index.ts';
import { acceptedBrokerUrls } from '../support/broker-urls.ts';
import { pythonPathForRelease } from './package-options.ts';
import { runSubprocess } from './subprocess.ts';
import { MariaDBTestServer } from './mariadb-server.ts';
import { prepareSchemaJob } from './schema-job.ts';
import { renderTemplate } from '../support/secret-template.ts';
import { hostProgram } from '../support/programs.ts';

/**
 * Some of the operator's scripts depend on OpenStack code. These tests run those scripts with the packages of each
 * release.
 */

const names = Object.keys(supportedReleases);
const upgrades = names.slice(1).map((to, index) => ({ from: names[index] ?? '', to }));

/**
 * A Python script that prints how oslo.messaging parses each transport URL. It parses the URL twice: as configured, and
 * after Nova has substituted it into a cell's URL template.
 */
const parseCellUrls = `import json, sys
from nova.objects.cell_mapping import CellMapping
from oslo_config import cfg
from oslo_messaging import TransportURL

def parse(text):
    url = TransportURL.parse(cfg.ConfigOpts(), text)
    return [[[h.username, h.password, h.hostname, h.port] for h in url.hosts], url.virtual_host or "/", url.query]

template, *urls = sys.argv[1:]
json.dump({"configured": [parse(url) for url in urls], "cell": [parse(CellMapping._format_url(template, url)) for url in urls]}, sys.stdout)
`;

let server: MariaDBTestServer;
beforeAll(async () => void (server = await MariaDBTestServer.start('root')));
afterAll(() => server.stop());

describe.each(upgrades)('OpenStack $to', ({ from, to }) => {
  // Neutron and Nova are left to the e2e tests, because their upgrade checks need other running services.
  it.each(Object.entries({ keystone, glance, placement, barbican, designate, heat }))(
    'runs the upgrade check of %s',
    async (_, kind) => {
      const runJob = await prepareSchemaJob(server, kind, { release: to, bin: dirname(pythonPathForRelease(to)) });
      expect(await runJob()).toMatchObject({ code: 0 });
      expect(await runJob(from)).toMatchObject({ code: 0, stdout: expect.stringContaining('Result: Success') });
    },
  );

  it('connects the Nova cell to the configured external broker', async () => {
    const createCellScript = readFileSync('src/machines/openstack/kinds/nova/scripts/create_cell.py', 'utf8');
    const template = /^URL_TEMPLATE = "(.*)"$/m.exec(createCellScript)?.[1] ?? '';
    const urls = acceptedBrokerUrls.map((url) =>
      renderTemplate([{ secret: 's', key: 'k', encoding: 'broker' }], () => url),
    );
    const { code, stdout, stderr } = await runSubprocess([
      pythonPathForRelease(to),
      '-c',
      parseCellUrls,
      template,
      ...urls,
    ]);
    expect(code, stderr).toBe(0);
    const { configured, cell } = JSON.parse(stdout) as Record<string, unknown>;
    expect(cell).toEqual(configured);
  });

  it('names outdated Nova compute services unless they are deleted or forced down', async () => {
    const database = `nova${to.replace('.', '')}`;
    await server.query(`CREATE DATABASE ${database}; GRANT ALL ON ${database}.* TO nova@'%' IDENTIFIED BY 'secret'`);
    const url = server.rewriteForHost(
      `mysql+pymysql://nova:secret@127.0.0.1:3306/${database}?ssl_ca=/etc/openstack/database.crt`,
    );
    const config = ['--config-file', server.writeConfigFile('nova.conf', `[database]\nconnection = ${url}\n`)];
    const python = pythonPathForRelease(to);
    const sync = await runSubprocess([`${dirname(python)}/nova-manage`, ...config, 'db', 'sync', '--local_cell']);
    expect(sync).toMatchObject({ code: 0 });
    await server.query(`INSERT INTO ${database}.services (host, \`binary\`, report_count, version, forced_down, deleted)
      VALUES ('host-old', 'nova-compute', 0, 68, 0, 0), ('host-new', 'nova-compute', 0, 999, 0, 0),
             ('host-down', 'nova-compute', 0, 68, 1, 0), ('host-deleted', 'nova-compute', 0, 68, 0, 1),
             ('host-conductor', 'nova-conductor', 0, 68, 0, 0)`);
    const check = () =>
      runSubprocess([python, hostProgram(computeVersionCheckScript), ...config], '', { WAIT_SECONDS: '0' });

    const { code, stderr } = await check();
    expect({ code, hosts: stderr.match(/host-\w+/g) }, stderr).toEqual({ code: 1, hosts: ['host-old'] });
    await server.query(`UPDATE ${database}.services SET forced_down = 1 WHERE host = 'host-old'`);
    expect(await check()).toMatchObject({ code: 0 });
  });
});
