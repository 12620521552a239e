import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { createTestCli } from '../../../../test/support/cli.ts';
import { testProvider } from '../../../../test/support/identity.ts';
import { readReferenceCloud } from '../../../../test/support/reference-cloud.ts';
import { runCli } from '../../../tools/cli/run.ts';
import { supportedReleases } from '../upgrade/releases.ts';
import { optionalSections } from '../../../../test/support/services.ts';

/** Returns the output of the `images` command for a cloud with every feature that has an image of its own. */
async function listImages(release: string): Promise<string[]> {
  const { controlPlane } = readReferenceCloud();
  const spec = {
    ...optionalSections,
    ...controlPlane.spec,
    release,
    availability: 'HA',
    networkPolicy: { nodeCIDRs: ['10.0.0.0/24'] },
    endpoints: { public: { domains: ['cloud.example.org'], service: { type: 'NodePort' }, consoles: true } },
    keystone: { oidc: testProvider },
    glance: { rbd: {} },
    nova: { rbd: {} },
  };
  using folder = mkdtempDisposableSync(join(tmpdir(), 'images-'));
  const file = join(folder.path, 'cloud.json');
  writeFileSync(file, JSON.stringify({ ...controlPlane, spec }));
  let output = '';
  const cli = createTestCli({} as never, (text) => (output += text));
  expect(await runCli(['images', '-f', file], cli), output).toBe(0);
  return output.trimEnd().split('\n');
}

it.each(Object.keys(supportedReleases))('uses only images that the Kolla branch of %s builds', async (release) => {
  const names = readFileSync(`test/support/kolla-images/${release}.txt`, 'utf8').trimEnd().split('\n');
  const built = names.map((name) => `quay.io/openstack.kolla/${name}:${release}-ubuntu-noble`);
  const images = await listImages(release);
  expect(images.filter((image) => !built.includes(image))).toEqual([]);

  const documented = readFileSync('docs/reference/image-requirements.md', 'utf8').match(/(?<=^\| `)[a-z-]+(?=` +\|)/gm);
  // Apache and Keystone have other images in some releases.
  const common = documented!.filter((name) => !['httpd', 'keystone'].includes(name));
  expect(images.map((image) => image.split(/[/:]/)[2])).toEqual(expect.arrayContaining([...common, 'haproxy']));
});
