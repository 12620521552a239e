/**
 * The `prepare` script. It builds the package when npm is about to pack it: in `npm pack`, and in an installation from
 * Git. `npm ci` also runs it, but a clone needs no build.
 */
import { execSync } from 'node:child_process';
import { existsSync, mkdirSync, realpathSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';
import manifest from '../package.json' with { type: 'json' };

const { npm_package_resolved: source = 'null', npm_config_global_prefix: prefix = '' } = process.env;

/**
 * npm installs the build tools of a Git dependency with a second npm process, which inherits `--global`. That process
 * replaces the target directory with a link to the temporary clone. Because package.json has `bundleDependencies`, npm
 * has not yet put anything else into the directory.
 */
function repairGlobalInstallation(): void {
  const target = join(prefix, process.platform === 'win32' ? '' : 'lib', 'node_modules', manifest.name);
  if (!existsSync(target) || realpathSync(target) !== process.cwd()) return;
  unlinkSync(target);
  mkdirSync(target);
}

if (source !== 'null') {
  if (!existsSync('node_modules/esbuild')) {
    if (source.includes('git-clone')) repairGlobalInstallation();
    execSync('npm ci --global=false --location=project --include=dev --ignore-scripts', { stdio: ['ignore', 2, 2] });
  }
  // `npm pack` prints the name of the package on the standard output.
  execSync('node scripts/build.ts', { stdio: ['ignore', 'ignore', 2] });
}
