#!/usr/bin/env node
/**
 * The entry point of the built kubectl plugin. It runs the bundle with a V8 code cache (ADR 52). The cache depends on
 * the user's version of Node.js, so the first run creates it. The plugin also works if the cache cannot be written.
 */
import * as fs from 'node:fs';
import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { Script } from 'node:vm';

/** The text of the bundle and its SHA-256 hash. The build inlines both. */
declare const BUNDLE: string, BUNDLE_HASH: string;

// V8 compares only the length of the source, so the name must identify the bundle.
const cacheName = `${BUNDLE_HASH}-${process.version}`;

const cachedData = tryCache(readCache);
const script = new Script(BUNDLE, { filename: 'kubectl-openstack', cachedData });
(script.runInThisContext() as (load: NodeJS.Require) => void)(require);
// Write the cache after the top-level code has run, so that it includes the functions that this code calls.
if (cachedData === undefined || script.cachedDataRejected === true) tryCache(writeCache);

/** Calls `access` with the cache directory. Returns undefined if there is no such directory, or if `access` throws. */
function tryCache<T>(access: (directory: string) => T): T | undefined {
  try {
    // A relative path would load code from the working directory, which may be an untrusted checkout.
    const root = [process.env['XDG_CACHE_HOME'] ?? '', join(homedir(), '.cache')].find((path) => isAbsolute(path));
    return root === undefined ? undefined : access(join(root, 'kubectl-openstack'));
  } catch {
    return undefined;
  }
}

/** The cache is executable code, so no other user must be able to change it. */
function isPrivate({ uid, mode }: fs.Stats): boolean {
  return uid === process.getuid?.() && (mode & 0o022) === 0;
}

function readCache(directory: string): Buffer | undefined {
  // Check the open file instead of its path, so that the file cannot be replaced after the check.
  const file = fs.openSync(join(directory, cacheName), fs.constants.O_NOFOLLOW | fs.constants.O_NONBLOCK);
  try {
    return isPrivate(fs.fstatSync(file)) ? fs.readFileSync(file) : undefined;
  } finally {
    fs.closeSync(file);
  }
}

function writeCache(directory: string): void {
  fs.mkdirSync(directory, { recursive: true, mode: 0o700 });
  // With `sudo`, the directory can belong to the calling user.
  if (!isPrivate(fs.lstatSync(directory))) return;
  // Delete the caches of other versions.
  for (const name of fs.readdirSync(directory)) if (/^[\da-f]{64}-v/.test(name)) fs.unlinkSync(join(directory, name));
  const tempFile = join(directory, `${cacheName}.${process.pid}`);
  fs.writeFileSync(tempFile, script.createCachedData(), { mode: 0o600, flag: 'wx', flush: true });
  fs.renameSync(tempFile, join(directory, cacheName));
}
