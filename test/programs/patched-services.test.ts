/** Checks the runtime patches against the real packages of each release. */
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { services } from '../../src/machines/index.ts';
import { patchCheckArguments } from '../../src/machines/openstack/service/patch-check.ts';
import { patchSource } from '../support/patches.ts';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { createCephKeySecrets, testCeph } from '../support/ceph.ts';
import { createTestCluster, namespace } from '../support/test-cluster.ts';
import { waitOptions } from './keystone-server.ts';
import { createLocalCloud, type LocalCloud } from './local-cloud.ts';
import { pythonPathForRelease } from './package-options.ts';
import { runSubprocess } from './subprocess.ts';
import { pythonProgram } from '../../src/machines/engine/asset.ts';
import { hostCommand, programSource, loaderSource } from '../support/programs.ts';
import { readResult } from '../support/results.ts';

const relaxedGc = pythonProgram(import.meta.url, '../../src/pods/relaxed_gc.py');

/** The state in which each service loads its patches. The virtual environments have no python-ldap. */
const setUp = {
  Cinder: 'import cinder.cmd.volume, cinder.objects; cinder.objects.register_all()',
  Glance: '',
  Manila: 'import manila.cmd.share',
  Neutron: '',
  Nova: 'import nova.cmd.compute, nova.objects; nova.objects.register_all()',
  Keystone: `import sys, unittest.mock
sys.modules.update({name: unittest.mock.MagicMock() for name in ["ldap", "ldap.controls", "ldap.dn", "ldap.filter", "ldappool"]})
import keystone.server; keystone.server.configure(config_files=[])`,
};

/** The request can finish only if the service waits for it. */
const stopManilaDuringRequest = `import manila.cmd.share, os, threading, unittest.mock, oslo_messaging
from manila import service
started, awaited = threading.Event(), threading.Event()
class Manager:
    def create(self, context):
        print("started", flush=True)
        started.set()
        awaited.wait()
        print("finished", flush=True)
service.CONF([])
transport = oslo_messaging.get_rpc_transport(service.CONF, "fake:/")
target = oslo_messaging.Target(topic="share", server="host")
server = oslo_messaging.get_rpc_server(transport, target, [Manager()])
wait = server.wait
server.wait = lambda: (awaited.set(), wait())
server.start()
oslo_messaging.get_rpc_client(transport, target).cast({}, "create")
started.wait()
with unittest.mock.patch.multiple(service, db=unittest.mock.DEFAULT, rpc=unittest.mock.DEFAULT):
    share = service.Service("host", "manila-share", "share", "unittest.mock.MagicMock")
    share.rpcserver = server
    share.stop()
os._exit(0)`;

/** Prints how often openstacksdk was asked for Placement, which is down at the first request, and the error if any. */
const startBeforePlacement = (patch: string) => `import nova.cmd.compute, nova.objects; nova.objects.register_all()
${patchSource(patch)}
import nova.compute.manager, openstack.exceptions, os, unittest.mock
from nova.scheduler.client import report
results = [openstack.exceptions.NotSupported("down"), unittest.mock.Mock()]
with unittest.mock.patch("nova.utils.get_sdk_adapter", side_effect=results) as connect:
    try: report.SchedulerReportClient()
    except Exception as error: print(type(error).__name__)
print(connect.call_count, flush=True)
os._exit(0)`;

const patchesOf = (kind: string) => services.find(({ type }) => type.kind === kind)?.service.patches ?? [];

const resultsIn = (log: string): Record<string, string> =>
  Object.fromEntries([...log.matchAll(/Runtime patch (\S+): (.*)/g)].map(([, name, result]) => [name, result]));

