import { readFileSync } from 'node:fs';
import type { BuildOptions, Plugin } from 'esbuild';
import { toUnicodeEscape } from '../src/kube/sanitize.ts';
import { inlineAssets } from './inline-assets.ts';
import { librarySubsets } from './library-subsets.ts';

/**
 * Escapes the non-ASCII characters of the web UI and its libraries, which esbuild leaves unchanged in tagged templates
 * and regular expressions. V8 keeps the text of the bundle in memory, and a single such character doubles its size.
 */
const escapeWebSources: Plugin = {
  name: 'escape-web-sources',
  setup(hooks) {
    hooks.onLoad({ filter: /\/src\/tools\/(web|diagnosis|diagram|markup)\/.*\.ts$/ }, ({ path }) => ({
      contents: readFileSync(path, 'utf8').replaceAll(/[\u0080-\uffff]/g, toUnicodeEscape),
      loader: 'ts',
    }));
  },
};

/** The esbuild options that the operator and the kubectl plugin share. */
export const bundleOptions = {
  bundle: true,
  platform: 'node',
  // Unlike an ES module, an IIFE does not evaluate the lazy exports of the built-in modules that it imports. For
  // `node:http`, these exports cost 14 MiB of resident memory.
  format: 'iife',
  define: { 'process.env.NODE_ENV': '"production"' },
  plugins: [inlineAssets, librarySubsets, escapeWebSources],
  // Identifiers are not minified, so that stack traces contain the function names.
  minifySyntax: true,
  minifyWhitespace: true,
  // Node.js prints the source line of an uncaught error.
  lineLimit: 500,
  legalComments: 'none',
} satisfies BuildOptions;
