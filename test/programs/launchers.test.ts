// @module-tag gate
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { computeLauncher } from '../../src/machines/openstack/kinds/nova/compute-launcher.ts';
import { getPatch } from '../support/patches.ts';
import { runSubprocess } from './subprocess.ts';
import { pythonProgram } from '../../src/machines/engine/asset.ts';
import { programSource, loaderSource } from '../support/programs.ts';

const launcher = pythonProgram(import.meta.url, '../../src/machines/openstack/kinds/nova/scripts/run_compute.py');

/** Returns the launcher of nova-compute with one patch. It omits the target check, which the fake Nova would fail. */
const launcherWith = (name: string): string => loaderSource([getPatch(name).source]) + programSource(launcher);

/** Runs the launcher `program` with `state` as JSON in `$STATE`. Returns its output and its heartbeat files. */
async function runLauncher(program: string, service: string, state: object) {
  const directory = mkdtempSync(join(tmpdir(), 'launcher-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const env = {
    HEARTBEAT_DIRECTORY: directory,
    HEARTBEAT_FILE: join(directory, 'heartbeat'),
    COMPUTE_PATCHES: '[]',
    STATE: JSON.stringify(state),
  };
  const result = await runSubprocess([process.env['TEST_PYTHON'] ?? '', '-c', program, service], '', env);
  return { ...result, heartbeats: readdirSync(directory) };
}

/** Replaces Nova with a service that sends one heartbeat. `$STATE` has the attributes that the launcher reads. */
const fakeNova = `import json, os, sys
from types import SimpleNamespace as Object
state = json.loads(os.environ["STATE"])
class Driver:
    def _report_state(self, service):
        service.model_disconnected = not state["isHeartbeatStored"]
service = Object(manager=Object(rt=Object(compute_nodes=state["nodes"])))
sys.modules["nova.cmd.compute"] = Object(main=lambda: Driver()._report_state(service))
class Service:
    def start(self):
        pass
sys.modules["nova"] = Object(service=Object(Service=Service), objects=Object(), exception=Object(InstanceNotFound=KeyError))
sys.modules["nova.compute"] = Object(power_state=Object(NOSTATE=0, RUNNING=1, PAUSED=3))
sys.modules["nova.servicegroup"] = Object(api=Object())
sys.modules["nova.servicegroup.drivers"] = Object(db=Object(DbDriver=Driver), mc=Object(MemcachedDriver=Driver))
`;

it.each([
  { isHeartbeatStored: true, nodes: { node1: {} }, isReady: true },
  { isHeartbeatStored: false, nodes: { node1: {} }, isReady: false },
  { isHeartbeatStored: true, nodes: {}, isReady: false },
])(
  'nova-compute reports ready=$isReady with a stored heartbeat=$isHeartbeatStored and the nodes $nodes',
  async (row) => {
    const program = fakeNova + launcherWith('nova-heartbeat');
    const heartbeats = row.isReady ? ['heartbeat'] : [];
    expect(await runLauncher(program, 'nova-compute', row)).toMatchObject({ code: 0, stderr: '', heartbeats });
  },
);

/** Replaces Nova with a service that parses its configuration on a node of `gibibytes`, and prints the reservation. */
const configuredNova = `import json, os, sys, tempfile
from types import SimpleNamespace as Object
from oslo_config import cfg
state = json.loads(os.environ["STATE"])
os.environ.update(state["env"])
os.sysconf = {"SC_PAGE_SIZE": 4096, "SC_PHYS_PAGES": state["gibibytes"] * 2**18}.get
cfg.CONF.register_opt(cfg.IntOpt("reserved_host_memory_mb", default=512))
def main():
    with tempfile.NamedTemporaryFile("w") as file:
        print("[DEFAULT]", state["option"], sep="\\n", file=file, flush=True)
        cfg.CONF(["--config-file", file.name])
    print(cfg.CONF.reserved_host_memory_mb)
sys.modules["nova.cmd.compute"] = Object(CONF=cfg.CONF, main=main)
`;

it.each([
  { gibibytes: 256, option: '', isFake: false, reserved: 26_214 },
  { gibibytes: 32, option: '', isFake: false, reserved: 4096 },
  { gibibytes: 8, option: '', isFake: false, reserved: 2048 },
  { gibibytes: 1, option: '', isFake: false, reserved: 512 },
  { gibibytes: 256, option: 'reserved_host_memory_mb = 1024', isFake: false, reserved: 1024 },
  { gibibytes: 256, option: '', isFake: true, reserved: 512 },
])('nova-compute keeps memory for its node: $reserved MiB of $gibibytes GiB', async (row) => {
  const env = row.isFake ? {} : computeLauncher.hypervisorEnv;
  const result = await runLauncher(configuredNova + programSource(launcher), 'nova-compute', { ...row, env });
  expect(result).toMatchObject({ code: 0, stdout: `${row.reserved}\n` });
});

/**
 * Extends the fake Nova with an unclaimed instance that Nova sets to ERROR at startup. Timers expire after the startup,
 * and the instance then has the task state `later`.
 */
const unclaimedInstance = `import threading
timers = []
threading.Timer = lambda seconds, action, args: Object(start=lambda: timers.append(lambda: action(*args)))
def refresh():
    if state["later"] == "deleted":
        raise KeyError()
    instance.task_state = state["later"]
instance = Object(host=None, task_state=state["atStart"], refresh=refresh)
Service.manager = Object(_set_instance_obj_error_state=lambda instance, clean_task_state: print("ERROR"), periodic_tasks=None)
Service.start = lambda self: self.manager._set_instance_obj_error_state(instance, clean_task_state=True)
def main():
    Service().start()
    print("started")
    for expire in timers:
        expire()
sys.modules["nova.cmd.compute"].main = main
`;

it.each([
  { build: 'queued', atStart: 'scheduling', later: 'spawning', output: 'started\n' },
  { build: 'lost', atStart: 'scheduling', later: 'scheduling', output: 'started\nERROR\n' },
  { build: 'canceled', atStart: 'scheduling', later: 'deleted', output: 'started\n' },
  { build: 'interrupted', atStart: null, later: null, output: 'ERROR\nstarted\n' },
])('nova-compute sets ERROR after a restart only if the build cannot continue: $build build', async (row) => {
  const program = fakeNova + unclaimedInstance + launcherWith('nova-queued-builds');
  const result = await runLauncher(program, 'nova-compute', { ...row, nodes: {} });
  expect(result).toMatchObject({ code: 0, stderr: '', stdout: row.output });
});

/**
 * Extends the fake Nova with one locked instance and its domain. It runs the startup and the periodic tasks, prints each
 * action that reaches Nova, and prints the lock at the end.
 */
const restoredInstance = `instance = Object(uuid=state.get("uuid", "a"), host="node", locked=True, locked_by="admin", launched_at="then", save=lambda: None,
    vm_state=state["record"], task_state=state.get("task"), system_metadata={"locked_reason": state["reason"]})
nova = sys.modules["nova"]
nova.service.CONF = Object(compute_driver="libvirt", instances_path=state.get("directory", "/missing"))
nova.service.LOG = Object(warning=lambda *_, **__: None)
nova.objects.Instance = Object(get_by_uuid=lambda *_, **__: instance)
nova.objects.InstanceList = Object(get_by_filters=lambda *_, **__: [instance])
nova.objects.BlockDeviceMappingList = Object(get_by_instance_uuid=lambda *_: [Object(volume_id=state.get("volume"))])
class Manager:
    host, _set_instance_obj_error_state = "node", None
    driver = Object(manage_image_cache=lambda *_: print("purge"), list_instance_uuids=lambda: state.get("domains", ["a", "orphan"]),
        _host=Object(get_guest=lambda _: Object(get_all_disks=lambda: [Object(serial=None)])))
    _periodic_tasks = [("_reclaim_queued_deletes", lambda: print("reclaim"))]
    def _get_power_state(self, instance): return state["domain"]
    def _init_instance(self, context, instance): print("init")
    def _sync_instance_power_state(self, context, instance): print("sync")
    def _get_instances_on_driver(self): return [instance]
    def periodic_tasks(self, context): [task() for _, task in self._periodic_tasks]
def main():
    manager = Service.manager = Manager()
    Service().start()
    manager._init_instance(None, instance)
    manager._sync_instance_power_state(None, instance)
    [print("destroy") for _ in manager._get_instances_on_driver()]
    manager.periodic_tasks(None)
    manager.driver.manage_image_cache(None, [instance])
    print(instance.locked_by, instance.system_metadata.get("locked_reason", "")[:6])
sys.modules["nova.cmd.compute"].main = main
`;
const reason = /^reason='(.*)'$/m.exec(readFileSync('src/machines/openstack/backup/scripts/import.sh', 'utf8'))?.[1];
const [allActions, stillLocked] = ['init\nsync\ndestroy\nreclaim\n', 'admin Locked\n'];

it.each([
  { record: 'active', domain: 1, reason, output: `${allActions}None \n` },
  {
    record: 'stopped',
    domain: 4,
    reason: `${reason}; previous lock: owner: mine`,
    output: `${allActions}owner mine\n`,
  },
  { record: 'active', domain: 0, reason: 'other', output: `${allActions}admin other\n` },
  { record: 'active', domain: 0, reason, output: stillLocked },
  { record: 'active', domain: 4, reason, output: stillLocked },
  { record: 'active', volume: 'detached', domain: 1, reason, output: stillLocked },
  { record: 'stopped', domain: 1, reason, output: stillLocked },
  { record: 'active', task: 'deleting', domain: 1, reason, output: stillLocked },
])(
  'nova-compute acts on a restored instance only if its domain matches: $record $task, power state $domain',
  async (row) => {
    const program = fakeNova + restoredInstance + launcherWith('nova-restored-instances');
    const result = await runLauncher(program, 'nova-compute', { ...row, nodes: {} });
    expect(result).toMatchObject({ code: 0, stderr: '', stdout: row.output });
  },
);

const [ownUuid, otherUuid] = ['7d2c4a0e-5a3b-4f7e-9a51-0d0f3c1b2a44', '0c9d4f0e-6f0f-4a55-9d3c-5b2f3f6f1a77'];

it.each([
  { isShared: true, owner: ownUuid, isCleaned: true },
  { isShared: true, owner: otherUuid, isCleaned: false },
  { isShared: false, owner: otherUuid, isCleaned: true },
])('nova-compute keeps the shared image cache for the disk of an unlisted instance: %o', async (row) => {
  const directory = mkdtempSync(join(tmpdir(), 'instances-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  mkdirSync(join(directory, row.owner));
  writeFileSync(join(directory, row.owner, 'disk'), '');
  const mount = 'os.path.ismount = lambda _: state["isShared"]\n';
  const program = fakeNova + restoredInstance + mount + launcherWith('nova-restored-instances');
  const state = { ...row, directory, uuid: ownUuid, domains: [], record: 'active', domain: 1, reason, nodes: {} };
  const stdout = `${allActions}${row.isCleaned ? 'purge\n' : ''}None \n`;
  expect(await runLauncher(program, 'nova-compute', state)).toMatchObject({ code: 0, stderr: '', stdout });
});

/** Replaces Cinder with a service that sends two heartbeats. It prints each capability report and its readiness. */
const fakeCinder = `import json, os, sys
from types import SimpleNamespace as Object
state = json.loads(os.environ["STATE"])
def print_readiness(event):
    print(event, "ready" if os.listdir(os.environ["HEARTBEAT_DIRECTORY"]) else "unready")
class Service:
    host, model_disconnected = "cinder", False
    manager = Object(is_working=lambda: state["isWorking"])
    def report_state(self):
        pass
if state["service"] != "scheduler":
    Service.manager.publish_service_capabilities = lambda context: print_readiness("report:")
def main():
    for _ in range(2):
        Service().report_state()
    print_readiness("end:")
sys.modules["cinder"] = Object(service=Object(Service=Service), context=Object(get_admin_context=dict))
`;

it.each([
  { service: 'volume', isWorking: true, output: 'report: unready\nend: ready\n' },
  { service: 'volume', isWorking: false, output: 'end: unready\n' },
  { service: 'scheduler', isWorking: true, output: 'end: ready\n' },
])('cinder-$service (working=$isWorking) becomes ready only after any capability report', async (row) => {
  const program = `${fakeCinder}${loaderSource([getPatch('cinder-heartbeat').source])}main()`;
  const result = await runLauncher(program, `cinder-${row.service}`, row);
  expect(result).toMatchObject({ code: 0, stdout: row.output, stderr: '' });
});
