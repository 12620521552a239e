import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { build, type Metafile } from 'esbuild';
import { bundleOptions } from './bundle-options.ts';

/**
 * Writes the operator to `outdir`: the bundle `bundle.js`, its V8 code cache `bundle.cache`, and the entry point
 * `operator.js`, which loads both. `plan-main.js` computes the plans of the web UI. Returns the metafile of the bundle.
 */
export async function buildOperator(outdir: string): Promise<Metafile> {
  const { metafile } = await build({
    ...bundleOptions,
    entryPoints: { bundle: 'src/main.ts' },
    outdir,
    target: 'node26',
    banner: { js: '(function (require, __dirname) {' },
    footer: { js: '})' },
    define: { ...bundleOptions.define, 'import.meta.dirname': '__dirname' },
    sourcemap: 'external',
    sourcesContent: false,
    metafile: true,
  });
  await build({
    ...bundleOptions,
    entryPoints: ['src/plan-main.ts'],
    outdir,
    target: 'node26',
    banner: { js: "var require = process.getBuiltinModule('node:module').createRequire(process.execPath);" },
  });
  await build({ entryPoints: { operator: 'scripts/launch-operator.ts' }, outdir });
  // `--version` runs the top-level code of all modules that the operator loads at startup, so the cache contains it.
  execFileSync(process.execPath, [join(outdir, 'operator.js'), '--version'], { env: { WRITE_CODE_CACHE: 'true' } });
  return metafile;
}
