import { isBuiltin } from 'node:module';
import { join } from 'node:path';
import type { BuildOptions, Plugin } from 'esbuild';
import { inlineAssets } from './inline-assets.ts';

/**
 * Loads Node.js built-in modules without `import`. An `import` evaluates every lazy export of the module. For
 * `node:http`, that loads the WebSocket client of Node.js, which costs 14 MiB of resident memory.
 */
const lazyBuiltinExports: Plugin = {
  name: 'lazy-builtin-exports',
  setup(build) {
    build.onResolve({ filter: /^(node:)?[a-z/]+$/ }, ({ path, kind }) =>
      kind === 'import-statement' && isBuiltin(path) ? { path, namespace: 'builtin' } : undefined,
    );
    build.onLoad({ filter: /./, namespace: 'builtin' }, ({ path }) => ({
      contents: `module.exports = process.getBuiltinModule('${path}');`,
    }));
  },
};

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

/** The esbuild options that the operator and the kubectl plugin share. */
export const bundleOptions = {
  bundle: true,
  platform: 'node',
  define: { 'process.env.NODE_ENV': '"production"' },
  plugins: [inlineAssets, lazyBuiltinExports, omitUnusedClientModules],
  // Identifiers are not minified, so that stack traces contain the function names.
  minifySyntax: true,
  minifyWhitespace: true,
  legalComments: 'none',
} satisfies BuildOptions;
