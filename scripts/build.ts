/** Builds `dist/`: the operator bundle, the kubectl plugin and the files that the web UI serves. */
import { cpSync, rmSync } from 'node:fs';
import { buildOperator } from './build-operator.ts';
import { buildKubectlPlugin } from './build-plugin.ts';

rmSync('dist', { recursive: true, force: true });
const { bundle, libraries } = await buildOperator('dist');
await buildKubectlPlugin('dist/kubectl-openstack');
// The web UI serves these files at run time.
for (const name of ['client.css', 'client.js']) cpSync(`src/tools/web/generated/${name}`, `dist/generated/${name}`);
for (const [path, { bytes }] of Object.entries({ ...bundle.outputs, ...libraries.outputs }))
  console.log(`${path}  ${(bytes / 1024).toFixed(0)} KiB`);
