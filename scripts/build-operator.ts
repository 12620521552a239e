import { build, type Metafile } from 'esbuild';
import { bundleOptions } from './bundle-options.ts';

/** Bundles the operator into `outdir/operator.js`, with lazily imported modules in separate chunks. */
export async function buildOperator(outdir: string): Promise<Metafile> {
  const { metafile } = await build({
    ...bundleOptions,
    entryPoints: { operator: 'src/main.ts' },
    outdir,
    chunkNames: 'chunks/[name]-[hash]',
    splitting: true,
    target: 'node24',
    format: 'esm',
    // Define `require` in the ES module bundle. Bundled CommonJS packages need it to load Node.js built-in modules.
    banner: { js: "import { createRequire } from 'node:module';\nconst require = createRequire(import.meta.url);" },
    sourcemap: 'linked',
    sourcesContent: false,
    metafile: true,
  });
  return metafile;
}
