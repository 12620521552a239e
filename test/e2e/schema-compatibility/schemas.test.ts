import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { releases } from '../../../src/machines/parts/data/releases.ts';
import { upgradeCheckScript } from '../../../src/machines/parts/openstack/cell-scripts.ts';
import { Root, buildLayers, type Server } from './root.ts';
import { services, type Ask, type Service } from './services.ts';

const [databasePort, apiPort] = [23306, 28080];
const venv = '/var/lib/kolla/venv';

/** Every way back that is allowed; of these releases alone: `RELEASES=2026.1,2026.2`. */
const chosen = process.env['RELEASES']?.split(',') ?? Object.keys(releases);
const pairs = Object.entries(releases)
  .flatMap(([newer, { readBy = {} }]) => Object.entries(readBy).map(([older, kinds]) => ({ older, newer, kinds })))
  .filter(({ older, newer }) => chosen.includes(older) && chosen.includes(newer));

const roots = new Map<string, Root>();
let database: Root;

beforeAll(async () => {
  await buildLayers([...new Set(pairs.flatMap(({ older, newer }) => [older, newer]))]);
  database = await Root.open();
  await database.run('mariadb-install-db', '--user=mysql', '--datadir=/var/lib/mysql', '--skip-test-db');
  await database.run('install', '-d', '-o', 'mysql', '/run/mysqld');
  const server = database.start('mariadbd', '--user=mysql', '--bind-address=127.0.0.1', `--port=${databasePort}`);
  await until('MariaDB to answer', server, () => database.run('mariadb', '-e', 'SELECT 1'));
});

afterAll(async () => {
  for (const root of [...roots.values(), database]) await root?.close();
});

async function rootOf(release: string): Promise<Root> {
  const root = roots.get(release) ?? (await Root.open(release));
  roots.set(release, root);
  return root;
}

async function until(what: string, { said, isUp }: Server, attempt: () => Promise<unknown>): Promise<void> {
  for (let tries = 0; tries < 240 && isUp(); tries += 1) {
    try {
      await attempt();
      return;
    } catch {
      await new Promise((resolve) => setTimeout(resolve, 500));
    }
  }
  throw new Error(`waited for ${what} in vain: ${said()}`);
}

/** The service of a release while its API runs. */
async function runs(release: string, service: Service, does: (ask: Ask, root: Root) => Promise<void>): Promise<void> {
  const root = await rootOf(release);
  const http = `--http-socket 127.0.0.1:${apiPort} --buffer-size 65535 --master --enable-threads --threads 4`;
  const ends = `--need-app --lazy-apps --die-on-term --set start-time=${Math.floor(Date.now() / 1000)}`;
  const server = root.start(
    `${venv}/bin/uwsgi`,
    ...`${http} ${ends} --virtualenv ${venv} --module ${service.module}`.split(' '),
    '--add-header',
    'Connection: close',
  );
  const ask: Ask = async (method, path, body, headers = {}) => {
    const given = body === undefined || Buffer.isBuffer(body) ? (body as undefined) : JSON.stringify(body);
    const type = body === undefined ? {} : { 'Content-Type': 'application/json' };
    const answer = await fetch(`http://127.0.0.1:${apiPort}${path}`, {
      method,
      ...(given === undefined ? {} : { body: given }),
      headers: { ...type, ...headers },
    });
    const text = await answer.text();
    if (!answer.ok) throw new Error(`${release} ${method} ${path}: ${answer.status} ${text}\n${server.said()}`);
    return { headers: answer.headers, body: text.startsWith('{') ? JSON.parse(text) : text };
  };
  try {
    await until(`the API of ${release}`, server, () => fetch(`http://127.0.0.1:${apiPort}/`));
    await does(ask, root);
  } finally {
    await server.stop();
  }
}

/** Empty databases of a service; resolves to the files by which it finds them. */
async function anew(service: Service): Promise<[file: string, text: string][]> {
  const made = service.databases.map(
    (name) => `DROP DATABASE IF EXISTS ${name}; CREATE DATABASE ${name} CHARACTER SET utf8mb3;`,
  );
  const user = "CREATE USER IF NOT EXISTS test@'127.0.0.1'; GRANT ALL ON *.* TO test@'127.0.0.1';";
  await database.run('mariadb', '-e', `${made.join(' ')} ${user}`);
  return Object.entries(service.files((name) => `mysql+pymysql://test@127.0.0.1:${databasePort}/${name}`));
}

it('Nova names the computes that are too old for a release, before anything is changed for it', async () => {
  const { Nova: nova } = services;
  const newest = chosen.at(-1) ?? '';
  if (nova === undefined) throw new Error('nobody has said how Nova is asked');
  const root = await rootOf(newest);
  for (const [file, text] of await anew(nova)) root.write(file, text);
  for (const command of [...nova.sync, ...(nova.begin ?? [])]) await root.run(...command);
  const rows = ['old', 'older'].map((host) => `('${host}', 'nova-compute', 0, 0, 0, 60)`).join();
  const columns = 'host, `binary`, report_count, forced_down, deleted, version';
  await database.run('mariadb', 'nova', '-e', `INSERT INTO services (${columns}) VALUES ${rows}`);
  const check = [`${venv}/bin/nova-status`, '--config-file', '/etc/nova/nova.conf', 'upgrade', 'check'];
  await expect(root.run(`${venv}/bin/python3`, '-c', upgradeCheckScript, ...check)).rejects.toMatchObject({
    code: 2,
    stdout: expect.stringMatching(/\bold, older\b(?!,)/),
  });
});

describe.each(pairs)('Programs of $older on the schemas of $newer', ({ older, newer, kinds }) => {
  it.each(kinds)('%s reads what both have written, and writes on', async (kind) => {
    const service = services[kind];
    if (service === undefined) throw new Error(`nobody has said how ${kind} is asked`);
    const files = await anew(service);
    const write = async (release: string, name: string): Promise<void> => {
      const root = await rootOf(release);
      const run = async (script: string) => root.run(`${venv}/bin/python3`, '-c', script);
      await runs(release, service, (ask) => service.write(ask, name, run));
    };
    for (const release of [older, newer]) {
      const root = await rootOf(release);
      for (const [file, text] of files) root.write(file, text);
      for (const command of service.sync) await root.run(...command);
      if (release === older) for (const command of service.begin ?? []) await root.run(...command);
      if (release === older) await write(release, 'before');
      else if (service.counts !== true) await write(release, 'since');
    }
    await write(older, 'after');
    const made = service.counts === true ? ['after', 'before'] : ['after', 'before', 'since'];
    for (const release of [older, newer])
      await runs(release, service, async (ask) => expect((await service.read(ask)).toSorted()).toEqual(made));
  });
});
