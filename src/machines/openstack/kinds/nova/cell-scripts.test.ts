import { readdirSync, readFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ShellScriptRunner } from '../../../../../test/support/shell.ts';
import { asset } from '../../../engine/asset.ts';

const migrateSchemasScript = asset(import.meta.url, 'scripts/migrate_schemas.sh');
const discoverComputeHostsScript = asset(import.meta.url, 'scripts/discover_hosts.sh');
const novaManageStub = readFileSync('test/support/nova-manage.sh', 'utf8');
/** Stub for `sleep` that returns immediately and registers the next pending compute host. */
const sleepStub = `[ -f "$STATE/pending" ] || exit 0
head -n 1 "$STATE/pending" >>"$STATE/registered"
tail -n +2 "$STATE/pending" >"$STATE/rest"; mv "$STATE/rest" "$STATE/pending"`;

/** Stub for `python3` that ignores `manage_batch.py` and runs each `+`-separated `nova-manage` command. */
const pythonStub = `shift
set -f
rest=$*
while :; do
  command=\${rest%% + *}
  nova-manage --config-file /etc/nova/nova.conf $command
  [ "$command" != "$rest" ] || exit 0
  rest=\${rest#* + }
done`;

let shell: ShellScriptRunner;
beforeEach(
  () => void (shell = new ShellScriptRunner({ 'nova-manage': novaManageStub, python3: pythonStub, sleep: sleepStub })),
);
afterEach(() => shell.dispose());

const run = (script: string, env: Record<string, string> = {}) =>
  shell.run(`set -- manage_batch.py\n${script}`, { '/var/lib/kolla/venv/bin/python3': 'python3' }, env);

describe('Nova schema script', () => {
  it('migrates all three databases, including cell0, which Nova silently skips unless it is mapped', () => {
    expect(run(migrateSchemasScript, { CELL0_DATABASE: 'a__nova_cell0' }).status).toBe(0);
    expect(readdirSync(shell.path('tables')).toSorted()).toEqual(['a__nova_cell0', 'nova', 'nova_api']);
  });

  it('is idempotent', () => {
    for (const _ of [1, 2])
      expect(run(migrateSchemasScript, { CELL0_DATABASE: 'nova_cell0' })).toMatchObject({ status: 0 });
    expect(shell.lines('cells')).toHaveLength(1);
  });
});

describe('host discovery script', () => {
  const scriptWithShortTimeout = discoverComputeHostsScript.replace('-lt 90', '-lt 4');
  const discover = (...hosts: string[]) => run(scriptWithShortTimeout, { CELL_UUID: 'u1', HOSTS: hosts.join(' ') });
  beforeEach(() => shell.write('cells', 'cell1|u1|rabbit://a|mysql://a'));

  it('maps all hosts to the cell, including hosts that register late', () => {
    shell.write('registered', 'one');
    shell.write('pending', 'two', 'three');
    expect(discover('one', 'two', 'three')).toMatchObject({ status: 0 });
    expect(shell.lines('mapped')).toEqual(['one', 'two', 'three']);
  });

  it('maps a returned host that an older Nova wrongly treats as mapped', () => {
    shell.write('registered', 'one', 'two');
    shell.write('returned', 'two');
    expect(run(discoverComputeHostsScript, { CELL_UUID: 'u1', HOSTS: 'one two' })).toMatchObject({ status: 0 });
    expect(shell.lines('mapped')).toEqual(['one', 'two']);
  });

  it('fails and names the hosts that never register', () => {
    shell.write('registered', 'node-a', 'node-b-2');
    const { status, stdout } = discover('node-a', 'node-b');
    expect({ status, named: stdout.match(/node-[\w-]+/g) }).toEqual({ status: 1, named: ['node-b'] });
  });
});
