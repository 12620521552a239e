import { expect, it } from 'vitest';
import { evacuateScript } from '../../src/tools/cli/commands/evacuate/evacuate.ts';
import { runSubprocess, virtualTime } from './subprocess.ts';
import { programSource } from '../support/programs.ts';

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
  const program = virtualTime + fakeSdk + programSource(evacuateScript);
  const env = { HOST: 'old', STATES: JSON.stringify(states) };
  const result = await runSubprocess([process.env['TEST_PYTHON'] ?? '', '-c', program], '', env);
  expect(result).toEqual({ code, stdout: expect.stringContaining(output), stderr: '' });
});

/**
 * Replaces openstacksdk with a cloud that has one instance for each status in `$STATUSES`. As in Nova, an evacuation needs
 * one of three statuses, and boots a failed instance. It fails with `$FAULT` if it overlaps another one, or if `$ALWAYS`
 * is set. All instances have the power state `$POWER`. Each accepted action is printed.
 */
const fakeGroup = `import os, sys
from types import SimpleNamespace as Object
HOST, TASK = "OS-EXT-SRV-ATTR:host", "OS-EXT-STS:task_state"
cloud = [{"id": str(id), "name": "a", HOST: "old", TASK: None, "status": status,
    "OS-EXT-STS:power_state": int(os.environ.get("POWER", "1"))}
    for id, status in enumerate(os.environ["STATUSES"].split())]
def finish_evacuations():
    running = [each for each in cloud if each[TASK]]
    for each in running:
        if running[1:] or os.environ["ALWAYS"]:
            each.update({TASK: None, "status": "ERROR", "fault": {"message": os.environ["FAULT"]}})
        else:
            each.update({TASK: None, HOST: "new", "status": each["status"].replace("ERROR", "ACTIVE")})
def request(path, method, json, **_):
    body = {"services": [{"state": "down"}], "servers": [] if "marker" in path else [{**each} for each in cloud]}
    if (id := path.split("/")[-1]).isdigit():
        finish_evacuations()
        body = {"server": cloud[int(id)]}
    if method == "POST":
        server, (action,) = cloud[int(path.split("/")[2])], json
        if action == "evacuate" and server["status"] not in ("ACTIVE", "SHUTOFF", "ERROR"):
            return Object(ok=False, text="conflict")
        server.update({"evacuate": {TASK: "rebuilding"}, "os-resetState": {"status": "ERROR"}, "os-stop": {}}[action])
        print(action, server["id"], file=sys.stderr)
    return Object(ok=True, json=lambda: body)
sys.modules["openstack"] = Object(
    connect=lambda **_: Object(compute=Object(request=request)), exceptions=Object(raise_from_response=bool))
`;
const groupConflict = 'Anti-affinity instance group policy was violated';

it.each([
  {
    behavior: 'retries the losers of an anti-affinity race one at a time, and stops one that was stopped',
    env: { STATUSES: 'SHUTOFF ACTIVE' },
    actions: ['evacuate 0', 'evacuate 1', 'evacuate 0', 'os-stop 0', 'evacuate 1'],
    code: 0,
    output: 'Evacuated 2 of 2',
  },
  {
    behavior: 'does not leave a stopped instance running after an earlier run has failed',
    env: { STATUSES: 'ERROR', POWER: '4' },
    actions: ['evacuate 0', 'os-stop 0'],
    code: 0,
    output: 'was stopped before',
  },
  {
    behavior: 'leaves an instance running that ran before an earlier run failed',
    env: { STATUSES: 'ERROR' },
    actions: ['evacuate 0'],
    code: 0,
    output: 'is ACTIVE on new',
  },
  {
    behavior: 'gives up after three retries',
    env: { STATUSES: 'ACTIVE', ALWAYS: 'true' },
    actions: Array.from({ length: 4 }, () => 'evacuate 0'),
    code: 1,
    output: `was not evacuated: ${groupConflict}`,
  },
  {
    behavior: 'does not retry other failures',
    env: { STATUSES: 'ACTIVE', ALWAYS: 'true', FAULT: 'No valid host was found.' },
    actions: ['evacuate 0'],
    code: 1,
    output: 'No valid host',
  },
  {
    behavior: 'leaves paused and suspended instances unchanged, and names the flag',
    env: { STATUSES: 'PAUSED SUSPENDED ACTIVE' },
    actions: ['evacuate 2'],
    code: 1,
    output: '--restart-paused',
  },
  {
    behavior: 'boots a paused instance on request',
    env: { STATUSES: 'PAUSED', RESTART_PAUSED: 'true' },
    actions: ['os-resetState 0', 'evacuate 0'],
    code: 0,
    output: 'is ACTIVE on new',
  },
])('evacuate $behavior', async ({ env, actions, code, output }) => {
  const command = [process.env['TEST_PYTHON'] ?? '', '-c', virtualTime + fakeGroup + programSource(evacuateScript)];
  const result = await runSubprocess(command, '', { HOST: 'old', ALWAYS: '', FAULT: groupConflict, ...env });
  expect(result).toEqual({ code, stdout: expect.stringContaining(output), stderr: `${actions.join('\n')}\n` });
});
