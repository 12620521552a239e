import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  lstatSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { build } from 'esbuild';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ExitCode } from '../src/tools/cli/command.ts';
import { buildKubectlPlugin } from './build-plugin.ts';

it('the bundle of status contains no definition of a kind', async () => {
  const entryPoints = ['src/entry/plugin-status.ts'];
  const { metafile } = await build({
    entryPoints,
    bundle: true,
    packages: 'external',
    platform: 'node',
    write: false,
    metafile: true,
  });
  const inputs = Object.keys(metafile.inputs);
  expect(inputs).toContain('src/tools/cli/commands/status.ts');
  expect(inputs.filter((path) => path.startsWith('src/machines/openstack/kinds/'))).toEqual([]);
});

describe('the code cache of the kubectl plugin', () => {
  const folder = mkdtempSync(join(tmpdir(), 'plugin-bundle-'));
  const plugin = join(folder, 'kubectl-openstack');
  beforeAll(() => {
    // The rules of the cache do not depend on the bundle, so a small program replaces the plugin.
    const program = `setImmediate(() => { console.log('done'); process.exitCode = process.argv.includes('fail') ? ${ExitCode.error} : 0; })`;
    writeFileSync(join(folder, 'main.js'), program);
    return buildKubectlPlugin(plugin, { main: join(folder, 'main.js'), status: join(folder, 'main.js') });
  });
  afterAll(() => rmSync(folder, { recursive: true }));

  function runPlugin(cacheHome: string, args: readonly string[] = [], cwd = folder): void {
    const env = { XDG_CACHE_HOME: cacheHome, HOME: '.' };
    expect(spawnSync(process.execPath, [plugin, ...args], { cwd, env, encoding: 'utf8' })).toMatchObject({
      stdout: 'done\n',
      stderr: '',
    });
  }

  function createCache(): { cacheHome: string; file: string } {
    const cacheHome = mkdtempSync(join(folder, 'cache-'));
    runPlugin(cacheHome);
    const cacheDir = join(cacheHome, 'kubectl-openstack');
    return { cacheHome, file: join(cacheDir, readdirSync(cacheDir)[0]!) };
  }

  it('is written by the first run and reused by the next run', () => {
    const { cacheHome, file } = createCache();
    const { mtimeMs } = statSync(file);
    runPlugin(cacheHome);
    expect(statSync(file).mtimeMs).toBe(mtimeMs);
  });

  it('is extended once, by the first status query that reaches the cluster', () => {
    const { cacheHome, file } = createCache();
    const initial = statSync(file);
    for (const arg of ['fail', '--help', '--watch']) runPlugin(cacheHome, ['why', arg]);
    expect(statSync(file).mtimeMs).toBe(initial.mtimeMs);
    runPlugin(cacheHome, ['why']);
    const extended = statSync(file);
    expect(extended.size).toBeGreaterThan(initial.size);
    runPlugin(cacheHome, ['why']);
    expect(statSync(file).mtimeMs).toBe(extended.mtimeMs);
  });

  it.each(['status', 'images', 'preflight'])('is separate for %s', (command) => {
    const { cacheHome, file } = createCache();
    const { mtimeMs } = statSync(file);
    runPlugin(cacheHome, [command]);
    runPlugin(cacheHome);
    expect(statSync(file).mtimeMs).toBe(mtimeMs);
    expect(readdirSync(dirname(file))).toContain(basename(file).replace(/main$/, `${command}.extended`));
  });

  it('is replaced if other users can write to it', () => {
    const { cacheHome, file } = createCache();
    chmodSync(file, 0o666);
    runPlugin(cacheHome);
    expect(statSync(file).mode & 0o777).toBe(0o600);
  });

  it('is replaced if it is invalid', () => {
    const { cacheHome, file } = createCache();
    const { size } = statSync(file);
    writeFileSync(file, 'invalid');
    runPlugin(cacheHome);
    expect(statSync(file).size).toBe(size);
  });

  it('is replaced if it is a symbolic link', () => {
    const { cacheHome, file } = createCache();
    renameSync(file, join(cacheHome, 'target'));
    symlinkSync(join(cacheHome, 'target'), file);
    runPlugin(cacheHome);
    expect(lstatSync(file).isFile()).toBe(true);
  });

  it('replaces the caches of other versions, and keeps other files', () => {
    const { cacheHome, file } = createCache();
    renameSync(file, file.replace(process.version, 'v1.0.0'));
    writeFileSync(join(dirname(file), 'notes'), '');
    runPlugin(cacheHome);
    expect(readdirSync(dirname(file)).toSorted()).toEqual([basename(file), 'notes']);
  });

  it('is not written to a directory that other users can write to', () => {
    const { cacheHome, file } = createCache();
    rmSync(file);
    chmodSync(dirname(file), 0o777);
    runPlugin(cacheHome, ['status']);
    expect(readdirSync(dirname(file))).toEqual([]);
  });

  it('is never relative to the working directory', () => {
    const cwd = mkdtempSync(join(folder, 'checkout-'));
    runPlugin('.', ['status'], cwd);
    expect(readdirSync(cwd)).toEqual([]);
  });

  it('is not required', () => runPlugin('/dev/null', ['status']));
});
