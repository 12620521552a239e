import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { build } from 'esbuild';
import { expect, it, onTestFinished } from 'vitest';
import { inlineAssets } from './inline-assets.ts';

/**
 * Bundles a temporary module that exports `expression`. `program` is written to `program.sh` and `program.py` in the module's directory.
 */
async function bundle(expression: string, program: string): Promise<string | undefined> {
  const folder = mkdtempSync(join(tmpdir(), 'assets-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const importLine = `import { asset, pythonProgram } from '${resolve('src/machines/engine/asset.ts')}';`;
  writeFileSync(join(folder, 'main.ts'), `${importLine}\nexport default ${expression};\n`);
  for (const name of ['program.sh', 'program.py']) writeFileSync(join(folder, name), program);
  cpSync('src/pods', join(folder, 'pods'), { recursive: true });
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

it('produces the same bundle after a comment in a shell script is edited, so that no Pod restarts', async () => {
  const call = "asset(import.meta.url, 'program.sh')";
  const original = await bundle(call, '# Old.\necho 1 # Old.\n');
  expect(original).toContain(String.raw`"echo 1\n"`);
  expect(await bundle(call, '\n# New.\necho 1\n')).toBe(original);
});

it('contains a Python program and the modules that it imports, and reads no file', async () => {
  const code = await bundle(
    "pythonProgram(import.meta.url, 'program.py')",
    'from pods.paging import list_all  # Kept.\n',
  );
  for (const text of ['# Kept.', 'def list_all(', 'pods/__init__.py']) expect(code).toContain(text);
  expect(code).not.toMatch(/store_owner|readFileSync\(/);
});

it.each(['asset', 'pythonProgram'])('rejects a call of %s whose path is not a string literal', async (name) => {
  await expect(bundle(`${name}(import.meta.url, 'program' + '.py')`, '')).rejects.toThrow('string literal');
});
