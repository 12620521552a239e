#!/usr/bin/env node
/**
 * The entry point of the built kubectl plugin. It runs the bundle with a V8 code cache (ADR 25). The cache depends on
 * the user's version of Node.js, so the first run creates it. The plugin also works if the cache cannot be written.
 */
import * as fs from 'node:fs';
import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { Script } from 'node:vm';
import { brotliDecompressSync } from 'node:zlib';

/** The two compressed bundles and their SHA-256 hash. The build inlines them. */
declare const MAIN_BUNDLE: string, STATUS_BUNDLE: string, BUILD_HASH: string;

const [command = '', ...args] = process.argv.slice(2);
const isStatus = command === 'status';
/** These commands run much code that the others do not use, and a larger cache takes longer to load. */
const hasOwnCache = ['status', 'images', 'preflight'].includes(command);
const buildName = `${BUILD_HASH}-${process.version}`;
// V8 compares only the length of the source, so the name must identify the bundle.
const cacheName = `${buildName}.${hasOwnCache ? command : 'main'}`;
const markerName = `${cacheName}.extended`;
/** `ExitCode.error`. Importing it would add Commander to this launcher. */
const errorExitCode = 3;

const cachedData = tryCache(readCache);
const packed = Buffer.from(isStatus ? STATUS_BUNDLE : MAIN_BUNDLE, 'base64');
const source = brotliDecompressSync(packed, { chunkSize: 6 * packed.length }).toString();
const script = new Script(source, { filename: 'kubectl-openstack', cachedData });
const isMissing = cachedData === undefined || script.cachedDataRejected === true;
const shouldExtend = isShortQuery() && (isMissing || tryCache(isExtended) === false);
// This stops the bundle from changing the V8 flags.
if (shouldExtend) process.env['WRITE_CODE_CACHE'] = 'true';
(script.runInThisContext() as (load: NodeJS.Require) => void)(require);
// Write the cache after the top-level code has run, so that it includes the functions that this code calls.
if (isMissing) tryCache(writeCache);
// A command that has reached the cluster has also compiled the Kubernetes client, which all commands use.
if (shouldExtend) process.on('exit', (code) => code < errorExitCode && tryCache(extendCache));

/** Returns true for a short command whose code the next run needs too. A long run discards unused compiled code. */
function isShortQuery(): boolean {
  return (hasOwnCache || command === 'why') && !args.some((arg) => /^(-A?[hw]|--help|--watch)/.test(arg));
}

function isExtended(directory: string): boolean {
  return fs.existsSync(join(directory, markerName));
}

function extendCache(directory: string): void {
  if (writeCache(directory)) fs.writeFileSync(join(directory, markerName), '', { flag: 'wx' });
}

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

/** Returns false if the directory is not private. */
function writeCache(directory: string): boolean {
  fs.mkdirSync(directory, { recursive: true, mode: 0o700 });
  // With `sudo`, the directory can belong to the calling user.
  if (!isPrivate(fs.lstatSync(directory))) return false;
  // Delete the previous files of this bundle, and the caches of other versions.
  for (const name of fs.readdirSync(directory))
    if (name.startsWith(cacheName) || (/^[\da-f]{64}-v/.test(name) && !name.startsWith(`${buildName}.`)))
      fs.unlinkSync(join(directory, name));
  const tempFile = join(directory, `${cacheName}.${process.pid}`);
  fs.writeFileSync(tempFile, script.createCachedData(), { mode: 0o600, flag: 'wx', flush: true });
  fs.renameSync(tempFile, join(directory, cacheName));
  return true;
}
