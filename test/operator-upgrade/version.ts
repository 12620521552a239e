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

/** The first release that can be upgraded in place. */
const firstUpgradableRelease = '0.3.0';

/**
 * Returns the operator version before the upgrade. Defaults to the previous release, or to this version if that release
 * cannot be upgraded in place. `UPGRADE_FROM` selects another Git revision. Throws if the clone lacks the version.
 */
export function checkOutBaselineVersion(): OperatorVersion {
  const revision = process.env['UPGRADE_FROM'];
  if (revision !== undefined) return checkOutOperatorVersion(git('rev-parse', `${revision}^{commit}`), revision);
  const { version, commit } = findPreviousRelease();
  if (version.localeCompare(firstUpgradableRelease, 'en', { numeric: true }) < 0) return currentOperatorVersion;
  return checkOutOperatorVersion(commit, `version ${version}`);
}

/** Returns version 0.2.0, whose clouds cannot be upgraded in place. Throws if the clone lacks the version. */
export function checkOutIncompatibleVersion(): OperatorVersion {
  return checkOutOperatorVersion('50e30471a5c6a92a184062fecbde55bc321df326', 'version 0.2.0');
}

/**
 * Returns the release before this version, and the commit that added its heading to the changelog. The first heading
 * describes this version, whether it is released or not.
 */
function findPreviousRelease(): { version: string; commit: string } {
  // In a shallow clone, the oldest available commit appears to add every heading.
  if (git('rev-parse', '--is-shallow-repository') === 'true') {
    throw new Error('The operator upgrade tests need the full Git history. Run: git fetch --unshallow');
  }
  const version = git('show', 'HEAD:CHANGELOG.md').match(/(?<=^## )\S+/gm)?.[1];
  if (version === undefined) throw new Error('CHANGELOG.md must have a heading of the form "## VERSION (DATE)".');
  const [commit = ''] = git('log', '--reverse', '--format=%H', `-S## ${version} `, '--', 'CHANGELOG.md').split('\n');
  return { version, commit };
}

function git(...args: string[]): string {
  return execFileSync('git', args, { cwd: repositoryRoot, encoding: 'utf8' }).trim();
}

/** Extracts a commit into the cache and installs its dependencies. Throws if the clone does not contain the commit. */
export function checkOutOperatorVersion(commit: string, name: string): OperatorVersion {
  const versionsFolder = join(toolCacheDir, 'versions');
  const folder = join(versionsFolder, commit);
  if (!existsSync(folder)) extractCommit(commit, name, folder);
  installDependencies(folder);
  return { name, folder };
}

function extractCommit(commit: string, name: string, folder: string): void {
  if (!hasCommit(commit)) {
    throw new Error(
      `commit ${commit}, ${name}, is not in this clone: git fetch --unshallow, or git fetch origin ${commit}`,
    );
  }
  mkdirSync(dirname(folder), { recursive: true });
  // Extract to a temporary directory and rename it, so that an interrupted run leaves no partial tree.
  const tempFolder = mkdtempSync(`${folder}-`);
  const tree = execFileSync('git', ['archive', '--format=tar', commit], { cwd: repositoryRoot, maxBuffer: 2 ** 30 });
  execFileSync('tar', ['-x', '-C', tempFolder], { input: tree });
  renameSync(tempFolder, folder);
}

function hasCommit(commit: string): boolean {
  return spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: repositoryRoot }).status === 0;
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
