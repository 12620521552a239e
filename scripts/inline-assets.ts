import { readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Plugin } from 'esbuild';
import { asset, findProgramFiles } from '../src/machines/engine/asset.ts';

const assetCall = /\basset\(\s*import\.meta\.url,\s*'([^']+)',?\s*\)/g;
const programCall = /\bpythonProgram\(\s*import\.meta\.url,\s*'([^']+)',?\s*\)/g;
const registry = resolve(import.meta.dirname, '../src/machines/engine/programs.ts');

/** Replaces each `pythonProgram()` call. The files become imports, so the bundle has one copy of a shared module. */
function inlinePrograms(source: string, folder: string): string {
  const imports: string[] = [];
  const importAs = (file: string): string => {
    const name = `pythonFile${imports.length}`;
    imports.push(`import ${name} from ${JSON.stringify(file)};\n`);
    return name;
  };
  const code = source.replace(programCall, (_, path: string) => {
    const files = [...findProgramFiles(join(folder, path))].map(([name, file]) => `'${name}': ${importAs(file)}`);
    return `registerProgram({ ${files.join(', ')} })`;
  });
  if (imports.length === 0) return code;
  return `${code}import { registerProgram } from ${JSON.stringify(registry)};\n${imports.join('')}`;
}

/**
 * An esbuild plugin that replaces each `asset()` and `pythonProgram()` call with the text of the files. The bundle then
 * reads no source files at run time. The arguments must be `import.meta.url` and a string literal, or the build fails.
 */
export const inlineAssets: Plugin = {
  name: 'inline-assets',
  setup(build) {
    build.onLoad({ filter: /\.py$/ }, ({ path }) => ({ contents: readFileSync(path, 'utf8'), loader: 'text' }));
    build.onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const source = readFileSync(path, 'utf8');
      if (!source.includes("/asset.ts';")) return undefined;
      const otherCode = source.replace(assetCall, '').replace(programCall, '');
      const name = /^(?!\s*(?:\/?\*|\/\/)).*\b(asset|pythonProgram)\(/m.exec(otherCode)?.[1];
      if (name !== undefined)
        return { errors: [{ text: `${path}: ${name}() must be called with import.meta.url and a string literal` }] };
      const contents = inlinePrograms(source, dirname(path)).replace(
        assetCall,
        (_, file: Parameters<typeof asset>[1]) => JSON.stringify(asset(pathToFileURL(path).href, file)),
      );
      return { contents, loader: 'ts' };
    });
  },
};
