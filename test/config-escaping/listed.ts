import { execFileSync } from 'node:child_process';
import { runSubprocess } from './program.ts';

export type OsloOptionName = readonly [section: string, key: string];

/**
 * The options of a package, whether it calls them secret, whether they may stand in a file several times, and where those
 * may stand that their default is made of.
 */
export type PackageOptionList = readonly (readonly [
  ...OsloOptionName,
  isSecret: boolean,
  isManifold: boolean,
  madeOf: readonly OsloOptionName[],
])[];

/** The Python that has the packages of a release of OpenStack. */
export function pythonPathForRelease(release: string): string {
  const args = ['cluster/python.sh', `cluster/images/releases/${release}.txt`];
  return execFileSync('bash', args, { stdio: ['ignore', 'pipe', 'inherit'] })
    .toString()
    .trim();
}

/** What options.py says of the package of a service. */
export async function listPackageOptions(release: string, service: string): Promise<PackageOptionList> {
  const command = [pythonPathForRelease(release), new URL('options.py', import.meta.url).pathname, service];
  const { code, stdout, stderr } = await runSubprocess(command);
  if (code !== 0) throw new Error(`options.py ${service} of ${release} ended with ${code}: ${stderr}`);
  const options = JSON.parse(stdout) as PackageOptionList;
  if (options.length === 0) throw new Error(`${release} has no options of ${service}: is its package in the list?`);
  return options;
}
