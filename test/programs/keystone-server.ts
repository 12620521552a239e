/** Runs the rendered containers of a Keystone on this host, with a real MariaDB and behind nginx. */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { chmodSync, closeSync, globSync, mkdirSync, openSync, readFileSync, symlinkSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { expect, vi } from 'vitest';
import { keystone } from '../../src/machines/openstack/kinds/keystone/index.ts';
import { kollaVenvPath } from '../../src/machines/openstack/pods/service-container.ts';
import { killPidNamespace } from './container-process.ts';
import { MariaDBTestServer } from './mariadb-server.ts';
import { pythonPathForRelease } from './package-options.ts';
import { renderJobContainer, type ResourceFixture } from './render.ts';
import { reservePort } from './reserve-port.ts';
import { prepareServiceJobs, withMountedFiles } from './schema-job.ts';
import { runSubprocess } from './subprocess.ts';

export const waitOptions = { timeout: 240_000, interval: 250 };

/** Creates the database of a Keystone. The functions of the result render its containers from any fixture. */
export async function prepareKeystone(release: string) {
  execFileSync('bash', ['cluster/deps.sh', 'identity'], { stdio: 'inherit' });
  const python = pythonPathForRelease(release);
  const uwsgiRequirements = join(import.meta.dirname, 'uwsgi-requirements.txt');
  const uwsgiBin = dirname(execFileSync('bash', ['cluster/python.sh', uwsgiRequirements], { encoding: 'utf8' }));
  const database = await MariaDBTestServer.start('root');
  const { fixture, runJob } = await prepareServiceJobs(database, keystone, { release, bin: dirname(python) });
  expect(await runJob('db-sync')).toMatchObject({ code: 0 });

  const [tmp, modules, logFile] = [
    join(database.folder, 'pod'),
    join(database.folder, 'modules'),
    join(database.folder, 'pod.log'),
  ];
  for (const folder of [tmp, modules]) mkdirSync(folder);
  // Apache and nginx drop their root privileges.
  chmodSync(database.folder, 0o755);
  chmodSync(tmp, 0o777);
  // The virtual environments have no python-ldap.
  for (const path of globSync('/usr/lib/python3/dist-packages/{*ldap*,ldif.py,pyasn1*}'))
    symlinkSync(path, join(modules, basename(path)));
  const hostEnv = { PATH: process.env['PATH'] ?? '', PYTHONPATH: modules, TMPDIR: tmp };
  const [api, proxy, relay, ingress] = [
    await reservePort(),
    await reservePort(),
    await reservePort(),
    await reservePort(),
  ];
  const ports: Record<string, number> = { 5000: api, 5080: proxy, 5081: relay };
  const rewriteForHost = (text: string) =>
    database
      .rewriteForHost(text.replaceAll('/tmp', tmp))
      .replaceAll(`${kollaVenvPath}/bin/uwsgi`, `${uwsgiBin}/uwsgi`)
      .replaceAll(kollaVenvPath, dirname(dirname(python)))
      .replaceAll(/[\w.-]+:(5000|508[01])\b/g, (_, port: string) => `127.0.0.1:${ports[port]}`)
      .replace('ServerTokens', 'User nobody\nGroup nogroup\nServerTokens');
  const render = (resource: ResourceFixture, id: string, container?: string) =>
    renderJobContainer(resource, id, rewriteForHost, {}, container);

  const children: ChildProcess[] = [];
  const start = (command: readonly string[], env: object = {}): void => {
    const log = openSync(logFile, 'a');
    children.push(
      spawn('unshare', ['--pid', '--kill-child', ...command], {
        env: { ...hostEnv, ...env },
        stdio: ['ignore', log, log],
      }),
    );
    closeSync(log);
  };
  const stopPod = async (): Promise<void> => {
    for (const child of children.splice(0)) await killPidNamespace(child);
  };
  const readLog = () => readFileSync(logFile, 'utf8');
  const run = (container: Awaited<ReturnType<typeof render>>) =>
    runSubprocess(withMountedFiles(database, container), '', { ...hostEnv, ...container.env });
  const url = `http://127.0.0.1:${ingress}`;
  const nginxConfig = database.writeConfigFile(
    'nginx.conf',
    `daemon off; pid ${tmp}/nginx.pid; error_log stderr crit; events {}
    http { access_log off; server { listen 127.0.0.1:${ingress}; location / { proxy_pass http://127.0.0.1:${api}; } } }`,
  );
  return {
    url,
    python,
    fixture,
    readLog,
    render,
    run,
    query: (statement: string) => database.query(`USE ${fixture.name}__keystone; ${statement}`),
    /** Replaces the API Pod, and waits until it is ready. It does not run the init containers. */
    async startPod(resource: ResourceFixture, ...sidecars: string[]): Promise<void> {
      await stopPod();
      start(['/usr/sbin/nginx', '-c', nginxConfig]);
      for (const name of ['keystone', ...sidecars]) {
        const container = await render(resource, 'api', name);
        start(withMountedFiles(database, container), { ...container.env, UWSGI_CHMOD_SOCKET: '666' });
      }
      const isReady = () =>
        fetch(`${url}/readyz`).then(
          ({ ok }) => ok,
          () => false,
        );
      const hasExited = () => children.some(({ exitCode }) => exitCode !== null);
      await vi.waitUntil(async () => hasExited() || (await isReady()), waitOptions);
      expect(hasExited(), readLog().slice(-4000)).toBe(false);
    },
    /** Starts a container that stops together with the API Pod. */
    startContainer: (container: Awaited<ReturnType<typeof render>>) =>
      start(withMountedFiles(database, container), container.env),
    async stop(): Promise<void> {
      await stopPod();
      await database.stop();
    },
  };
}
