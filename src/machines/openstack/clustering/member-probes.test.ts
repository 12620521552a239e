import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ShellScriptRunner } from '../../../../test/support/shell.ts';
import { asset } from '../../engine/asset.ts';

let shell: ShellScriptRunner;
beforeEach(() => void (shell = new ShellScriptRunner({ 'ovs-appctl': 'cat "$STATE/raft-status"' })));
afterEach(() => shell.dispose());

describe('The probe of an OVN Raft member', () => {
  const script = asset(import.meta.url, '../kinds/ovn/scripts/raft_probe.sh');
  const runProbe = () => shell.runCommand(['sh', '-c', script], {}, { DB_NAME: 'N', DB_FILE_PREFIX: 'ovnnb' });

  it.each([
    { lines: ['Status: cluster member', 'Leader: self'], status: 0 },
    { lines: ['Status: cluster member', 'Leader: unknown'], status: 1 },
    { lines: ['Status: joining cluster', 'Leader: a1b2'], status: 1 },
  ])('exits with $status for $lines', ({ lines, status }) => {
    shell.write('raft-status', ...lines);
    expect(runProbe()).toEqual({ status, stdout: status === 0 ? '' : `${lines.join('\n')}\n` });
    expect(shell.calls()).toEqual(['ovs-appctl -t /run/ovn/ovnnb_db.ctl cluster/status N']);
  });

  it('fails if the server is not running', () => {
    expect(runProbe().status).toBe(1);
  });
});

describe('The status probe of a Galera member', () => {
  const script = asset(import.meta.url, '../kinds/mariadb/scripts/galera_status_probe.sh');
  const runProbe = () => shell.run(script, { '/run/mysqld/': '' });

  it('reports a failure once, and then waits for the status to change', () => {
    shell.addStub('sleep', 'echo Ready >"$STATE/state"');
    shell.write('state', 'No quorum');
    expect(runProbe()).toEqual({ status: 1, stdout: 'No quorum\n' });
    expect(runProbe()).toEqual({ status: 0, stdout: '' });
    expect(runProbe()).toEqual({ status: 0, stdout: '' });
    expect(shell.calls()).toEqual(['sleep 1']);
  });
});
