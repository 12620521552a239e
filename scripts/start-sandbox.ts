/** The entry point of `npm start`. It runs `src/entry/sandbox.ts` with a cheaper way to load its modules (ADR 25). */
import { enableCompileCache, registerHooks } from 'node:module';
import { compileCacheDir } from './compile-cache.ts';
import { kubernetesClientSubset } from './library-subsets.ts';

enableCompileCache(compileCacheDir);
// The child processes that compute the plans of the workbench inherit this variable.
process.env['NODE_COMPILE_CACHE'] ??= compileCacheDir;
const hooks = registerHooks({
  load(url, context, nextLoad) {
    const source = kubernetesClientSubset[url.replace(/.*\/node_modules\//, '')];
    return source === undefined ? nextLoad(url, context) : { format: 'module', source, shortCircuit: true };
  },
});
await import('@kubernetes/client-node');
hooks.deregister();
await import('../src/entry/sandbox.ts');
