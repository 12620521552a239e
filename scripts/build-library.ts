/**
 * Usage: build-library.ts [DIRECTORY]
 * Builds the npm package of the library, and prints its path. Node.js does not run TypeScript files in `node_modules`,
 * so the package contains compiled files. Its manifest omits the Node.js binaries that a clone installs.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, globSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import manifest from '../package.json' with { type: 'json' };

const destination = resolve(process.argv[2] ?? '.');
const folder = mkdtempSync(join(tmpdir(), 'library-'));
try {
  execFileSync('node_modules/.bin/tsc', ['-p', 'tsconfig.lib.json', '--outDir', `${folder}/lib`], { stdio: 'inherit' });
  // The library reads these files at run time.
  for (const file of globSync(['machines/resources/**/*.{py,sh}', 'tools/web/generated/client.*'], { cwd: 'src' }))
    cpSync(`src/${file}`, `${folder}/lib/${file}`);
  cpSync('LICENSE', `${folder}/LICENSE`);
  const { name, version, license, type, engines, dependencies, peerDependencies } = manifest;
  const exports = Object.fromEntries(
    Object.entries(manifest.exports).map(([entry, file]) => [entry, file.replace(/src(.*)\.ts$/, 'lib$1.js')]),
  );
  const packed = { name, version, license, type, engines, exports, dependencies, peerDependencies };
  writeFileSync(`${folder}/package.json`, JSON.stringify(packed, undefined, 2));
  mkdirSync(destination, { recursive: true });
  const args = ['pack', '--silent', '--pack-destination', destination];
  console.log(join(destination, execFileSync('npm', args, { cwd: folder, encoding: 'utf8' }).trim()));
} finally {
  rmSync(folder, { recursive: true, force: true });
}
