import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { computeLauncher } from '../../src/machines/kinds/nova/compute-launcher.ts';
import { runSubprocess } from './subprocess.ts';

/** Runs the launcher `program` with `state` as JSON in `$STATE`. Returns its output and its heartbeat files. */
async function runLauncher(program: string, service: string, state: object) {
  const directory = mkdtempSync(join(tmpdir(), 'launcher-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const env = {
    HEARTBEAT_DIRECTORY: directory,
    HEARTBEAT_FILE: join(directory, 'heartbeat'),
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
sys.modules["nova"] = Object(service=Object(Service=Service), utils=Object(), exception=Object(InstanceNotFound=KeyError))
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
    const program = fakeNova + Object.values(computeLauncher.files).flat().join('');
    const heartbeats = row.isReady ? ['heartbeat'] : [];
    expect(await runLauncher(program, 'nova-compute', row)).toMatchObject({ code: 0, stderr: '', heartbeats });
  },
);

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
Service.manager = Object(_set_instance_obj_error_state=lambda instance, clean_task_state: print("ERROR"))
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
  const program = fakeNova + unclaimedInstance + Object.values(computeLauncher.files).flat().join('');
  const result = await runLauncher(program, 'nova-compute', { ...row, nodes: {} });
  expect(result).toMatchObject({ code: 0, stderr: '', stdout: row.output });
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
sys.modules["cinder.cmd." + state["service"]] = Object(main=main)
sys.modules["cinder"] = Object(service=Object(Service=Service), utils=Object(), context=Object(get_admin_context=dict))
`;

it.each([
  { service: 'volume', isWorking: true, output: 'report: unready\nend: ready\n' },
  { service: 'volume', isWorking: false, output: 'end: unready\n' },
  { service: 'scheduler', isWorking: true, output: 'end: ready\n' },
])('cinder-$service (working=$isWorking) becomes ready only after any capability report', async (row) => {
  const program = fakeCinder + readFileSync('src/machines/kinds/cinder/scripts/run_service.py', 'utf8');
  const result = await runLauncher(program, `cinder-${row.service}`, row);
  expect(result).toMatchObject({ code: 0, stdout: row.output, stderr: '' });
});
