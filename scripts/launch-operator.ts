/**
 * The entry point of the built operator. It runs the bundle with the V8 code cache that the build created (ADR 25). If
 * the cache is from another version of Node.js or another CPU architecture, V8 ignores it and compiles the
 * bundle.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { Script } from 'node:vm';

const filename = join(import.meta.dirname, 'bundle.js');
const cacheFile = join(import.meta.dirname, 'bundle.cache');
const isBuild = process.env['WRITE_CODE_CACHE'] === 'true';

const script = new Script(readFileSync(filename, 'utf8'), {
  filename,
  cachedData: isBuild ? undefined : readFileSync(cacheFile),
});
if (isBuild) process.on('exit', () => writeFileSync(cacheFile, script.createCachedData()));
const runBundle = script.runInThisContext() as (require: NodeJS.Require, directory: string) => void;
runBundle(createRequire(filename), import.meta.dirname);
