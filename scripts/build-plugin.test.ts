import { execFileSync } from 'node:child_process';
import { chmodSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { version } from '../src/version.ts';
import { buildKubectlPlugin } from './build-plugin.ts';

describe('the code cache of the kubectl plugin', () => {
  const folder = mkdtempSync(join(tmpdir(), 'plugin-bundle-'));
  const plugin = join(folder, 'kubectl-openstack');
  beforeAll(() => buildKubectlPlugin(plugin));
  afterAll(() => rmSync(folder, { recursive: true }));

  function runPlugin(cacheHome: string): void {
    const env = { XDG_CACHE_HOME: cacheHome };
    expect(execFileSync(process.execPath, [plugin, '--version'], { env, encoding: 'utf8' })).toBe(`${version}\n`);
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

  it('is replaced if other users can write to it', () => {
    const { cacheHome, file } = createCache();
    chmodSync(file, 0o666);
    runPlugin(cacheHome);
    expect(statSync(file).mode & 0o777).toBe(0o600);
  });

  it('is replaced if it is invalid', () => {
    const { cacheHome, file } = createCache();
    writeFileSync(file, 'invalid');
    runPlugin(cacheHome);
    expect(statSync(file).size).toBeGreaterThan(100_000);
  });

  it('is not required', () => runPlugin('/dev/null'));
});
