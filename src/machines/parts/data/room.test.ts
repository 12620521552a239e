import { expect, it } from 'vitest';
import { mentioning } from '../../../../test/support/messages.ts';
import { Shell } from '../../../../test/support/shell.ts';
import { roomAt } from './room.ts';

it.each([
  { what: 'a volume of 10 GiB with 400 MiB free', kib: 10_485_760, free: 409_600, status: 1 },
  { what: 'a volume of 10 GiB with 1 GiB free', kib: 10_485_760, free: 1_048_576, status: 0 },
  { what: 'a volume of 1 TiB with 2 GiB free', kib: 1_073_741_824, free: 2_097_152, status: 0 },
])('$what is told: $status', ({ kib, free, status }) => {
  const df = `echo "Filesystem 1024-blocks Used Available Capacity Mounted on"; echo "/dev/x ${kib} 1 ${free} 1% /data"`;
  const ended = new Shell({ df }).run(roomAt('/data'));
  expect(ended.status).toBe(status);
  expect(ended.stdout).toEqual(status === 0 ? '' : mentioning(400, 10240, 'spec.storage.size'));
});
