import { readFileSync } from 'node:fs';

/** Returns the user and system CPU seconds of a process, optionally with those of its exited children. */
export function readCpuSeconds(pid: number, includesChildren = false): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  const ticks = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .slice(11, includesChildren ? 15 : 13);
  return ticks.reduce((sum, value) => sum + Number(value), 0) / 100;
}
