/** Bundles the script and the style sheet of the web UI. Run this file to update only those two generated files. */
import { writeFileSync } from 'node:fs';
import { relative } from 'node:path';
import { build } from 'esbuild';

/** Returns the text of each bundle, keyed by its path in the repository. */
export async function buildWebAssets(): Promise<Map<string, string>> {
  const { outputFiles } = await build({
    entryPoints: [
      { in: 'src/web/client/main.ts', out: 'client' },
      { in: 'src/web/styles/index.css', out: 'client' },
    ],
    outdir: 'visualizations',
    bundle: true,
    minify: true,
    format: 'esm',
    target: 'es2022',
    loader: { '.svg': 'dataurl' },
    write: false,
    legalComments: 'eof',
    tsconfigRaw: {},
  });
  return new Map(outputFiles.map(({ path, text }) => [relative('.', path), text]));
}

if (process.argv[1] === import.meta.filename)
  for (const [path, text] of await buildWebAssets()) writeFileSync(path, text);
