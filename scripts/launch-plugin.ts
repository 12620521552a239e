#!/usr/bin/env node
/**
 * The entry point of the built kubectl plugin. It runs the bundle with a V8 code cache (ADR 52). The cache depends on
 * the user's version of Node.js, so the first run creates it. The plugin also works if the cache cannot be written.
 */
import { mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { Script } from 'node:vm';

/** The text of the bundle and its SHA-256 hash. The build inlines both. */
declare const BUNDLE: string, BUNDLE_HASH: string;

const cacheDir = (): string => join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'kubectl-openstack');
// V8 compares only the length of the source, so the name must identify the bundle.
const cacheFile = (): string => join(cacheDir(), `${BUNDLE_HASH}-${process.version}`);

const cachedData = readCache();
const script = new Script(BUNDLE, { filename: 'kubectl-openstack', cachedData });
(script.runInThisContext() as (load: NodeJS.Require) => void)(require);
// Write the cache after the top-level code has run, so that it includes the functions that this code calls.
if (cachedData === undefined || script.cachedDataRejected === true) writeCache();

function readCache(): Buffer | undefined {
  try {
    // The cache is executable code. Ignore it if another user could have written it.
    const { uid, mode } = statSync(cacheFile());
    return uid === process.getuid?.() && (mode & 0o022) === 0 ? readFileSync(cacheFile()) : undefined;
  } catch {
    return undefined;
  }
}

function writeCache(): void {
  try {
    // Delete the caches of other versions.
    rmSync(cacheDir(), { recursive: true, force: true });
    mkdirSync(cacheDir(), { recursive: true, mode: 0o700 });
    const tempFile = `${cacheFile()}.${process.pid}`;
    writeFileSync(tempFile, script.createCachedData(), { mode: 0o600, flag: 'wx', flush: true });
    renameSync(tempFile, cacheFile());
  } catch {
    // The next run compiles the bundle again.
  }
}
