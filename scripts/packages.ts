/** Checks the licenses and install scripts of all packages in package-lock.json against allowlists. */
import { readFileSync } from 'node:fs';

interface LockfilePackage {
  readonly license?: string;
  /** True for a development dependency, which is not included in the operator image. */
  readonly dev?: boolean;
  readonly hasInstallScript?: boolean;
  /** True for a link to a folder of this repository. */
  readonly link?: boolean;
}

/** Licenses that are allowed in the operator image. */
const runtimeLicenses = ['MIT', 'Apache-2.0', 'ISC', 'BSD-3-Clause', 'PSF-2.0', 'Unlicense', '0BSD'];
/** Additional licenses that are allowed for development dependencies. */
const devOnlyLicenses = ['MPL-2.0'];
/**
 * Explains, by package name, why each install script is unnecessary. `allowScripts` in package.json must deny each of
 * these scripts.
 */
const reviewedInstallScripts: Readonly<Record<string, string>> = {
  esbuild: 'the script only reduces the startup time slightly',
};

/** Returns one message for each unapproved license, unapproved install script and unused allowlist entry. */
export function findPackagePolicyViolations(
  packages: Readonly<Record<string, LockfilePackage>>,
  allowScripts: Readonly<Record<string, boolean>>,
): string[] {
  const installed = Object.entries(packages)
    .filter(([path, { link }]) => path.includes('node_modules/') && link !== true)
    .map(([path, details]) => ({ name: path.slice(path.lastIndexOf('node_modules/') + 13), ...details }));
  const problems: string[] = [];
  for (const { name, license = 'none', dev = false, hasInstallScript = false } of installed) {
    if (!runtimeLicenses.includes(license) && !(dev && devOnlyLicenses.includes(license)))
      problems.push(
        `${name} has the license ${license}, which is not allowed for ${dev ? 'development' : 'runtime'} dependencies`,
      );
    if (!hasInstallScript) continue;
    if (!(name in reviewedInstallScripts)) problems.push(`${name} has an install script that has not been reviewed`);
    if (allowScripts[name] !== false)
      problems.push(
        `${name} is allowed to run its install script. To deny it, run \`npm install-scripts deny ${name}\``,
      );
  }
  for (const license of [...runtimeLicenses, ...devOnlyLicenses])
    if (installed.every((entry) => entry.license !== license))
      problems.push(`No package uses the allowed license ${license}`);
  for (const name of Object.keys(reviewedInstallScripts))
    if (!installed.some((entry) => entry.name === name && entry.hasInstallScript === true))
      problems.push(`${name} no longer has an install script`);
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
