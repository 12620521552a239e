import { execFileSync, spawnSync } from 'node:child_process';
import {
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { cache } from '../support/tools.ts';

/** A version of this operator that can be run: its whole tree, with what it needs to run. */
export interface Version {
  readonly name: string;
  readonly folder: string;
}

const here = join(import.meta.dirname, '..', '..');

/** What is tested. */
export const current: Version = { name: 'this version', folder: here };

const upgradeFrom = process.env['UPGRADE_FROM'];

/**
 * The version that the tests upgrade from: the Git tag in `UPGRADE_FROM`, such as `v0.1.0`, or else the current build.
 * Throws if the clone does not contain the tag.
 */
export const baseline: Version = upgradeFrom === undefined ? current : versionOf(upgradeFrom, upgradeFrom);

/** The tree of a commit. */
export function versionOf(commit: string, name: string): Version {
  const kept = join(cache, 'versions');
  const folder = join(kept, commit);
  if (!existsSync(folder)) takeOut(commit, name, folder);
  furnish(folder);
  return { name, folder };
}

function takeOut(commit: string, name: string, folder: string): void {
  if (!isThere(commit)) {
    throw new Error(
      `commit ${commit}, ${name}, is not in this clone: git fetch --unshallow, or git fetch origin ${commit}`,
    );
  }
  mkdirSync(dirname(folder), { recursive: true });
  // Under its own name only when it is whole.
  const making = mkdtempSync(`${folder}-`);
  const tree = execFileSync('git', ['archive', '--format=tar', commit], { cwd: here, maxBuffer: 2 ** 30 });
  execFileSync('tar', ['-x', '-C', making], { input: tree });
  renameSync(making, folder);
}

function isThere(commit: string): boolean {
  return spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: here }).status === 0;
}

/** A link is made anew each time: the checkout that lent its own the last time may be gone, or have others by now. */
function furnish(folder: string): void {
  const modules = join(folder, 'node_modules');
  // npm writes this file last.
  if (isFolder(modules) && existsSync(join(modules, '.package-lock.json'))) return;
  if (isFolder(modules)) rmSync(modules, { recursive: true });
  if (lockOf(folder) === lockOf(here)) {
    const link = `${modules}-${process.pid}`;
    symlinkSync(realpathSync(join(here, 'node_modules')), link);
    renameSync(link, modules);
    return;
  }
  rmSync(modules, { force: true });
  execFileSync('npm', ['ci', '--omit=dev', '--no-audit', '--no-fund'], { cwd: folder, stdio: 'inherit' });
}

function isFolder(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
}

function lockOf(folder: string): string {
  return readFileSync(join(folder, 'package-lock.json'), 'utf8');
}
