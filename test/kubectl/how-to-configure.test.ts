import { execFile } from 'node:child_process';
import { delimiter, dirname } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, it } from 'vitest';
import { commandsUnderHeadings } from '../e2e/support/docs-shell.ts';
import { kubectlPath, SandboxProcess } from './sandbox.ts';

const schedulingPage = 'docs/configure/storage-and-scheduling.md';
const tuningPage = 'docs/configure/tuning.md';

let sandbox: SandboxProcess;
beforeAll(async () => {
  sandbox = await SandboxProcess.startWithControlPlane();
  await sandbox.waitForAllReady();
});
afterAll(() => sandbox.stop());

async function runSections(page: string, ...headings: readonly string[]): Promise<void> {
  const PATH = [dirname(kubectlPath), process.env['PATH']].join(delimiter);
  const env = { ...process.env, PATH, KUBECONFIG: sandbox.kubeconfig };
  for (const command of commandsUnderHeadings(page, ...headings))
    await promisify(execFile)('bash', ['-c', command], { env });
}

function waitForField(object: string, path: string, expected: string): Promise<void> {
  return sandbox.waitFor(
    `${path} of ${object} is '${expected}'`,
    async () => (await sandbox.kubectl('get', object, '-o', `jsonpath={${path}}`)) === expected,
  );
}

it('runs the commands that assign Pods to nodes', async () => {
  await runSections(schedulingPage, 'Assign Pods to nodes (node selectors, tolerations and priority)');
  await waitForField(
    'pod/cloud-rabbitmq-0',
    '.spec.nodeSelector',
    '{"kubernetes.io/arch":"amd64","kubernetes.io/os":"linux"}',
  );
  await waitForField('pod/cloud-mariadb-0', '.spec.nodeSelector', '{"kubernetes.io/arch":"amd64"}');
});

it('runs the commands that add and remove a label', async () => {
  const objects = ['pod/cloud-rabbitmq-0', 'service/cloud-rabbitmq'];
  await runSections(schedulingPage, 'Add labels and annotations to Pods and Services');
  for (const object of objects) await waitForField(object, '.metadata.labels.team', 'cloud');
  await runSections(schedulingPage, 'Remove a label or annotation');
  for (const object of objects) await waitForField(object, '.metadata.labels.team', '');
});

// test/e2e/operations/tuning.ts runs the commands that query the real servers.
it('runs the commands that tune the servers', async () => {
  await runSections(
    tuningPage,
    'Size the MariaDB buffer pool',
    'Set the RabbitMQ memory watermark',
    'Set MariaDB and RabbitMQ options',
    'Set the OVN inactivity probe',
  );
  await waitForField('mariadb/cloud-mariadb', '.spec.extraConfig[0].value', '64M');
  await waitForField('rabbitmq/cloud-rabbitmq', '.spec.extraConfig[0].value', '3600000');
  const probe = '.spec.containers[0].env[?(@.name=="PROBE_INTERVAL_MS")].value';
  await waitForField('pod/cloud-ovn-sb-db-0', probe, '30000');
  await sandbox.kubectl('patch', 'oscp/cloud', '--type=merge', '-p', '{"spec":{"availability":"HA"}}');
  await runSections(tuningPage, 'Set the OVN election timer');
  await waitForField('oscp/cloud', '.spec.ovnNetwork.electionTimer', '10s');
});
