import { chmodSync, readFileSync } from 'node:fs';
import { build } from 'esbuild';
import { kinds } from '../src/machines/index.ts';
import { findDiagramDirectory, loadDiagrams } from '../src/web/diagrams.ts';
import { bundleOptions } from './bundle-options.ts';

/**
 * A Node.js version check that is placed at the top of the plugin bundle. It gives users of an outdated Node.js a clear
 * error before the plugin calls a missing API.
 */
const nodeVersionCheck = readFileSync(new URL('require-node.cjs', import.meta.url), 'utf8');

/**
 * Bundles `kubectl-openstack` into one executable file. The file works from any directory and requires only Node.js.
 */
export async function buildKubectlPlugin(file: string): Promise<void> {
  await build({
    ...bundleOptions,
    entryPoints: ['src/cli/main.ts'],
    outfile: file,
    target: 'node22',
    // The file must be valid both as an ES module and as CommonJS. Node.js can load it as either, depending on any
    // package.json above the install directory.
    banner: {
      js: nodeVersionCheck + "var require = process.getBuiltinModule('node:module').createRequire(process.execPath);",
    },
    define: {
      ...bundleOptions.define,
      'import.meta.dirname': '""',
      BUNDLED_DIAGRAMS: JSON.stringify(JSON.stringify([...loadDiagrams(kinds, findDiagramDirectory())])),
    },
  });
  chmodSync(file, 0o755);
}
