import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { asset } from '../../../engine/asset.ts';
import { reportResultScript } from '../../../resources/pods/result.ts';
import { readResult } from '../../../../../test/support/results.ts';

const script = reportResultScript + asset(import.meta.url, 'scripts/repeat_ovn_sync.sh');
const portWarning = 'Create port in OVN NB DB failed for port 1';

it.each([
  { warning: 'Port found in Neutron but not in OVN NB DB', times: 3, exitCode: 0, runs: 1 },
  { warning: portWarning, times: 1, exitCode: 0, runs: 2 },
  { warning: 'Adding/Updating DHCP options for subnet 1 failed in OVN NB DB', times: 2, exitCode: 0, runs: 3 },
  { warning: portWarning, times: 9, exitCode: 0, runs: 3 },
  { warning: portWarning, times: 1, exitCode: 4, runs: 1 },
])('runs the OVN sync $runs times if it logs $warning $times times and exits with $exitCode', (row) => {
  const cwd = mkdtempSync(join(tmpdir(), 'ovn-sync-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const tool = `echo run | tee -a runs; [ $(wc -l <runs) -gt ${row.times} ] || echo '${row.warning}' >&2; exit ${row.exitCode}`;
  const env = { PATH: process.env['PATH'], TMPDIR: cwd, TERMINATION_LOG: 'result' };
  const { status, stdout } = spawnSync('bash', ['-ec', script, 'bash', 'sh', '-c', tool], {
    cwd,
    env,
    encoding: 'utf8',
  });
  expect({ status, runs: stdout.match(/^run$/gm)?.length }).toEqual({ status: row.exitCode, runs: row.runs });
  expect(readResult(join(cwd, 'result'))?.params).toEqual(row.times === 9 ? { isIncomplete: true } : undefined);
  expect(stdout.includes('still missing')).toBe(row.times === 9);
});
