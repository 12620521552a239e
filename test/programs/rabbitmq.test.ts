// @module-tag data-safety
/** Runs the programs that prepare a broker against a real RabbitMQ on loopback. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { Builtin } from '../../src/kube/object.ts';
import { heat } from '../../src/machines/openstack/kinds/heat/index.ts';
import { rabbitmqTuningLines } from '../../src/machines/openstack/kinds/rabbitmq/tuning.ts';
import { brokerClaimScript } from '../../src/machines/openstack/service/broker-claim.ts';
import { defaultRelease } from '../../src/machines/openstack/upgrade/releases.ts';
import { createTestCa, issueTestTlsSecretData } from '../support/certificates.ts';
import { launchedCommand } from '../support/launched-command.ts';
import { createReadyCluster, keystoneStack } from '../support/test-cluster.ts';
import { toolPath } from '../support/tools.ts';
import { killPidNamespace } from './container-process.ts';
import { pythonPathForRelease } from './package-options.ts';
import { renderConfigFiles } from './render.ts';
import { reservePort } from './reserve-port.ts';
import { runSubprocess } from './subprocess.ts';
import { hostProgram } from '../support/programs.ts';
import { readResult } from '../support/results.ts';

const folder = mkdtempSync(join(tmpdir(), 'rabbitmq-'));
const [amqp, amqps, management, distribution, epmd] = await Promise.all(Array.from({ length: 5 }, () => reservePort()));
const api = `http://127.0.0.1:${management}/api`;
const oldestPython = process.env['TEST_PYTHON'] ?? '';
const memoryLimit = 2 ** 30;
const waiting = { timeout: 300_000, interval: 1000 };

const callApi = (method: string, path: string) =>
  fetch(`${api}/${path}`, {
    method,
    headers: { Authorization: `Basic ${btoa('guest:guest')}`, 'Content-Type': 'application/json' },
  });

beforeAll(async () => {
  const files = {
    ...(await issueTestTlsSecretData(await createTestCa(), ['localhost'])),
    username: 'guest',
    password: 'guest',
    'service-password': 'service',
    plugins: '[rabbitmq_management].',
    'rabbitmq.conf': `listeners.tcp.1 = 127.0.0.1:${amqp}
listeners.ssl.1 = 127.0.0.1:${amqps}
ssl_options.certfile = ${folder}/tls.crt
ssl_options.keyfile = ${folder}/tls.key
management.tcp.ip = 127.0.0.1
management.tcp.port = ${management}
distribution.listener.interface = 127.0.0.1
${rabbitmqTuningLines({}).join('\n')}
`,
  };
  for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content);
  const program = toolPath('rabbitmq-server');
  const env = {
    PATH: `${dirname(program)}:${process.env['PATH']}`,
    HOME: folder,
    MEMORY_LIMIT: String(memoryLimit),
    ERL_EPMD_ADDRESS: '127.0.0.1',
    ERL_EPMD_PORT: String(epmd),
    RABBITMQ_DIST_PORT: String(distribution),
    RABBITMQ_NODENAME: 'test@localhost',
    RABBITMQ_CONFIG_FILE: join(folder, 'rabbitmq.conf'),
    RABBITMQ_ENABLED_PLUGINS_FILE: join(folder, 'plugins'),
    RABBITMQ_MNESIA_BASE: folder,
    RABBITMQ_LOG_BASE: folder,
  };
  // The PID namespace also ends epmd, which detaches itself.
  const server = spawn('unshare', ['--pid', '--mount-proc', '--kill-child', program], {
    env,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  await vi.waitFor(
    async () => expect((await callApi('GET', `health/checks/port-listener/${amqps}`)).ok).toBe(true),
    waiting,
  );
  return async () => {
    await killPidNamespace(server);
    rmSync(folder, { recursive: true, maxRetries: 5 });
  };
});

it('sets the memory watermark to 60% of the limit of the container', async () => {
  const expected = [{ mem_limit: Math.floor(0.6 * memoryLimit), mem_alarm: false }];
  await vi.waitFor(async () => expect(await (await callApi('GET', 'nodes')).json()).toMatchObject(expected), waiting);
});

it.each([
  { purpose: 'RPC', getPython: () => oldestPython },
  { purpose: 'notifications', getPython: () => pythonPathForRelease(defaultRelease) },
])(
  'gives the virtual host for $purpose to another installation only after a takeover',
  async ({ purpose, getPython }) => {
    const [python, config] = [getPython(), join(folder, 'service.conf')];
    await callApi('PUT', `vhosts/${purpose}`);
    const secrets = {
      rpc: { transport_url: `rabbit://guest:guest@127.0.0.1:1,guest:guest@127.0.0.1:${amqp}/RPC` },
      events: {
        transport_url: `rabbit://guest:guest@localhost:${amqps}/notifications`,
        'ca.crt': readFileSync(join(folder, 'ca.crt')),
      },
    };
    const spec = { messageQueue: { secretName: 'rpc' }, notifications: { external: { secretName: 'events' } } };
    const files = await renderConfigFiles(
      { kind: heat, name: 'heat', spec, secrets },
      (text) => text.replaceAll('/etc/openstack', folder),
      'broker-claim-config',
    );
    for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content);
    const marker = `owner.${'a'.repeat(32)}`;
    const claim = (INSTALLATION: string, TAKE_OVER_FROM = '') =>
      runSubprocess([python, hostProgram(brokerClaimScript), config, `${purpose}=${marker}`], '', {
        INSTALLATION,
        TAKE_OVER_FROM,
        TERMINATION_LOG: join(folder, 'result'),
      }).then((run) => ({ ...run, result: readResult(join(folder, 'result')) }));
    const ownedBy = (id: string) => ({
      code: 1,
      result: { code: 'storeInUse', params: { owner: id } },
      stderr: expect.stringContaining(`installation ${id}`),
    });
    const [original, copy] = [randomUUID(), randomUUID()];
    for (const _ of ['first', 'again']) {
      const { code, stderr } = await claim(original);
      expect(code, stderr).toBe(0);
    }
    expect(await claim(copy, randomUUID())).toMatchObject(ownedBy(original));
    expect(await claim(copy, original)).toMatchObject({ code: 0 });
    expect(await claim(original)).toMatchObject(ownedBy(copy));
    expect(await (await callApi('GET', `exchanges/${purpose}/${marker}`)).json()).toMatchObject({ durable: true });
  },
);

const rpcServers = `import sys, oslo_messaging as messaging
from oslo_config import cfg
transport = messaging.get_rpc_transport(cfg.CONF, sys.argv[1])
for topic in sys.argv[3:]:
    messaging.get_rpc_server(transport, messaging.Target(topic=topic, server=sys.argv[2]), [], "threading").start()
sys.stdin.read()`;

it.each([
  { kind: 'Heat', spec: {}, topics: ['engine', 'engine_worker', 'heat-engine-listener'] },
  { kind: 'Designate', spec: { nameservers: ['ns.example.org'] }, topics: ['central', 'producer', 'worker'] },
])('deletes the queues of a stopped $kind process, and keeps the others', async ({ kind, spec, topics }) => {
  const name = kind.toLowerCase();
  const cluster = await createReadyCluster([...keystoneStack, ['RabbitMQ', 'rabbitmq'], [kind, name, spec]]);
  const container = cluster.get(Builtin.Job, `${name}-broker-user-grant`)?.spec?.template.spec?.containers[0];
  cluster.world.stop();
  const env = Object.fromEntries((container?.env ?? []).map((each) => [each.name, each.value ?? '']));
  const grant = launchedCommand(container).map((part) =>
    part.replaceAll(/\/etc\/broker|\/dev/g, folder).replace('1_800_000', '5000'),
  );
  expect(await runSubprocess(grant, '', { ...env, URL: api })).toMatchObject({ code: 0, stderr: '' });

  const url = `rabbit://guest:guest@127.0.0.1:${amqp}/${name}?rabbit_quorum_queue=true&rabbit_transient_quorum_queue=true`;
  const start = (server: string) => {
    const child = spawn(oldestPython, ['-c', rpcServers, url, server, ...topics]);
    onTestFinished(() => void child.kill('SIGKILL'));
    return child;
  };
  const expectQueues = (...servers: string[]) =>
    vi.waitFor(async () => {
      const queues = (await (await callApi('GET', `queues/${name}`)).json()) as { name: string; arguments: object }[];
      const permanent = queues.filter((queue) => !('x-expires' in queue.arguments)).map((queue) => queue.name);
      const expected = topics.flatMap((topic) => [topic, ...servers.map((server) => `${topic}.${server}`)]);
      expect(permanent.toSorted()).toEqual(expected.toSorted());
    }, waiting);
  const [first, second] = [start('first'), start('second')];
  await expectQueues('first', 'second');
  first.kill('SIGKILL');
  await expectQueues('second');
  second.kill('SIGKILL');
  await expectQueues();
});
