import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import rootManifest from '../package.json' with { type: 'json' };
import cloneManifest from '../src/package.json' with { type: 'json' };

// npm 10 skips the package for the other architecture, and then deletes the `node` link that both packages declare.
it('npm ci links the bundled Node.js with the npm of Node.js 20', () => {
  const cwd = mkdtempSync(join(tmpdir(), 'bundled-node-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const run = (command: string, ...args: string[]) => execFileSync(command, args, { cwd });

  // Small packages replace the real ones, to avoid their download.
  const archives: Record<string, string> = {};
  for (const name of Object.keys(cloneManifest.optionalDependencies)) {
    const manifest = { name, version: '1.0.0', cpu: name.replace('node-linux-', ''), bin: { node: 'node' } };
    mkdirSync(join(cwd, name));
    writeFileSync(join(cwd, name, 'package.json'), JSON.stringify(manifest));
    writeFileSync(join(cwd, name, 'node'), '');
    run('tar', '-czf', `${name}.tgz`, name);
    archives[name] = `file:../${name}.tgz`;
  }
  mkdirSync(join(cwd, 'src'));
  writeFileSync(join(cwd, 'src/package.json'), JSON.stringify({ ...cloneManifest, optionalDependencies: archives }));
  const project = {
    devDependencies: { [cloneManifest.name]: 'file:src' },
    scripts: { dependencies: rootManifest.scripts.dependencies },
  };
  writeFileSync(join(cwd, 'package.json'), JSON.stringify(project));
  run('npm', 'install', '--package-lock-only', '--ignore-scripts');
  run('npx', '--yes', 'npm@10.8.2', 'ci');

  expect(existsSync(join(cwd, 'node_modules/.bin/node'))).toBe(true);
});
