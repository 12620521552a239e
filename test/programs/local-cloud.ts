import type { V1Container, V1PodSpec } from '@kubernetes/client-node';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import { kollaVenvBinary, kollaVenvPath } from '../../src/machines/openstack/pods/service-container.ts';
import { launchedCommand } from '../support/launched-command.ts';
import { isReady, type TestCluster } from '../support/test-cluster.ts';
import { pythonPathForRelease } from './package-options.ts';
import { runSubprocess } from './subprocess.ts';
import { mountPrograms } from '../support/programs.ts';

const hosts = ['memcached', 'keystone-api', 'placement-api'].map((name) => `cloud-${name}.default.svc`);
const mountScript = 'mount -t overlay -o "lowerdir=$0/etc:/etc" etc /etc && mount -t tmpfs tmp /tmp && exec "$@"';

export type LocalCloud = Awaited<ReturnType<typeof createLocalCloud>>;

/**
 * Deploys the control plane `cloud` on an empty simulated cluster, and returns functions that run its containers on this
 * host. They get the rendered commands, variables and files, but use SQLite instead of MariaDB. They share a network
 * namespace that has only a loopback interface. Requires root.
 *
 * A Pod is selected by a prefix, such as `keystone-api`. The newest matching Pod is used. Only the first Memcached
 * server can run, because all servers have the same ports.
 */
