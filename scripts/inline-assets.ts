import { readFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import type { Plugin } from 'esbuild';
import { asset } from '../src/machines/engine/asset.ts';

const assetCall = /\basset\(\s*import\.meta\.url,\s*'([^']+)',?\s*\)/g;

/**
 * An esbuild plugin that replaces each `asset()` call with the text of the script file. The bundle then reads no source
 * files at run time. The arguments must be `import.meta.url` and a string literal, or the build fails.
 */
export const inlineAssets: Plugin = {
  name: 'inline-assets',
  setup(build) {
    build.onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const source = readFileSync(path, 'utf8');
      if (!source.includes("/asset.ts';")) return undefined;
      if (/^(?!\s*(?:\/?\*|\/\/)).*\basset\(/m.test(source.replace(assetCall, '')))
        return { errors: [{ text: `${path}: asset() must be called with import.meta.url and a string literal` }] };
      const contents = source.replace(assetCall, (_, file: Parameters<typeof asset>[1]) =>
        JSON.stringify(asset(pathToFileURL(path).href, file)),
      );
      return { contents, loader: 'ts' };
    });
  },
};
