// @module-tag gate
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Metafile } from 'esbuild';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { version } from '../src/runtime/version.ts';
import { buildOperator } from './build-operator.ts';

describe('the operator bundle', () => {
  const outdir = mkdtempSync(join(tmpdir(), 'operator-bundle-'));
  let metafile: Metafile, libraries: Metafile;
  const listAllInputs = (): string[] => Object.keys({ ...metafile.inputs, ...libraries.inputs });
  beforeAll(async () => {
    ({ bundle: metafile, libraries } = await buildOperator(outdir));
  });
  afterAll(() => rmSync(outdir, { recursive: true }));

  it('contains no sandbox, workbench or test code', () => {
    const inputs = Object.keys(metafile.inputs);
    expect(inputs).toContain('src/runtime/main.ts');
    expect(inputs.filter((path) => /^(src\/tools\/(sandbox|playground)|test\/)/.test(path))).toEqual([]);
  });

  it('contains no development dependency', () => {
    const { packages } = JSON.parse(readFileSync('package-lock.json', 'utf8')) as {
      packages: Record<string, { dev?: boolean }>;
    };
    const isBundled = (folder: string) => listAllInputs().some((path) => path.startsWith(`${folder}/`));
    const bundled = Object.keys(packages).filter((folder) => folder.includes('node_modules/') && isBundled(folder));
    expect(bundled).toContain('node_modules/xstate');
    expect(bundled.filter((folder) => packages[folder]?.dev === true)).toEqual([]);
  });

  it('contains only KubeConfig of @kubernetes/client-node', () => {
    const library = 'node_modules/@kubernetes/client-node/';
    const importers = Object.entries(metafile.inputs).filter(
      ([file, { imports }]) => !file.startsWith(library) && imports.some(({ path }) => path.startsWith(library)),
    );
    expect(importers.map(([path]) => path).sort()).toEqual([
      'src/runtime/client/exec-plugin.ts',
      'src/runtime/client/oidc-provider.ts',
    ]);
    expect(/listNamespacedPod|V1PodSpec/.test(readFileSync(join(outdir, 'bundle.js'), 'utf8'))).toBe(false);
  });

  it.each(['@peculiar/x509', 'express', 'yaml'])('leaves %s to a separate file', (name) => {
    const isInPackage = (path: string): boolean => path.startsWith(`node_modules/${name}/`);
    expect(Object.keys(libraries.inputs).some(isInPackage)).toBe(true);
    expect(Object.keys(metafile.inputs).filter(isInPackage)).toEqual([]);
  });

  it('loads none of these files at startup', () => {
    const report = `process.on('exit', () => console.log(Object.keys(require.cache).filter((f) => f.endsWith('.cjs'))))`;
    const script = `${report}; process.argv.splice(1, 0, 'operator.js'); import('./operator.js')`;
    const output = execFileSync(process.execPath, ['-e', script, '--', '--version'], { cwd: outdir, encoding: 'utf8' });
    expect(output).toBe(`${version}\n[]\n`);
  });

  it('contains only ASCII characters, which V8 stores in one byte each', () => {
    expect(/[\u0080-\uffff].{0,40}/.exec(readFileSync(join(outdir, 'bundle.js'), 'utf8'))?.[0]).toBeUndefined();
  });

  it('has a code cache that V8 accepts with the flags of the image', () => {
    const entrypoint = JSON.parse(/^ENTRYPOINT (.*)$/m.exec(readFileSync('Dockerfile', 'utf8'))![1]!) as string[];
    const script = `new vm.Script(fs.readFileSync('bundle.js', 'utf8'), { cachedData: fs.readFileSync('bundle.cache') })`;
    const args = ['--max-old-space-size=384', ...entrypoint.slice(1, -1), '-p', `${script}.cachedDataRejected`];
    expect(execFileSync(process.execPath, args, { cwd: outdir, encoding: 'utf8', env: {} })).toBe('false\n');
  });

  it('also starts if V8 rejects the code cache', () => {
    const args = ['--no-opt', join(outdir, 'operator.js'), '--version'];
    expect(execFileSync(process.execPath, args, { encoding: 'utf8' })).toBe(`${version}\n`);
  });
});
