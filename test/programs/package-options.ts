import { execFileSync } from 'node:child_process';
import { runSubprocess } from './subprocess.ts';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';

const releases = Object.keys(supportedReleases);
export const oldestAndNewestRelease = [releases[0] ?? '', releases.at(-1) ?? ''];

export type OsloOptionName = readonly [section: string, key: string];

/**
 * The oslo.config options of a Python package. Each entry holds the section, the key, a secret flag and a multi-valued
 * flag. It also lists the options that the default value may reference.
 */
export type PackageOptionList = readonly (readonly [
  ...OsloOptionName,
  isSecret: boolean,
  isMultiValued: boolean,
  defaultReferences: readonly OsloOptionName[],
])[];

/** Returns the path of a Python interpreter with the packages of the given OpenStack release. */
export function pythonPathForRelease(release: string): string {
  const args = ['cluster/python.sh', `cluster/images/releases/${release}.txt`];
  return execFileSync('bash', args, { stdio: ['ignore', 'pipe', 'inherit'] })
    .toString()
    .trim();
}

/** Lists the oslo.config options of a service's package by running options.py. */
export async function listPackageOptions(release: string, service: string): Promise<PackageOptionList> {
  const command = [pythonPathForRelease(release), new URL('options.py', import.meta.url).pathname, service];
  const { code, stdout, stderr } = await runSubprocess(command);
  if (code !== 0) throw new Error(`options.py ${service} of ${release} exited with code ${code}: ${stderr}`);
  const options = JSON.parse(stdout) as PackageOptionList;
  if (options.length === 0) throw new Error(`${release} has no options of ${service}: is its package in the list?`);
  return options;
}
