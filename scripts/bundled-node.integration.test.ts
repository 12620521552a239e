import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

// npm 10 skips the package for the other architecture, and then deletes the `node` link that both packages declare.
it('npm ci links the bundled Node.js with the npm of Node.js 20', () => {
  const { optionalDependencies, scripts } = JSON.parse(readFileSync('package.json', 'utf8')) as Record<
    'optionalDependencies' | 'scripts',
    Record<string, string>
  >;
  const cwd = mkdtempSync(join(tmpdir(), 'bundled-node-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const run = (command: string, ...args: string[]) => execFileSync(command, args, { cwd });

  // Small packages replace the real ones, to avoid their download.
  const archives: Record<string, string> = {};
  for (const name of Object.keys(optionalDependencies)) {
    const manifest = { name, version: '1.0.0', cpu: name.replace('node-linux-', ''), bin: { node: 'node' } };
    mkdirSync(join(cwd, name));
    writeFileSync(join(cwd, name, 'package.json'), JSON.stringify(manifest));
    writeFileSync(join(cwd, name, 'node'), '');
    run('tar', '-czf', `${name}.tgz`, name);
    archives[name] = `file:${name}.tgz`;
  }
  const project = { optionalDependencies: archives, scripts: { dependencies: scripts['dependencies'] } };
  writeFileSync(join(cwd, 'package.json'), JSON.stringify(project));
  run('npm', 'install', '--package-lock-only', '--ignore-scripts');
  run('npx', '--yes', 'npm@10.8.2', 'ci');

  expect(existsSync(join(cwd, 'node_modules/.bin/node'))).toBe(true);
});
