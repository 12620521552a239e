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
import { toolCacheDir } from '../support/tools.ts';

/** A runnable version of the operator: a source tree with its dependencies installed. */
export interface OperatorVersion {
  readonly name: string;
  readonly folder: string;
}

const repositoryRoot = join(import.meta.dirname, '..', '..');

/** The version under test, which is the working tree. */
export const currentOperatorVersion: OperatorVersion = { name: 'this version', folder: repositoryRoot };

/** The commit of version 0.3.0, the oldest release that users can upgrade in place. A later release does not replace it. */
export const baselineCommit = 'fa362c82ed61b2163ecebdba5d4625ac6671f4d2';

/**
 * Returns the operator version before the upgrade. Defaults to version 0.3.0. `UPGRADE_FROM` selects another Git
 * revision. Throws if the clone lacks the version.
 */
export function checkOutBaselineVersion(): OperatorVersion {
  const revision = process.env['UPGRADE_FROM'];
  if (revision === undefined) return checkOutOperatorVersion(baselineCommit, 'version 0.3.0');
  return checkOutOperatorVersion(git('rev-parse', `${revision}^{commit}`).toString().trim(), revision);
}

/** Returns version 0.2.0, whose clouds cannot be upgraded in place. Throws if the clone lacks the version. */
export function checkOutIncompatibleVersion(): OperatorVersion {
  return checkOutOperatorVersion('50e30471a5c6a92a184062fecbde55bc321df326', 'version 0.2.0');
}

function git(...args: string[]): Buffer {
  return execFileSync('git', args, { cwd: repositoryRoot, maxBuffer: 2 ** 30 });
}

/** Extracts a commit into the cache and installs its dependencies. Throws if the clone does not contain the commit. */
export function checkOutOperatorVersion(commit: string, name: string): OperatorVersion {
  const folder = join(toolCacheDir, 'versions', commit);
  if (!existsSync(folder)) cacheCommit(commit, folder);
  installDependencies(folder);
  return { name, folder };
}

function cacheCommit(commit: string, folder: string): void {
  mkdirSync(dirname(folder), { recursive: true });
  // Extract to a temporary directory and rename it, so that an interrupted run leaves no partial tree.
  const tempFolder = mkdtempSync(`${folder}-`);
  try {
    extractCommit(commit, tempFolder);
    renameSync(tempFolder, folder);
  } catch (error) {
    rmSync(tempFolder, { recursive: true });
    // Another test process may have extracted the same commit in the meantime.
    if (!existsSync(folder)) throw error;
  }
}

/** Writes the `paths` of a commit, or all of its files, to `folder`. Throws if the clone does not contain the commit. */
export function extractCommit(commit: string, folder: string, ...paths: string[]): void {
  if (spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: repositoryRoot }).status !== 0)
    throw new Error(`The commit ${commit} is not in this clone. Run: git fetch --unshallow`);
  execFileSync('tar', ['-x', '-C', folder], { input: git('archive', '--format=tar', commit, ...paths) });
}

/**
 * Provides `node_modules` in `folder`. If the lock files match, `folder` gets a symlink to this checkout's
 * `node_modules`. Every run recreates the symlink, because the old target may be gone or changed.
 */
function installDependencies(folder: string): void {
  const modules = join(folder, 'node_modules');
  // Reuses a complete installation. npm writes `.package-lock.json` last, so the file shows that the installation
  // finished.
  if (isFolder(modules) && existsSync(join(modules, '.package-lock.json'))) return;
  if (isFolder(modules)) rmSync(modules, { recursive: true });
  if (readLockFile(folder) === readLockFile(repositoryRoot)) {
    const link = `${modules}-${process.pid}`;
    symlinkSync(realpathSync(join(repositoryRoot, 'node_modules')), link);
    renameSync(link, modules);
    return;
  }
  rmSync(modules, { force: true });
  execFileSync('npm', ['ci', '--no-audit', '--no-fund'], { cwd: folder, stdio: 'inherit' });
}

function isFolder(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
}

function readLockFile(folder: string): string {
  return readFileSync(join(folder, 'package-lock.json'), 'utf8');
}
