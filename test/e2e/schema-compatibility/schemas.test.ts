import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { everyNthInNightly } from '../../support/tier.ts';
import { sortByUpgradeOrder } from '../../../src/machines/openstack/kinds/control-plane/service-order.ts';
import { supportedReleases } from '../../../src/machines/openstack/upgrade/releases.ts';
import { novaUpgradeCheckScript } from '../../../src/machines/openstack/kinds/nova/upgrade.ts';
import { ImageChroot, buildImageLayers, type ChrootProcess } from './chroot.ts';
import { schemaTestServices, type SendApiRequest, type SchemaTestService } from './services.ts';
import { allServices } from '../../support/services.ts';
import { programDirectory, listProgramFiles } from '../../../src/machines/engine/programs.ts';

const [databasePort, apiPort] = [23306, 28080];
const venv = '/var/lib/kolla/venv';

const kinds = sortByUpgradeOrder(allServices).flatMap(({ type, plan, service }) =>
  service.rollback === 'unsupported' || plan.dependencies?.['database'] === undefined ? [] : [type.kind],
);

/**
 * The OpenStack releases to test rollbacks for. Defaults to all releases. To select some, set a list such as
 * `RELEASES=2026.1,2026.2`.
 */
const selectedReleases = process.env['RELEASES']?.split(',') ?? Object.keys(supportedReleases);
const allPairs = Object.entries(supportedReleases)
  .flatMap(([newer, { compatibleWith = [] }]) => compatibleWith.map((older) => ({ older, newer, kinds })))
  .filter(({ older, newer }) => selectedReleases.includes(older) && selectedReleases.includes(newer));
const pairs = everyNthInNightly(allPairs.length, allPairs).map((pair) => ({
  ...pair,
  kinds: everyNthInNightly(3, kinds),
}));

const newest = pairs.at(-1)?.newer ?? selectedReleases.at(-1) ?? '';

const chroots = new Map<string, ImageChroot>();
let database: ImageChroot;

beforeAll(async () => {
  await buildImageLayers([...new Set([newest, ...pairs.flatMap(({ older, newer }) => [older, newer])])]);
  database = await ImageChroot.open();
  await database.run('mariadb-install-db', '--user=mysql', '--datadir=/var/lib/mysql', '--skip-test-db');
  await database.run('install', '-d', '-o', 'mysql', '/run/mysqld');
  const server = database.start('mariadbd', '--user=mysql', '--bind-address=127.0.0.1', `--port=${databasePort}`);
  await waitForServer('MariaDB to accept connections', server, () => database.run('mariadb', '-e', 'SELECT 1'));
});

afterAll(async () => {
  for (const chroot of [...chroots.values(), database]) await chroot?.close();
});

async function getChroot(release: string): Promise<ImageChroot> {
  const chroot = chroots.get(release) ?? (await ImageChroot.open(release));
  chroots.set(release, chroot);
  return chroot;
}

async function waitForServer(
  description: string,
  { output, isRunning }: ChrootProcess,
  attempt: () => Promise<unknown>,
): Promise<void> {
  for (let tries = 0; tries < 240 && isRunning(); tries += 1) {
    try {
      await attempt();
      return;
    } catch {
      await new Promise((resolve) => setTimeout(resolve, 500));
    }
  }
  throw new Error(`timed out waiting for ${description}: ${output()}`);
}

