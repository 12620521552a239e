/**
 * Bundles the operator into `dist/operator.js`, with lazily imported modules in separate chunks. Also bundles the
 * kubectl plugin into the single file `dist/kubectl-openstack`.
 */
import { cpSync, rmSync } from 'node:fs';
import { build } from 'esbuild';
import { buildKubectlPlugin } from './build-plugin.ts';
import { inlineAssets } from './inline-assets.ts';

rmSync('dist', { recursive: true, force: true });
const { metafile } = await build({
  entryPoints: { operator: 'src/main.ts' },
  outdir: 'dist',
  chunkNames: 'chunks/[name]-[hash]',
  bundle: true,
  splitting: true,
  platform: 'node',
  target: 'node24',
  format: 'esm',
  // CommonJS packages that are bundled into an ES module still load Node.js built-in modules with `require`.
  banner: { js: "import { createRequire } from 'node:module';\nconst require = createRequire(import.meta.url);" },
  define: { 'process.env.NODE_ENV': '"production"' },
  plugins: [inlineAssets],
  minifySyntax: true,
  sourcemap: 'linked',
  sourcesContent: false,
  legalComments: 'none',
  metafile: true,
});
await buildKubectlPlugin('dist/kubectl-openstack');
// The web UI serves these files at run time.
cpSync('visualizations', 'dist/visualizations', { recursive: true });
for (const [path, { bytes }] of Object.entries(metafile.outputs))
  console.log(`${path}  ${(bytes / 1024).toFixed(0)} KiB`);
