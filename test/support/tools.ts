import { execFileSync } from 'node:child_process';
import { homedir } from 'node:os';
import { join } from 'node:path';

/** Where everything is that outlives a run, as `cluster/env.sh` has it. */
export const toolCacheDir = join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'openstack-operator');

/** The path of a program that is built from its pinned module where it is missing: helm, registry, kube-score, kstatus. */
export function toolPath(name: string): string {
  return execFileSync('bash', ['cluster/tool.sh', name], { encoding: 'utf8' }).trim();
}
