import { expect, it } from 'vitest';
import { mentioning } from '../../../../test/support/messages.ts';
import { ShellScriptRunner } from '../../../../test/support/shell.ts';
import { diskSpaceProbeScript } from './disk-space-probe.ts';
import { shellCommand } from '../../engine/asset.ts';

it.each([
  { description: 'a volume of 10 GiB with 400 MiB free', totalKiB: 10_485_760, freeKiB: 409_600, status: 1 },
  { description: 'a volume of 10 GiB with 1 GiB free', totalKiB: 10_485_760, freeKiB: 1_048_576, status: 0 },
  { description: 'a volume of 1 TiB with 2 GiB free', totalKiB: 1_073_741_824, freeKiB: 2_097_152, status: 0 },
])('the disk space probe exits with $status for $description', ({ totalKiB, freeKiB, status }) => {
  const df = `echo "Filesystem 1024-blocks Used Available Capacity Mounted on"; echo "/dev/x ${totalKiB} 1 ${freeKiB} 1% /data"`;
  const result = new ShellScriptRunner({ df }).runCommand(
    shellCommand(diskSpaceProbeScript, '/data', 'echo', 'next check'),
  );
  expect(result.status).toBe(status);
  expect(result.stdout).toEqual(status === 0 ? 'next check\n' : mentioning(400, 10240, 'spec.storage.size'));
});
