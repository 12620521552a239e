import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { runSubprocess } from './subprocess.ts';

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
  const directory = mkdtempSync(join(tmpdir(), 'launcher-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const env = { HEARTBEAT_DIRECTORY: directory, STATE: JSON.stringify(row) };
  const program = fakeCinder + readFileSync('src/machines/kinds/cinder/scripts/run_service.py', 'utf8');
  const command = [process.env['TEST_PYTHON'] ?? '', '-c', program, `cinder-${row.service}`];
  expect(await runSubprocess(command, '', env)).toEqual({ code: 0, stdout: row.output, stderr: '' });
});
