/** Checks what `npm ci` brings, by package-lock.json: under which licences it is, and what would run while it is installed. */
import { readFileSync } from 'node:fs';

interface Package {
  readonly license?: string;
  /** Needed to work on this repository only: not in the operator's image. */
  readonly dev?: boolean;
  readonly hasInstallScript?: boolean;
}

/** What may be in the operator's image. */
const shipped = ['MIT', 'Apache-2.0', 'ISC', 'BSD-3-Clause', 'PSF-2.0', 'Unlicense', '0BSD'];
/** What tools may be besides. */
const tools = ['MPL-2.0', 'EPL-2.0 OR GPL-3.0-or-later'];
/** Packages with scripts that would run at installation, and why they are not needed. `allowScripts` in package.json denies each. */
const scripts: Readonly<Record<string, string>> = {
  esbuild: 'it only makes its start a little faster',
};

/** What nobody has agreed to, and what was agreed to and is not there any more. */
export function problemsIn(
  packages: Readonly<Record<string, Package>>,
  allowScripts: Readonly<Record<string, boolean>>,
): string[] {
  const all = Object.entries(packages)
    .filter(([path]) => path !== '')
    .map(([path, about]) => ({ name: path.slice(path.lastIndexOf('node_modules/') + 13), ...about }));
  const problems: string[] = [];
  for (const { name, license = 'none', dev = false, hasInstallScript = false } of all) {
    if (!shipped.includes(license) && !(dev && tools.includes(license)))
      problems.push(`${name} is under ${license}, which is not agreed to for ${dev ? 'a tool' : 'what is shipped'}`);
    if (!hasInstallScript) continue;
    if (!(name in scripts)) problems.push(`${name} wants to run a script when it is installed, which nobody has read`);
    if (allowScripts[name] !== false) problems.push(`${name} may run its script: \`npm install-scripts deny ${name}\``);
  }
  for (const license of [...shipped, ...tools])
    if (all.every((one) => one.license !== license)) problems.push(`nothing is under ${license} any more`);
  for (const name of Object.keys(scripts))
    if (!all.some((one) => one.name === name && one.hasInstallScript === true))
      problems.push(`${name} has no script any more`);
  return problems;
}

if (process.argv[1] === import.meta.filename) {
  const read = (file: string): unknown => JSON.parse(readFileSync(file, 'utf8'));
  const { packages } = read('package-lock.json') as { packages: Record<string, Package> };
  const { allowScripts = {} } = read('package.json') as { allowScripts?: Record<string, boolean> };
  const problems = problemsIn(packages, allowScripts);
  for (const problem of problems) console.error(`${problem}. The allowlists are in scripts/packages.ts`);
  if (problems.length > 0) process.exitCode = 1;
  else
    console.log(`${Object.keys(packages).length - 1} packages checked: all licenses and install scripts are allowed`);
}