/** Starts the service's API in the given release, runs `action`, and stops the API. */
async function withApiRunning(
  release: string,
  service: SchemaTestService,
  action: (request: SendApiRequest, chroot: ImageChroot) => Promise<void>,
): Promise<void> {
  const chroot = await getChroot(release);
  const httpFlags = `--http-socket 127.0.0.1:${apiPort} --buffer-size 65535 --master --enable-threads --threads 4`;
  const lifecycleFlags = `--need-app --lazy-apps --die-on-term --set start-time=${Math.floor(Date.now() / 1000)}`;
  const server = chroot.start(
    `${venv}/bin/uwsgi`,
    ...`${httpFlags} ${lifecycleFlags} --virtualenv ${venv} --module ${service.module}`.split(' '),
    '--add-header',
    'Connection: close',
  );
  const request: SendApiRequest = async (method, path, body, headers = {}) => {
    const payload = body === undefined || Buffer.isBuffer(body) ? (body as undefined) : JSON.stringify(body);
    const type = body === undefined ? {} : { 'Content-Type': 'application/json' };
    const response = await fetch(`http://127.0.0.1:${apiPort}${path}`, {
      method,
      ...(payload === undefined ? {} : { body: payload }),
      headers: { ...type, ...headers },
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${release} ${method} ${path}: ${response.status} ${text}\n${server.output()}`);
    return { headers: response.headers, body: text.startsWith('{') ? JSON.parse(text) : text };
  };
  try {
    await waitForServer(`the API of ${release}`, server, () => fetch(`http://127.0.0.1:${apiPort}/`));
    await action(request, chroot);
  } finally {
    await server.stop();
  }
}

/**
 * Drops and recreates the service's databases. Returns configuration files that connect the service to those databases.
 */
async function resetDatabases(service: SchemaTestService): Promise<[file: string, text: string][]> {
  const statements = service.databases.map(
    (name) => `DROP DATABASE IF EXISTS ${name}; CREATE DATABASE ${name} CHARACTER SET utf8mb3;`,
  );
  const user = "CREATE USER IF NOT EXISTS test@'127.0.0.1'; GRANT ALL ON *.* TO test@'127.0.0.1';";
  await database.run('mariadb', '-e', `${statements.join(' ')} ${user}`);
  return Object.entries(service.files((name) => `mysql+pymysql://test@127.0.0.1:${databasePort}/${name}`));
}

it('the Nova upgrade check lists the compute services that are too old for a release', async () => {
  const { Nova: nova } = schemaTestServices;
  if (nova === undefined) throw new Error('no test definition for Nova');
  const chroot = await getChroot(newest);
  for (const [file, text] of await resetDatabases(nova)) chroot.writeFile(file, text);
  for (const command of [...nova.sync, ...(nova.bootstrap ?? [])]) await chroot.run(...command);
  const rows = ['old', 'older'].map((host) => `('${host}', 'nova-compute', 0, 0, 0, 60)`).join();
  const columns = 'host, `binary`, report_count, forced_down, deleted, version';
  await database.run('mariadb', 'nova', '-e', `INSERT INTO services (${columns}) VALUES ${rows}`);
  for (const { path, text } of listProgramFiles(novaUpgradeCheckScript))
    chroot.writeFile(`${programDirectory}/${path}`, text);
  const check = [`${venv}/bin/nova-status`, '--config-file', '/etc/nova/nova.conf', 'upgrade', 'check'];
  await expect(chroot.run(`${venv}/bin/python3`, novaUpgradeCheckScript, ...check)).rejects.toMatchObject({
    code: 2,
    stdout: expect.stringMatching(/\bold, older\b(?!,)/),
  });
});

describe.each(pairs)('Services of $older on the schemas of $newer', ({ older, newer, kinds }) => {
  it.each(kinds)('%s reads the data of both releases and can still write', async (kind) => {
    const service = schemaTestServices[kind];
    if (service === undefined) throw new Error(`the service ${kind} has no test definition`);
    const files = await resetDatabases(service);
    const writeRecords = async (release: string, name: string): Promise<void> => {
      const chroot = await getChroot(release);
      const run = async (script: string) => chroot.run(`${venv}/bin/python3`, '-c', script);
      await withApiRunning(release, service, (request) => service.write(request, name, run));
    };
    for (const release of [older, newer]) {
      const chroot = await getChroot(release);
      for (const [file, text] of files) chroot.writeFile(file, text);
      for (const command of service.sync) await chroot.run(...command);
      if (release === older) for (const command of service.bootstrap ?? []) await chroot.run(...command);
      if (release === older) await writeRecords(release, 'before');
      else if (service.checksServiceVersions !== true) await writeRecords(release, 'since');
    }
    await writeRecords(older, 'after');
    const expectedNames = service.checksServiceVersions === true ? ['after', 'before'] : ['after', 'before', 'since'];
    for (const release of [older, newer])
      await withApiRunning(release, service, async (request) =>
        expect((await service.read(request)).toSorted()).toEqual(expectedNames),
      );
  });
});
