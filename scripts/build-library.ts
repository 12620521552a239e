/** Usage: build-library.ts [DIRECTORY]. Runs `npm pack`, and prints the path of the package. */
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';

const destination = resolve(process.argv[2] ?? '.');
mkdirSync(destination, { recursive: true });
const args = ['pack', '--silent', '--pack-destination', destination];
console.log(join(destination, execFileSync('npm', args, { encoding: 'utf8' }).trim()));
