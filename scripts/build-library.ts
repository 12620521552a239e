/** Builds `lib/`, which `npm pack` puts into the package. Node.js does not run TypeScript files in `node_modules`. */
import { execFileSync } from 'node:child_process';
import { cpSync, globSync, rmSync } from 'node:fs';

rmSync('lib', { recursive: true, force: true });
execFileSync('node_modules/.bin/tsc', ['-p', 'tsconfig.lib.json'], { stdio: 'inherit' });
// The library reads these files at run time.
for (const file of globSync(['machines/resources/**/*.{py,sh}', 'web/generated/client.*'], { cwd: 'src' }))
  cpSync(`src/${file}`, `lib/${file}`);
