import { existsSync, readFileSync } from 'node:fs';

/** Returns the user and system CPU seconds of a process, optionally with those of its exited children. */
export function readCpuSeconds(pid: number, includesChildren = false): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  const ticks = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .slice(11, includesChildren ? 15 : 13);
  return ticks.reduce((sum, value) => sum + Number(value), 0) / 100;
}

/** Returns the CPU seconds of a top-level cgroup of version 1 or 2. */
export function readCgroupCpuSeconds(name: string): number {
  const v1 = `/sys/fs/cgroup/cpuacct/${name}/cpuacct.usage`;
  if (existsSync(v1)) return Number(readFileSync(v1, 'utf8')) / 1e9;
  return Number(/usage_usec (\d+)/.exec(readFileSync(`/sys/fs/cgroup/${name}/cpu.stat`, 'utf8'))?.[1]) / 1e6;
}
