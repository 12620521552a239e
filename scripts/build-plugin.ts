import { chmodSync, readFileSync } from 'node:fs';
import { build } from 'esbuild';
import { kinds } from '../src/machines/index.ts';
import { findDiagramDirectory, loadDiagrams } from '../src/web/diagrams.ts';
import { inlineAssets } from './inline-assets.ts';

/** This code runs first, so that an outdated Node.js version produces a clear error before a missing API is used. */
const nodeVersionCheck = readFileSync(new URL('require-node.cjs', import.meta.url), 'utf8');

/**
 * Bundles `kubectl-openstack` into one executable file. The file works from any directory and requires only Node.js.
 */
export async function buildKubectlPlugin(file: string): Promise<void> {
  await build({
    entryPoints: ['src/cli/main.ts'],
    outfile: file,
    bundle: true,
    platform: 'node',
    target: 'node22',
    // A package.json above the install directory can mark the file as an ES module or as CommonJS. An IIFE is valid as
    // both.
    format: 'iife',
    banner: {
      js: nodeVersionCheck + "var require = process.getBuiltinModule('node:module').createRequire(process.execPath);",
    },
    define: {
      'process.env.NODE_ENV': '"production"',
      'import.meta.dirname': '""',
      BUNDLED_DIAGRAMS: JSON.stringify(Object.fromEntries(loadDiagrams(kinds, findDiagramDirectory()))),
    },
    plugins: [inlineAssets],
    minifySyntax: true,
    legalComments: 'none',
  });
  chmodSync(file, 0o755);
}
