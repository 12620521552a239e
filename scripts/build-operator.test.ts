import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Metafile } from 'esbuild';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { buildOperator } from './build-operator.ts';

describe('the operator bundle', () => {
  const outdir = mkdtempSync(join(tmpdir(), 'operator-bundle-'));
  let metafile: Metafile;
  beforeAll(async () => {
    metafile = await buildOperator(outdir);
  });
  afterAll(() => rmSync(outdir, { recursive: true }));

  it('contains no sandbox, playground or test code', () => {
    const inputs = Object.keys(metafile.inputs);
    expect(inputs).toContain('src/runtime/main.ts');
    expect(inputs.filter((path) => /^(src\/(sandbox|playground)|test\/)/.test(path))).toEqual([]);
  });

  it('contains no development dependency', () => {
    const { packages } = JSON.parse(readFileSync('package-lock.json', 'utf8')) as {
      packages: Record<string, { dev?: boolean }>;
    };
    const isBundled = (folder: string) => Object.keys(metafile.inputs).some((path) => path.startsWith(`${folder}/`));
    const bundled = Object.keys(packages).filter(isBundled);
    expect(bundled).toContain('node_modules/xstate');
    expect(bundled.filter((folder) => packages[folder]?.dev === true)).toEqual([]);
  });

  it('loads @kubernetes/client-node only for a kubeconfig', () => {
    const chunks = Object.values(metafile.outputs).filter(({ inputs }) =>
      Object.entries(inputs).some(
        ([path, { bytesInOutput }]) => path.startsWith('node_modules/@kubernetes/client-node/') && bytesInOutput > 0,
      ),
    );
    expect(chunks.map(({ entryPoint }) => entryPoint)).toEqual(['src/runtime/client/kubeconfig-file.ts']);
  });
});
