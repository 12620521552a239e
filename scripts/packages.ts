/** Checks what `npm ci` brings, by package-lock.json: under which licences it is, and what would run while it is installed. */
import { readFileSync } from 'node:fs';

interface LockfilePackage {
  readonly license?: string;
  /** Needed to work on this repository only: not in the operator's image. */
  readonly dev?: boolean;
  readonly hasInstallScript?: boolean;
}

/** What may be in the operator's image. */
const runtimeLicenses = ['MIT', 'Apache-2.0', 'ISC', 'BSD-3-Clause', 'PSF-2.0', 'Unlicense', '0BSD'];
/** What tools may be besides. */
const devOnlyLicenses = ['MPL-2.0', 'EPL-2.0 OR GPL-3.0-or-later'];
/** Packages with scripts that would run at installation, and why they are not needed. `allowScripts` in package.json denies each. */
const reviewedInstallScripts: Readonly<Record<string, string>> = {
  esbuild: 'it only makes its start a little faster',
};

/** What nobody has agreed to, and what was agreed to and is not there any more. */
export function findPackagePolicyViolations(
  packages: Readonly<Record<string, LockfilePackage>>,
  allowScripts: Readonly<Record<string, boolean>>,
): string[] {
  const installed = Object.entries(packages)
    .filter(([path]) => path !== '')
    .map(([path, details]) => ({ name: path.slice(path.lastIndexOf('node_modules/') + 13), ...details }));
  const problems: string[] = [];
  for (const { name, license = 'none', dev = false, hasInstallScript = false } of installed) {
    if (!runtimeLicenses.includes(license) && !(dev && devOnlyLicenses.includes(license)))
      problems.push(`${name} is under ${license}, which is not agreed to for ${dev ? 'a tool' : 'what is shipped'}`);
    if (!hasInstallScript) continue;
    if (!(name in reviewedInstallScripts))
      problems.push(`${name} wants to run a script when it is installed, which nobody has read`);
    if (allowScripts[name] !== false) problems.push(`${name} may run its script: \`npm install-scripts deny ${name}\``);
  }
  for (const license of [...runtimeLicenses, ...devOnlyLicenses])
    if (installed.every((entry) => entry.license !== license)) problems.push(`nothing is under ${license} any more`);
  for (const name of Object.keys(reviewedInstallScripts))
    if (!installed.some((entry) => entry.name === name && entry.hasInstallScript === true))
      problems.push(`${name} has no script any more`);
  return problems;
}

if (process.argv[1] === import.meta.filename) {
  const readJson = (file: string): unknown => JSON.parse(readFileSync(file, 'utf8'));
  const { packages } = readJson('package-lock.json') as { packages: Record<string, LockfilePackage> };
  const { allowScripts = {} } = readJson('package.json') as { allowScripts?: Record<string, boolean> };
  const problems = findPackagePolicyViolations(packages, allowScripts);
  for (const problem of problems) console.error(`${problem}. The allowlists are in scripts/packages.ts`);
  if (problems.length > 0) process.exitCode = 1;
  else
    console.log(`${Object.keys(packages).length - 1} packages checked: all licenses and install scripts are allowed`);
}
