import { afterAll, beforeAll, expect, it } from 'vitest';
import { useSampledTree } from '../../compatibility/baseline.ts';
import { uninstallOperator } from '../support/cluster.ts';
import { dumpClusterState } from '../support/dump.ts';
import { waitFor } from '../support/kubectl.ts';
import { commandsUnderHeadings, helmInstallCommands, createDocsShell, type DocsShell } from '../support/docs-shell.ts';

const tree = useSampledTree();
let shell: DocsShell;

beforeAll(async () => {
  await uninstallOperator();
  shell = await createDocsShell({}, tree);
});
afterAll(() => shell?.close());

it('the documented commands install, verify, use, diagnose, repair and delete a control plane', async ({
  onTestFailed,
}) => {
  onTestFailed(async () => console.log(await dumpClusterState(['openstack'])), 120_000);
  const firstTutorial = `${tree}/docs/tutorials/first-control-plane.md`;
  const commands = [
    ...helmInstallCommands(),
    ...commandsUnderHeadings(firstTutorial, 'Create the control plane', 'Verify the control plane'),
    ...commandsUnderHeadings(`${tree}/docs/tutorials/diagnose-a-failure.md`, 'Diagnose an invalid image'),
    ...commandsUnderHeadings(firstTutorial, 'Clean up'),
  ];
  const start = Date.now();
  for (const command of commands) {
    if (command.includes(' why ')) {
      // Retry `kubectl openstack why` until it names the missing image. It can do so only after a Job has started. Exit
      // codes 1 and 2 are expected, because the resource is not Ready.
      await waitFor(
        'why to name the image',
        60,
        async () => (await shell.run(command, 1, 2)).includes('keystone:missing'),
        5_000,
      );
      continue;
    }
    const output = await shell.run(command);
    console.log(output);
    if (command.includes(' verify ')) {
      expect(output).toMatch(/^clean\b/m);
      console.log(`verified ${Math.round((Date.now() - start) / 1000)} s after the first command`);
    }
    if (command.includes(' retained ')) expect(output).toContain('cloud-keystone-admin-password');
  }
});
