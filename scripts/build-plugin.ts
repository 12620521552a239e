import { createHash } from 'node:crypto';
import { chmodSync, readFileSync } from 'node:fs';
import { build } from 'esbuild';
import { bundleOptions } from './bundle-options.ts';

/**
 * A Node.js version check that is placed at the top of the plugin bundle. It gives users of an outdated Node.js a clear
 * error before the plugin calls a missing API.
 */
const nodeVersionCheck = readFileSync(new URL('require-node.cjs', import.meta.url), 'utf8');

/**
 * Bundles `kubectl-openstack` into one executable file. The file works from any directory and requires only Node.js.
 */
export async function buildKubectlPlugin(file: string, entryPoint = 'src/cli/main.ts'): Promise<void> {
  const { outputFiles } = await build({
    ...bundleOptions,
    entryPoints: [entryPoint],
    target: 'node26',
    // The plugin prints no stack traces.
    minifyIdentifiers: true,
    banner: { js: '(function (require) {' },
    footer: { js: '})' },
    write: false,
  });
  const bundle = outputFiles.map(({ text }) => text).join('');
  await build({
    entryPoints: ['scripts/launch-plugin.ts'],
    outfile: file,
    bundle: true,
    platform: 'node',
    target: 'node26',
    // Emit an IIFE, which is valid both as an ES module and as CommonJS. Node.js can load the file as either, depending
    // on any package.json above the install directory.
    format: 'iife',
    banner: {
      js: nodeVersionCheck + "var require = process.getBuiltinModule('node:module').createRequire(process.execPath);",
    },
    define: {
      BUNDLE: JSON.stringify(bundle),
      BUNDLE_HASH: JSON.stringify(createHash('sha256').update(bundle).digest('hex')),
    },
  });
  chmodSync(file, 0o755);
}
