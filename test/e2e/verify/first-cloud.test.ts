import { afterAll, beforeAll, expect, it } from 'vitest';
import { uninstall } from '../support/cloud.ts';
import { dump } from '../support/dump.ts';
import { until } from '../support/kubectl.ts';
import { linesOf, newReader, type Reader } from '../support/reader.ts';

let reader: Reader;

beforeAll(async () => {
  await uninstall();
  reader = await newReader();
});
afterAll(() => reader?.leave());

it('from nothing to a cloud that is verified, used, broken, mended and taken away, by the lines of three pages', async ({
  onTestFailed,
}) => {
  onTestFailed(async () => console.log(await dump(['openstack'])), 120_000);
  const install = linesOf('docs/installation/install.md').filter(({ under }) => under === 'Installing the operator');
  const first = linesOf('docs/tutorials/first-control-plane.md');
  const end = first.findIndex(({ under }) => under === 'Break it');
  const use = linesOf('docs/tutorials/launch-an-instance.md');
  const start = Date.now();
  for (const { text } of [...install, ...first.slice(0, end), ...use, ...first.slice(end)]) {
    if (text.includes(' why ')) {
      // That something is wrong is what it is asked for; and first a Job runs, as the page says.
      await until(
        'why to name the image',
        60,
        async () => (await reader.type(text, 1, 2)).includes('keystone:mistake'),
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
