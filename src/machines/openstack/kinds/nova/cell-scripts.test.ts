import { readdirSync, readFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ShellScriptRunner } from '../../../../../test/support/shell.ts';
import { asset } from '../../../engine/asset.ts';

const migrateSchemasScript = asset(import.meta.url, 'scripts/migrate_schemas.sh');
const novaManageStub = readFileSync('test/support/nova-manage.sh', 'utf8');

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
beforeEach(() => void (shell = new ShellScriptRunner({ 'nova-manage': novaManageStub, python3: pythonStub })));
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
