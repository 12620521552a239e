import { execFileSync } from 'node:child_process';
import { toolPath } from '../support/tools.ts';

export const chart = 'charts/openstack-operator';
export const release = 'openstack-operator';

const program = toolPath('helm');

/** Runs Helm and returns its standard output. Throws if Helm exits with an error. */
export function runHelm(...args: string[]): string {
  const { KUBECONFIG: _, ...env } = process.env;
  return execFileSync(program, args, { encoding: 'utf8', env, stdio: 'pipe' });
}
