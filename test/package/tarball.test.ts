// @module-tag gate
import { join, resolve } from 'node:path';
import { it } from 'vitest';
import { useTemporaryFolder } from '../compatibility/baseline.ts';
import { run, testCommands, testQuickstartAndLibrary } from './project.ts';

const folder = useTemporaryFolder('package-');
const project = { folder, bin: join(folder, 'node_modules/.bin') };

it('installs from the tarball of npm pack', async () => {
  await run(project, `cd ${resolve('.')} && npm pack --silent --pack-destination ${folder}`);
  await run(project, 'npm init --yes && npm install --no-audit ./openstack-operator-*.tgz');
});
testCommands(project);
testQuickstartAndLibrary(project);
