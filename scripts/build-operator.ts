import { build, type Metafile } from 'esbuild';
import { inlineAssets } from './inline-assets.ts';

/** Bundles the operator into `outdir/operator.js`, with lazily imported modules in separate chunks. */
export async function buildOperator(outdir: string): Promise<Metafile> {
  const { metafile } = await build({
    entryPoints: { operator: 'src/main.ts' },
    outdir,
    chunkNames: 'chunks/[name]-[hash]',
    bundle: true,
    splitting: true,
    platform: 'node',
    target: 'node24',
    format: 'esm',
    // Define `require` in the ES module bundle. Bundled CommonJS packages need it to load Node.js built-in modules.
    banner: { js: "import { createRequire } from 'node:module';\nconst require = createRequire(import.meta.url);" },
    define: { 'process.env.NODE_ENV': '"production"' },
    plugins: [inlineAssets],
    minifySyntax: true,
    sourcemap: 'linked',
    sourcesContent: false,
    legalComments: 'none',
    metafile: true,
  });
  return metafile;
}
