import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { build } from 'esbuild';
import { expect, it, onTestFinished } from 'vitest';
import { inlineAssets } from './inline-assets.ts';

/**
 * Bundles a temporary module that exports `expression`. `program` is written to `program.py` in the module's directory.
 */
async function bundle(expression: string, program: string): Promise<string | undefined> {
  const folder = mkdtempSync(join(tmpdir(), 'assets-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const importLine = `import { asset } from '${resolve('src/machines/engine/asset.ts')}';`;
  writeFileSync(join(folder, 'main.ts'), `${importLine}\nexport default ${expression};\n`);
  writeFileSync(join(folder, 'program.py'), program);
  const { outputFiles } = await build({
    absWorkingDir: folder,
    entryPoints: ['main.ts'],
    bundle: true,
    platform: 'node',
    format: 'esm',
    write: false,
    logLevel: 'silent',
    plugins: [inlineAssets],
  });
  return outputFiles[0]?.text;
}

it('produces the same bundle after a comment in a program is edited, so that no Pod restarts', async () => {
  const call = "asset(import.meta.url, 'program.py')";
  const original = await bundle(call, '"""Old."""\nprint(1)  # Old.\n');
  expect(original).toContain(String.raw`"print(1)\n"`);
  expect(await bundle(call, '"""New."""\n\n# New.\nprint(1)\n')).toBe(original);
});

it('rejects a call whose path is not a string literal', async () => {
  await expect(bundle("asset(import.meta.url, 'program' + '.py')", '')).rejects.toThrow('string literal');
});
