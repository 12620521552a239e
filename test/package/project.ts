/** Uses the installed package in an empty folder, as docs/installation/package.md describes. */
import { execFileSync } from 'node:child_process';
import { globSync, writeFileSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
import { startCommand, type RunningCommand } from '../kubectl/command.ts';
import { startBareCluster } from '../support/real-cluster.ts';

export interface Project {
  readonly folder: string;
  /** The directory that contains the two commands of the package. */
  readonly bin: string;
}

const maxInstalledMiB = 130;

/** Starts a command that finds the commands of the package before those of this checkout. */
function start({ folder, bin }: Project, line: string, kubeconfig = ''): RunningCommand {
  const variables = `NO_COLOR=1 PATH=${bin}${delimiter}"$PATH" XDG_STATE_HOME=${folder} XDG_CACHE_HOME=${folder}`;
  return startCommand(`export ${variables}; ${line}`, { kubeconfig }, folder);
}

/** Returns the output of a command that must succeed. */
export async function run(project: Project, line: string, kubeconfig?: string): Promise<string> {
  const { code, output } = await start(project, line, kubeconfig).result;
  expect(code, `${line}\n${output}`).toBe(0);
  return output;
}

/** Declares the tests of the two commands. */
export function testCommands(project: Project): void {
  it('is small, and contains no Node.js and no build tool', () => {
    expect(globSync('**/node_modules/{node-linux-*,esbuild,.bin/node}', { cwd: project.folder })).toEqual([]);
    const mebibytes = Number.parseInt(
      execFileSync('du', ['-sm', '--apparent-size', '--exclude=*.tgz', project.folder], { encoding: 'utf8' }),
      10,
    );
    expect(mebibytes).toBeLessThan(maxInstalledMiB);
  });

  it('contains the CRDs, the samples and the manifests of the operator', async () => {
    const render = (root: string) =>
      run(project, `for n in crds config samples; do kubectl kustomize ${root}/$n; done`);
    expect(await render('"$(openstack-operator path)"')).toBe(await render(resolve('.')));
    await run(project, `diff -r "$(openstack-operator path)/charts" ${resolve('charts')}`);
  });

  it('runs the sandbox to Ready, and plans a change with the plugin and in the workbench', async () => {
    const sandbox = start(project, 'openstack-operator sandbox --speed 10');
    await sandbox.waitFor(/resources are Ready|resource is Ready/);
    const kubeconfig = await sandbox.waitFor(/(?<=KUBECONFIG=)\S+/);
    const exportPath = await sandbox.waitFor(/export PATH=.*/);
    const edit = `cat "$(openstack-operator path)/samples/controlplane-minimal.yaml"; echo '  heat: {}'`;
    const plan = `${exportPath}; (${edit}) | kubectl openstack plan -n openstack -f - || test $? -lt 3`;
    expect(await run(project, plan, kubeconfig)).toContain('cloud-heat-api');

    const { origin } = new URL(await sandbox.waitFor(/http:\S+/));
    const assets = (await (await fetch(origin)).text()).match(/\/assets\/[^"]+/g) ?? [];
    expect(assets.join()).toContain('workbench.js');
    for (const asset of assets) expect((await fetch(origin + asset)).status).toBe(200);
    const response = await fetch(`${origin}/workbench/plan`, {
      method: 'POST',
      headers: { Origin: origin, 'Content-Type': 'application/json' },
      body: JSON.stringify({ value: await run(project, edit) }),
    });
    expect(await response.text()).toContain('cloud-heat-api');
    expect(await sandbox.pressCtrlC()).toMatchObject({ code: 0 });
  });
}

/** Declares the tests of the quickstart and the library. */
export function testQuickstartAndLibrary(project: Project): void {
  it('deploys the quickstart on a real API server, and runs the operator', async () => {
    const cluster = startBareCluster('test-package', { nodes: 1 });
    onTestFinished(() => cluster.stop());
    const quickstart = start(project, 'openstack-operator quickstart --yes', cluster.kubeconfig);
    // Simulated nodes run no OpenStack, so the verification cannot pass.
    await quickstart.waitFor(/Verifying the cloud/);
    expect((await quickstart.pressCtrlC()).output).toContain('openstack-operator quickstart remove --context');
    cluster.runKubectl('wait', '-n', 'openstack', 'oscp/cloud', '--for=condition=Ready', '--timeout=0');
    await run(project, 'test -s openstack-operator/quickstart.log');

    const operator = start(project, 'openstack-operator run --http-port 0 --web-port 0', cluster.kubeconfig);
    cluster.runKubectl('delete', '-n', 'openstack', 'service/cloud-keystone-api');
    await run(
      project,
      'kubectl wait -n openstack service/cloud-keystone-api --for=create --timeout=5m',
      cluster.kubeconfig,
    );
    expect(await operator.pressCtrlC()).toMatchObject({ code: 0 });
  });

  it('checks the types of the examples, and passes the model test of the Guestbook', async () => {
    await run(project, `npm install --no-audit --save-dev vitest@${manifest.devDependencies.vitest}`);
    await run(project, 'cp -r "$(openstack-operator path)/examples" .');
    const compilerOptions = { module: 'nodenext', noEmit: true, allowImportingTsExtensions: true, skipLibCheck: true };
    writeFileSync(
      join(project.folder, 'tsconfig.json'),
      JSON.stringify({ compilerOptions: { ...compilerOptions, types: ['node'] } }),
    );
    await run(project, resolve('node_modules/.bin/tsc'));
    expect(await run(project, 'npx vitest run guestbook')).toMatch(/Tests +2 passed/);
  });
}
