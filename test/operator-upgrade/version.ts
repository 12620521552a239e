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

/** A version of this operator that can be run: its whole tree, with what it needs to run. */
export interface OperatorVersion {
  readonly name: string;
  readonly folder: string;
}

const repositoryRoot = join(import.meta.dirname, '..', '..');

/** What is tested. */
export const currentOperatorVersion: OperatorVersion = { name: 'this version', folder: repositoryRoot };

const upgradeFrom = process.env['UPGRADE_FROM'];

/**
 * The version that the tests upgrade from: the Git tag in `UPGRADE_FROM`, such as `v0.1.0`, or else the current build.
 * Throws if the clone does not contain the tag.
 */
export const baselineOperatorVersion: OperatorVersion =
  upgradeFrom === undefined ? currentOperatorVersion : checkOutOperatorVersion(upgradeFrom, upgradeFrom);

/** The tree of a commit. */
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
  // Under its own name only when it is whole.
  const tempFolder = mkdtempSync(`${folder}-`);
  const tree = execFileSync('git', ['archive', '--format=tar', commit], { cwd: repositoryRoot, maxBuffer: 2 ** 30 });
  execFileSync('tar', ['-x', '-C', tempFolder], { input: tree });
  renameSync(tempFolder, folder);
}

function hasCommit(commit: string): boolean {
  return spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: repositoryRoot }).status === 0;
}

/** A link is made anew each time: the checkout that lent its own the last time may be gone, or have others by now. */
function installDependencies(folder: string): void {
  const modules = join(folder, 'node_modules');
  // npm writes this file last.
  if (isFolder(modules) && existsSync(join(modules, '.package-lock.json'))) return;
  if (isFolder(modules)) rmSync(modules, { recursive: true });
  if (readLockFile(folder) === readLockFile(repositoryRoot)) {
    const link = `${modules}-${process.pid}`;
    symlinkSync(realpathSync(join(repositoryRoot, 'node_modules')), link);
    renameSync(link, modules);
    return;
  }
  rmSync(modules, { force: true });
  execFileSync('npm', ['ci', '--omit=dev', '--no-audit', '--no-fund'], { cwd: folder, stdio: 'inherit' });
}

function isFolder(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
}

function readLockFile(folder: string): string {
  return readFileSync(join(folder, 'package-lock.json'), 'utf8');
}
