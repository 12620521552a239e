import { execFileSync } from 'node:child_process';
import { homedir } from 'node:os';
import { join } from 'node:path';

/** The directory for files that persist between test runs. Must match `cluster/env.sh`. */
export const toolCacheDir = join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'openstack-operator');

/** Returns the path of a tool that `cluster/tool.sh` provides, such as helm. Installs the tool if it is missing. */
export function toolPath(name: string): string {
  return execFileSync('bash', ['cluster/tool.sh', name], { encoding: 'utf8' }).trim();
}
