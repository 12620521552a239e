import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { build, type Metafile, type Plugin } from 'esbuild';
import { bundleOptions } from './bundle-options.ts';

/**
 * The large libraries that the operator loads on first use, by the specifier that imports them. Each gets its own file,
 * because V8 keeps the whole text of a script in memory.
 */
const lazyLibraries: Readonly<Record<string, { readonly in: string; readonly out: string }>> = {
  express: { in: 'express', out: 'express' },
  yaml: { in: 'yaml', out: 'yaml' },
  './x509.ts': { in: 'src/effects/x509.ts', out: 'x509' },
};

const requireLazyLibraries: Plugin = {
  name: 'require-lazy-libraries',
  setup(hooks) {
    for (const [specifier, { out }] of Object.entries(lazyLibraries))
      hooks.onResolve({ filter: new RegExp(`^${specifier}$`) }, () => ({ path: `./lib/${out}.cjs`, external: true }));
  },
};

/**
 * Writes the operator to `outdir`: the bundle `bundle.js`, its V8 code cache `bundle.cache`, and the entry point
 * `operator.js`, which loads both. `lib` holds the lazy libraries, and `plan.js` computes the plans of the web UI.
 *
 * @returns The metafiles of the bundle and of the libraries.
 */
export async function buildOperator(outdir: string): Promise<{ bundle: Metafile; libraries: Metafile }> {
  const { metafile } = await build({
    ...bundleOptions,
    entryPoints: { bundle: 'src/entry/operator.ts' },
    outdir,
    target: 'node26',
    banner: { js: '(function (require, __dirname) {' },
    footer: { js: '})' },
    define: { ...bundleOptions.define, 'import.meta.dirname': '__dirname' },
    plugins: [...bundleOptions.plugins, requireLazyLibraries],
    // A script from `node:vm` cannot call `import()`.
    supported: { 'dynamic-import': false },
    sourcemap: 'external',
    sourcesContent: false,
    metafile: true,
  });
  const libraries = await build({
    ...bundleOptions,
    entryPoints: Object.values(lazyLibraries),
    outdir: join(outdir, 'lib'),
    outExtension: { '.js': '.cjs' },
    format: 'cjs',
    target: 'node26',
    metafile: true,
  });
  await build({
    ...bundleOptions,
    entryPoints: ['src/entry/plan.ts'],
    outdir,
    target: 'node26',
    banner: { js: "var require = process.getBuiltinModule('node:module').createRequire(process.execPath);" },
  });
  await build({ entryPoints: { operator: 'scripts/launch-operator.ts' }, outdir });
  // `--version` runs the top-level code of all modules that the operator loads at startup, so the cache contains it.
  execFileSync(process.execPath, [join(outdir, 'operator.js'), '--version'], { env: { WRITE_CODE_CACHE: 'true' } });
  return { bundle: metafile, libraries: libraries.metafile };
}
