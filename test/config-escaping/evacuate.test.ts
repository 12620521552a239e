import { expect, it } from 'vitest';
import { evacuateScript } from '../../src/cli/commands/evacuate/evacuate.ts';
import { runSubprocess, virtualTime } from './subprocess.ts';

/** Replaces openstacksdk with a cloud that has one instance. Each read returns the next entry of `$STATES`. */
const fakeSdk = `import json, os, sys
from types import SimpleNamespace as Object
states = json.loads(os.environ["STATES"])
def to_server(host, task, status):
    return {"id": "1", "name": "a", "OS-EXT-SRV-ATTR:host": host, "OS-EXT-STS:task_state": task, "status": status}
def request(path, method, **_):
    body = {"services": [{"state": "down"}], "servers": [] if "marker" in path else [to_server("old", None, "ACTIVE")]}
    if path == "/servers/1":
        body = {"server": to_server(*(states.pop(0) if states[1:] else states[0]))}
    return Object(ok=True, json=lambda: body)
sys.modules["openstack"] = Object(
    connect=lambda **_: Object(compute=Object(request=request)), exceptions=Object(raise_from_response=bool))
`;
const rebuilding = ['old', 'rebuilding', 'REBUILD'];

it.each([
  { states: [rebuilding, ['old', null, 'ACTIVE'], ['new', null, 'ACTIVE']], code: 0, output: 'is ACTIVE on new' },
  { states: [rebuilding, ['old', null, 'ACTIVE']], code: 1, output: 'was not evacuated: ACTIVE' },
  { states: [rebuilding, ['new', null, 'ERROR']], code: 1, output: 'was not evacuated: ERROR' },
])('evacuate waits for the new host, and reports that the instance $output', async ({ states, code, output }) => {
  const program = virtualTime + fakeSdk + evacuateScript;
  const env = { HOST: 'old', STATES: JSON.stringify(states) };
  const result = await runSubprocess([process.env['TEST_PYTHON'] ?? '', '-c', program], '', env);
  expect(result).toEqual({ code, stdout: expect.stringContaining(output), stderr: '' });
});
