import { execFile } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import manifest from '../package.json' with { type: 'json' };
import { inlineAssets } from './inline-assets.ts';
import { librarySubsets } from './library-subsets.ts';

/** The bundle contains the few modules of the Kubernetes client that it uses. Its index would load more than 800. */
const external = Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies }).filter(
  (name) => name !== '@kubernetes/client-node',
);

/** Writes the library and the command `openstack-operator` to `outdir/code`, and the types to `outdir/types`. */
export async function buildModules(outdir: string): Promise<void> {
  const code = join(outdir, 'code');
  const compiler = ['node_modules/typescript/bin/tsc', '-p', 'tsconfig.lib.json', '--outDir', join(outdir, 'types')];
  await Promise.all([
    promisify(execFile)(process.execPath, compiler),
    build({
      entryPoints: { index: 'src/index.ts', testing: 'src/testing/index.ts', main: 'src/entry/main.ts' },
      outdir: code,
      bundle: true,
      splitting: true,
      format: 'esm',
      platform: 'node',
      target: 'node26',
      external,
      plugins: [inlineAssets, librarySubsets],
      banner: { js: "var require = process.getBuiltinModule('node:module').createRequire(import.meta.url);" },
    }),
  ]);
  cpSync('src/tools/web/generated', join(code, 'generated'), {
    recursive: true,
    filter: (path) => !path.endsWith('.json'),
  });
  // An outdated Node.js must reach the check before it parses any other module.
  const launcher = `#!/usr/bin/env node\n${readFileSync('scripts/require-node.cjs', 'utf8')}import('./main.js');\n`;
  writeFileSync(join(code, 'openstack-operator.js'), launcher, { mode: 0o755 });
}
