/**
 * Builds everything that the npm package contains. `dist/` has the operator and the kubectl plugin, which are also the
 * content of the image. `lib/` has the library and the command `openstack-operator`.
 */
import { cpSync, globSync, rmSync } from 'node:fs';
import { buildModules } from './build-modules.ts';
import { buildOperator } from './build-operator.ts';
import { buildKubectlPlugin } from './build-plugin.ts';

// A running quickstart needs the plugin, which the build replaces in one step.
for (const path of globSync(['dist/!(kubectl-openstack*)', 'lib'])) rmSync(path, { recursive: true });
const [{ bundle, libraries }] = await Promise.all([
  buildOperator('dist'),
  buildKubectlPlugin('dist/kubectl-openstack'),
  buildModules('lib'),
]);
// The web UI serves these files at run time.
for (const name of ['client.css', 'client.js']) cpSync(`src/tools/web/generated/${name}`, `dist/generated/${name}`);
for (const [path, { bytes }] of Object.entries({ ...bundle.outputs, ...libraries.outputs }))
  console.log(`${path}  ${(bytes / 1024).toFixed(0)} KiB`);
