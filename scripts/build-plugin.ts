import { createHash } from 'node:crypto';
import { chmodSync, readFileSync, renameSync } from 'node:fs';
import { brotliCompressSync, constants } from 'node:zlib';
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
export async function buildKubectlPlugin(
  file: string,
  entryPoints = { main: 'src/entry/plugin.ts', status: 'src/entry/plugin-status.ts' },
): Promise<void> {
  const [main, status] = await Promise.all([buildBundle(entryPoints.main), buildBundle(entryPoints.status)]);
  // A concurrent run of the plugin must never read a partial file.
  const tempFile = `${file}.${process.pid}`;
  await build({
    entryPoints: ['scripts/launch-plugin.ts'],
    outfile: tempFile,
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
      MAIN_BUNDLE: JSON.stringify(main),
      STATUS_BUNDLE: JSON.stringify(status),
      BUILD_HASH: JSON.stringify(createHash('sha256').update(main).update(status).digest('hex')),
    },
  });
  chmodSync(tempFile, 0o755);
  renameSync(tempFile, file);
}

/** Returns the bundle as Brotli in Base64. Each run parses the text of both bundles, which costs more than unpacking one. */
async function buildBundle(entryPoint: string): Promise<string> {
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
  return brotliCompressSync(bundle, { params: { [constants.BROTLI_PARAM_QUALITY]: 5 } }).toString('base64');
}
