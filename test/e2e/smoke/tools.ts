/** Checks the commands `logs`, `shell` and `ui` against real Pods. */
import { expect, onTestFinished } from 'vitest';
import { spawnKubectlPlugin, spawnKubectlPluginWithInput } from '../../support/plugin.ts';
import { openUiSession } from '../../support/ui-session.ts';
import { listObjects, readClusterInfo, waitFor } from '../support/kubectl.ts';
import { controlPlaneName, controlPlaneNamespace as namespace } from '../support/minimal-control-plane.ts';

function start(...args: string[]) {
  const { child, exited } = spawnKubectlPlugin(readClusterInfo().kubeconfig, '-n', namespace, ...args);
  onTestFinished(() => void child.kill());
  let output = '';
  child.stdout?.on('data', (chunk: Buffer) => (output += String(chunk)));
  const waitForOutput = (pattern: RegExp) =>
    waitFor(`the output ${String(pattern)}`, 30, async () =>
      child.exitCode === null ? pattern.exec(output)?.[0] : expect.fail((await exited).stderr),
    );
  return { child, exited, waitForOutput };
}

const waitForShellCleanup = (seconds: number) =>
  waitFor(
    'the deletion of the shell',
    seconds,
    async () =>
      (await listObjects(namespace, 'jobs,pods', '-l', 'app.kubernetes.io/name=openstack-shell')).length === 0,
    1000,
  );

/** `requestID` is the ID of a Nova request that has created an instance. */
export async function expectRequestInLogs(requestID: string): Promise<void> {
  const { stdout, stderr } = await start('logs', '--request-id', requestID).exited;
  for (const workload of ['nova-api', 'nova-compute', 'placement-api'])
    expect(stdout, stderr).toContain(`[${controlPlaneName}-${workload}-`);
  expect(stdout).not.toContain(`[${controlPlaneName}-mariadb-`);
}

export async function expectWorkingShell(): Promise<void> {
  const script = 'openstack project show "$(cat)" -f value -c name; echo warning >&2; exit 42';
  const args = ['shell', '-n', namespace, '--', 'sh', '-c', script];
  const result = await spawnKubectlPluginWithInput(readClusterInfo().kubeconfig, args, 'admin').exited;
  expect(result).toEqual({ code: 42, stdout: 'admin\n', stderr: expect.stringContaining('warning\n') });
  await waitForShellCleanup(15);
}

export async function expectShellCleanupAfter(signal: 'SIGINT' | 'SIGKILL'): Promise<void> {
  const { child, exited, waitForOutput } = start('shell', '--', 'sh', '-c', 'echo started; sleep 3600');
  await waitForOutput(/started/);
  child.kill(signal);
  expect((await exited).code).toBe(signal === 'SIGINT' ? 130 : null);
  await waitForShellCleanup(signal === 'SIGINT' ? 15 : 60);
}

export async function expectSignedInUi(): Promise<void> {
  const { child, exited, waitForOutput } = start(
    'ui',
    '--no-browser',
    '--port=0',
    '--service-account=web-viewer',
    '--yes',
  );
  const link = await waitForOutput(/http:\S+\/open\/\w+/);
  const { request } = await openUiSession(link);
  const path = `/resources/Keystone/${namespace}/${controlPlaneName}-keystone/logs`;
  expect((await request(path, { cookie: '' })).status).toBe(401);
  expect((await request(path)).body).toMatch(/Lines shown: [1-9]/);
  child.kill('SIGINT');
  expect((await exited).code).toBe(0);
}
