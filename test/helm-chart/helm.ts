import { execFileSync } from 'node:child_process';
import { toolPath } from '../support/tools.ts';

export const chartPath = 'charts/openstack-operator';
export const helmReleaseName = 'openstack-operator';

const helmPath = toolPath('helm');

/** Runs Helm and returns its standard output. Throws if Helm exits with an error. */
export function runHelm(...args: string[]): string {
  const { KUBECONFIG: _, ...env } = process.env;
  return execFileSync(helmPath, args, { encoding: 'utf8', env, stdio: 'pipe', maxBuffer: 2 ** 26 });
}