export async function createLocalCloud(
  cluster: TestCluster,
  spec: { readonly release: string; [key: string]: unknown },
) {
  const pods: KubeObject[] = [];
  cluster.world.api.store.subscribe(undefined, ({ type, object }) => {
    if (type === 'ADDED' && object.kind === 'Pod') pods.push(object);
  });
  // The certificates must be valid in real time.
  await cluster.clock.advance(Date.now() - 86_400_000 - cluster.clock.now());
  const operator = await cluster.start();
  await cluster.apply('OpenStackControlPlane', 'cloud', { ovnNetwork: {}, nova: { virtType: 'fake' }, ...spec });
  if (!(await cluster.clock.advanceUntil(() => isReady(cluster.cr('OpenStackControlPlane', 'cloud')))))
    throw new Error('The control plane did not become Ready');

  const python = pythonPathForRelease(spec.release);
  const uwsgiRequirements = join(import.meta.dirname, 'uwsgi-requirements.txt');
  const uwsgiFolder = dirname(execFileSync('bash', ['cluster/python.sh', uwsgiRequirements], { encoding: 'utf8' }));
  const rewrite = (text: string) =>
    text
      .replaceAll('/dev/termination-log', `${folder}/termination-log`)
      .replaceAll(kollaVenvBinary('uwsgi'), `${uwsgiFolder}/uwsgi`)
      .replaceAll(kollaVenvPath, dirname(dirname(python)));
  const folder = mkdtempSync('/var/tmp/local-cloud-');
  // All containers exit with `cat`, which is PID 1 of their namespace, and exits with this process at the latest.
  const holder = spawn('unshare', ['--net', '--pid', '--fork', 'sh', '-c', 'ip link set lo up && echo && exec cat']);
  await once(holder.stdout, 'data');
  const enter = ['nsenter', `--net=/proc/${holder.pid}/ns/net`, `--pid=/proc/${holder.pid}/ns/pid_for_children`];

  const secret = (name = ''): Record<string, string> =>
    Object.fromEntries(
      Object.entries(cluster.get(Builtin.Secret, name)?.data ?? {}).map(([key, value]) => [
        key,
        Buffer.from(value, 'base64').toString(),
      ]),
    );
  const findPod = (prefix: string) =>
    pods.findLast(
      ({ metadata }) => metadata.name.startsWith(`cloud-${prefix}-`) && !metadata.name.includes('-memcached-server-'),
    ) as { spec: V1PodSpec } | undefined;

  const writeFiles = ({ volumes = [] }: V1PodSpec, { volumeMounts = [] }: V1Container): string => {
    const root = mkdtempSync(join(folder, 'root-'));
    const write = (path: string, text: string): void => {
      mkdirSync(dirname(root + path), { recursive: true });
      writeFileSync(root + path, rewrite(text));
    };
    write('/etc/hosts', `127.0.0.1 localhost ${hosts.join(' ')}\n`);
    for (const { name, mountPath, subPath } of volumeMounts) {
      const data = secret(volumes.find((volume) => volume.name === name)?.secret?.secretName);
      for (const [key, text] of Object.entries(data)) {
        if (subPath === undefined) write(join(mountPath, key), text);
        else if (subPath === key) write(mountPath, text);
      }
    }
    return root;
  };
  const containersOf = (prefix: string) => {
    const pod = findPod(prefix);
    if (pod === undefined) throw new Error(`The operator created no Pod for ${prefix}`);
    const forHost = mountPrograms(pod, rewrite);
    return pod.spec.containers.map((container) => {
      const variables = (container.env ?? []).map(({ name, value, valueFrom }) => [
        name,
        value === undefined
          ? secret(valueFrom?.secretKeyRef?.name)[valueFrom?.secretKeyRef?.key ?? '']
          : forHost(value),
      ]);
      const env: Record<string, string> = {
        ...Object.fromEntries(variables),
        MEMORY_LIMIT: String(2 ** 30),
        PATH: `${dirname(python)}:${process.env['PATH']}`,
        OS_DATABASE__CONNECTION: `sqlite:///${folder}/keystone.db`,
        OS_PLACEMENT_DATABASE__CONNECTION: `sqlite:///${folder}/placement.db`,
      };
      // The launcher would wait for MariaDB.
      const command = launchedCommand(container).map(forHost);
      if (command.includes('memcached')) command.push('--user=root');
      const wrapper = [...enter, 'unshare', '--mount', 'sh', '-c', mountScript, writeFiles(pod.spec, container)];
      // Only the launcher opens the readiness port.
      return { wrapper, command, env, ports: (container.ports ?? []).filter(({ name }) => name !== 'readiness') };
    });
  };

  /** The latest output of all servers. */
  let log = '';
  /** Runs a command, by default the container's own, with the files of a Pod. Returns its output, or throws. */
  const run = async (prefix: string, command?: readonly string[], input = ''): Promise<string> => {
    const container = containersOf(prefix)[0]!;
    const result = await runSubprocess([...container.wrapper, ...(command ?? container.command)], input, container.env);
    if (result.code !== 0)
      throw new Error(`${prefix} exited with code ${result.code}: ${result.stderr.slice(-2000)}\nServers: ${log}`);
    return result.stdout;
  };
  /** Starts the containers of a Pod, and waits until their ports are open. The result tracks the first container. */
  const start = async (prefix: string, extraEnv: object = {}) => {
    const states: { log: string; hasExited: boolean }[] = [];
    for (const { wrapper, command, env, ports } of containersOf(prefix)) {
      const child = spawn('env', [...wrapper, ...command], {
        env: { ...env, ...extraEnv },
        stdio: ['ignore', 'ignore', 'pipe'],
      });
      child.stderr.on('data', (chunk: Buffer) => (log = (log + chunk.toString()).slice(-4000)));
      const state = { log: '', hasExited: false };
      states.push(state);
      child.stderr.on('data', (chunk: Buffer) => (state.log += chunk.toString()));
      child.on('close', () => (state.hasExited = true));
      const probe = ports.map(({ containerPort }) => `: <>/dev/tcp/127.0.0.1/${containerPort}`).join(' && ');
      while ((await runSubprocess([...enter, 'bash', '-c', probe])).code !== 0) {
        if (child.exitCode !== null) throw new Error(`${prefix} exited: ${log}`);
        await sleep(200);
      }
    }
    return states[0]!;
  };
  return {
    folder,
    secret,
    run,
    start,
    commandOf: (prefix: string) => containersOf(prefix)[0]!.command,
    /** Starts Keystone and Placement, and runs their Jobs. */
    async startApis(): Promise<void> {
      await run('keystone-api', ['keystone-manage', 'db_sync']);
      // In the default journal mode, a reader in one Keystone process blocks the writes of the others.
      const enableWal = 'import sqlite3, sys; sqlite3.connect(sys.argv[1]).execute("PRAGMA journal_mode=WAL")';
      execFileSync(python, ['-c', enableWal, `${folder}/keystone.db`]);
      await start('keystone-api');
      await run('keystone-bootstrap');
      await run('placement-endpoint-create');
      await run('placement-app-credential-grant');
      await run('placement-api', ['placement-manage', 'db', 'sync']);
      await start('placement-api');
    },
    /** Calls a function of cache_client.py with the files of a Pod, and returns its result. */
    async call<Result>(prefix: string, name: string, ...args: unknown[]): Promise<Result> {
      const command = ['python3', join(import.meta.dirname, 'cache_client.py'), name];
      return JSON.parse(await run(prefix, command, JSON.stringify(args))) as Result;
    },
    async stop(): Promise<void> {
      operator.kill();
      cluster.world.stop();
      holder.stdin.end();
      await once(holder, 'exit');
      rmSync(folder, { recursive: true });
    },
  };
}