describe.each(Object.keys(supportedReleases))('OpenStack %s', (release) => {
  it.each(Object.entries(setUp))('has the targets of the patches for %s', async (kind, prelude) => {
    // The patch for Memcached needs certificates, so the tests of the rendered containers cover it.
    const patches = patchesOf(kind).filter(({ name }) => name !== 'memcached-tls');
    const imports = patches.flatMap(({ onImport }) => onImport ?? []).join(', ');
    const program = `${programSource(relaxedGc)}${prelude}\n${loaderSource(patches)}import ${imports}`;
    const folder = mkdtempSync(join(tmpdir(), 'patches-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const env = { HEARTBEAT_FILE: join(folder, 'heartbeat'), HEARTBEAT_DIRECTORY: folder };
    const { code, stderr } = await runSubprocess([pythonPathForRelease(release), '-c', program], '', env);
    const expected = patches.map(({ name, releases: [first, last], neededIf }) => {
      return [name, neededIf === undefined || (first <= release && release <= last) ? 'applied' : 'not needed'];
    });
    expect(code, stderr).toBe(0);
    expect(resultsIn(stderr)).toEqual(Object.fromEntries(expected));
  });

  it.each([
    [[], 'started\n'],
    [['manila-finish-requests'], 'started\nfinished\n'],
  ] as const)('stops a Manila service during a request, with the patches %j', async (names, expected) => {
    const program = `${programSource(relaxedGc)}${patchSource(...names)}${stopManilaDuringRequest}`;
    const { stdout, stderr } = await runSubprocess([pythonPathForRelease(release), '-c', program], '');
    expect(stdout, stderr).toBe(expected);
  });

  it.each([
    ['nova-await-services', '2\n'],
    ['nova-defer-placement', 'DiscoveryFailure\n1\n'],
  ])('starts Nova before Placement with the patch %s', async (name, expected) => {
    const program = programSource(relaxedGc) + startBeforePlacement(name);
    const { stdout, stderr } = await runSubprocess([pythonPathForRelease(release), '-c', program], '');
    expect(stdout, stderr).toBe(expected);
  });

  it('builds the same index of entry points as stevedore', async () => {
    const program = `from stevedore import _cache
build = _cache._build_cacheable_data
${patchSource('entry-point-index')}
print(build is _cache._build_cacheable_data, build()["groups"] == _cache._build_cacheable_data()["groups"])`;
    const { stdout, stderr } = await runSubprocess([pythonPathForRelease(release), '-c', program], '');
    expect(stdout, stderr).toBe('False True\n');
  });

  it.each(services.map(({ type }) => type.kind))('passes the image check of %s', async (kind) => {
    // The virtual environments have no python-ldap.
    const patches = patchesOf(kind).filter(({ name }) => name !== 'keystone-ldap-failover');
    const folder = mkdtempSync(join(tmpdir(), 'patches-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const env = { TERMINATION_LOG: join(folder, 'message') };
    const { code, stdout, stderr } = await runSubprocess(
      [pythonPathForRelease(release), ...hostCommand(patchCheckArguments(patches))],
      '',
      env,
    );
    expect(resultsIn(stdout), stderr).toEqual(Object.fromEntries(patches.map(({ name }) => [name, 'checked'])));
    expect([code, readResult(env.TERMINATION_LOG)]).toEqual([0, undefined]);
  });

  describe('rendered containers', () => {
    let cloud: LocalCloud;
    beforeAll(async () => {
      const cluster = await createTestCluster();
      await createCephKeySecrets(cluster.admin, namespace);
      const nova = { virtType: 'fake', disabledPatches: ['nova-node-identity'] };
      cloud = await createLocalCloud(cluster, {
        release,
        ceph: testCeph,
        cinder: {},
        nova,
      });
    });
    afterAll(() => cloud.stop());

    /** Starts a Pod, and returns the results of its patches once `isStarted` returns true. */
    async function start(pod: string, isStarted: (log: string) => boolean, env = {}) {
      const container = await cloud.start(pod, env);
      await vi.waitUntil(() => container.hasExited || isStarted(container.log), waitOptions);
      expect(container.hasExited, container.log).toBe(false);
      expect(container.log).not.toMatch(/Runtime patch \S+ (skipped|failed)/);
      return resultsIn(container.log);
    }

    it('nova-compute loads its patches, except for a disabled one', async () => {
      expect(await start('nova-compute', (log) => log.includes('nova-heartbeat'))).toMatchObject({
        'openssl-error-queue': 'applied',
        'rpc-requeue': 'applied',
        'nova-node-identity': 'disabled',
        'nova-queued-builds': 'applied',
        'nova-restored-instances': 'applied',
        'nova-heartbeat': 'applied',
      });
    });

    it('cinder-scheduler records a heartbeat, and the Cinder API loads its patches', async () => {
      await cloud.run('cinder-api', ['cinder-manage', 'db', 'sync']);
      const heartbeats = join(cloud.folder, 'heartbeats');
      const env = {
        HEARTBEAT_DIRECTORY: heartbeats,
        OS_DEFAULT__TRANSPORT_URL: 'fake:/',
        OS_DEFAULT__API_PASTE_CONFIG: join(dirname(pythonPathForRelease(release)), '../etc/cinder/api-paste.ini'),
        OS_DEFAULT__REPORT_INTERVAL: '1',
      };
      const hasHeartbeat = () => existsSync(heartbeats) && readdirSync(heartbeats).length > 0;
      expect(await start('cinder-scheduler', hasHeartbeat, env)).toMatchObject({ 'cinder-root-helper': 'applied' });
      expect(await start('cinder-api', (log) => log.includes("mountpoint='/readyz') ready"), env)).toMatchObject({
        'uwsgi-signals': 'applied',
        'node-requests': 'applied',
        'cinder-internal-keystone': 'applied',
        'cinder-restored-volumes': 'applied',
      });
    });

    it('python-memcached is patched when a service imports it', async () => {
      const log = await cloud.run('nova-api', ['sh', '-c', 'python3 -c "import memcache" 2>&1']);
      expect(resultsIn(log)).toEqual({ 'memcached-tls': 'applied' });
    });
  });
});
