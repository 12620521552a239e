import { chmodSync, readFileSync } from 'node:fs';
import { build } from 'esbuild';
import { kinds } from '../src/machines/index.ts';
import { findDiagramDirectory, loadDiagrams } from '../src/web/diagrams.ts';

/** Before anything that an older Node lacks. */
const nodeVersionCheck = readFileSync(new URL('require-node.cjs', import.meta.url), 'utf8');

/** `kubectl-openstack` as one file, which works in any folder of the PATH by a Node alone. */
export async function buildKubectlPlugin(file: string): Promise<void> {
  await build({
    entryPoints: ['src/cli/main.ts'],
    outfile: file,
    bundle: true,
    platform: 'node',
    target: 'node22',
    // A package.json above that folder may take it for a module or for none: this is valid as both.
    format: 'iife',
    banner: {
      js: nodeVersionCheck + "var require = process.getBuiltinModule('node:module').createRequire(process.execPath);",
    },
    define: {
      'process.env.NODE_ENV': '"production"',
      'import.meta.dirname': '""',
      DRAWINGS: JSON.stringify(Object.fromEntries(loadDiagrams(kinds, findDiagramDirectory()))),
    },
    minifySyntax: true,
    legalComments: 'none',
  });
  chmodSync(file, 0o755);
}
