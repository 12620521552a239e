/** The entry point of `npm start`. It runs `src/entry/sandbox.ts` with a compile cache (ADR 25). */
import { enableCompileCache } from 'node:module';
import { compileCacheDir } from './compile-cache.ts';

enableCompileCache(compileCacheDir);
// The child processes that compute the plans of the workbench inherit this variable.
process.env['NODE_COMPILE_CACHE'] ??= compileCacheDir;
await import('../src/entry/sandbox.ts');
