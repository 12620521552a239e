import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { computeLauncher } from '../../src/machines/kinds/nova/heartbeat.ts';
import { runSubprocess } from './subprocess.ts';

/** Replaces Nova with a service that sends one heartbeat. `$STATE` has the attributes that the launcher reads. */
const fakeNova = `import json, os, sys
from types import SimpleNamespace as Object
state = json.loads(os.environ["STATE"])
class Driver:
    def _report_state(self, service):
        service.model_disconnected = not state["isHeartbeatStored"]
service = Object(manager=Object(rt=Object(compute_nodes=state["nodes"])))
sys.modules["nova.cmd.compute"] = Object(main=lambda: Driver()._report_state(service))
sys.modules["nova.servicegroup"] = Object(api=Object())
sys.modules["nova.servicegroup.drivers"] = Object(db=Object(DbDriver=Driver), mc=Object(MemcachedDriver=Driver))
`;

it.each([
  { isHeartbeatStored: true, nodes: { node1: {} }, isReady: true },
  { isHeartbeatStored: false, nodes: { node1: {} }, isReady: false },
  { isHeartbeatStored: true, nodes: {}, isReady: false },
])('reports ready=$isReady with a stored heartbeat=$isHeartbeatStored and the nodes $nodes', async (row) => {
  const directory = mkdtempSync(join(tmpdir(), 'launcher-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const env = { HEARTBEAT_FILE: join(directory, 'heartbeat'), STATE: JSON.stringify(row) };
  const program = fakeNova + Object.values(computeLauncher.files).flat().join('');
  const result = await runSubprocess([process.env['TEST_PYTHON'] ?? '', '-c', program, 'nova-compute'], '', env);
  expect(result).toMatchObject({ code: 0, stderr: '' });
  expect(existsSync(env.HEARTBEAT_FILE)).toBe(row.isReady);
});
