import { execFileSync } from 'node:child_process';
import { run } from './program.ts';

export type Place = readonly [section: string, key: string];

/**
 * The options of a package, whether it calls them secret, whether they may stand in a file several times, and where those
 * may stand that their default is made of.
 */
export type Listed = readonly (readonly [...Place, isSecret: boolean, isManifold: boolean, madeOf: readonly Place[]])[];

/** The Python that has the packages of a release of OpenStack. */
export function pythonOf(release: string): string {
  const args = ['cluster/python.sh', `cluster/images/releases/${release}.txt`];
  return execFileSync('bash', args, { stdio: ['ignore', 'pipe', 'inherit'] })
    .toString()
    .trim();
}

/** What options.py says of the package of a service. */
export async function optionsOf(release: string, service: string): Promise<Listed> {
  const program = [pythonOf(release), new URL('options.py', import.meta.url).pathname, service];
  const { code, stdout, stderr } = await run(program);
  if (code !== 0) throw new Error(`options.py ${service} of ${release} ended with ${code}: ${stderr}`);
  const found = JSON.parse(stdout) as Listed;
  if (found.length === 0) throw new Error(`${release} has no options of ${service}: is its package in the list?`);
  return found;
}
