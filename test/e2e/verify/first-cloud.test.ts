import { afterAll, beforeAll, expect, it } from 'vitest';
import { uninstall } from '../support/cloud.ts';
import { dump } from '../support/dump.ts';
import { until } from '../support/kubectl.ts';
import { commandsUnder, helmInstallation, newReader, type Reader } from '../support/reader.ts';

let reader: Reader;

beforeAll(async () => {
  await uninstall();
  reader = await newReader();
});
afterAll(() => reader?.leave());

it('the documented commands install, verify, use, diagnose, repair and delete a control plane', async ({
  onTestFailed,
}) => {
  onTestFailed(async () => console.log(await dump(['openstack'])), 120_000);
  const first = 'docs/tutorials/first-control-plane.md';
  const commands = [
    ...helmInstallation(),
    ...commandsUnder(first, 'Create the control plane', 'Verify the control plane'),
    ...commandsUnder(
      'docs/tutorials/launch-an-instance.md',
      'Set up the OpenStack client (clouds.yaml)',
      'Create an instance',
      'Clean up',
    ),
    ...commandsUnder('docs/tutorials/diagnose-a-failure.md', 'Diagnose an invalid image'),
    ...commandsUnder(first, 'Clean up'),
  ];
  const start = Date.now();
  for (const text of commands) {
    if (text.includes(' why ')) {
      // That something is wrong is what it is asked for; and first a Job runs, as the page says.
      await until(
        'why to name the image',
        60,
        async () => (await reader.type(text, 1, 2)).includes('keystone:missing'),
        5_000,
      );
      continue;
    }
    const said = await reader.type(text);
    console.log(said);
    if (text.includes(' verify ')) {
      expect(said).toMatch(/^clean\b/m);
      console.log(`verified ${Math.round((Date.now() - start) / 1000)} s after the first line`);
    }
    if (text.includes(' retained ')) expect(said).toContain('cloud-keystone-admin-password');
  }
});
