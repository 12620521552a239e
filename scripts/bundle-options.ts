import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { BuildOptions, Plugin } from 'esbuild';
import { inlineAssets } from './inline-assets.ts';

/**
 * Omits the modules of @kubernetes/client-node that `KubeConfig` does not use, such as the generated API classes. The
 * package does not declare `sideEffects: false`, so esbuild would keep them.
 */
const omitUnusedClientModules: Plugin = {
  name: 'omit-unused-client-modules',
  setup(build) {
    build.onResolve({ filter: /^\.\.?\/.*\.js$/ }, ({ path, resolveDir }) =>
      resolveDir.includes('/@kubernetes/client-node/dist')
        ? { path: join(resolveDir, path), sideEffects: false }
        : undefined,
    );
  },
};

/**
 * Escapes the non-ASCII characters of the web UI, which esbuild leaves unchanged in tagged templates and regular
 * expressions. V8 keeps the text of the bundle in memory, and a single such character doubles its size.
 */
const escapeWebSources: Plugin = {
  name: 'escape-web-sources',
  setup(build) {
    const escape = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
    build.onLoad({ filter: /\/src\/web\/.*\.ts$/ }, ({ path }) => ({
      contents: readFileSync(path, 'utf8').replaceAll(/[\u0080-\uffff]/g, escape),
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
  supported: { 'dynamic-import': false },
  define: { 'process.env.NODE_ENV': '"production"' },
  plugins: [inlineAssets, omitUnusedClientModules, escapeWebSources],
  // Identifiers are not minified, so that stack traces contain the function names.
  minifySyntax: true,
  minifyWhitespace: true,
  // Node.js prints the source line of an uncaught error.
  lineLimit: 500,
  legalComments: 'none',
} satisfies BuildOptions;
