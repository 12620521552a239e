import { globSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { useBaselineTree } from '../compatibility/baseline.ts';
import { readDocumentedCommands } from '../e2e/support/docs-shell.ts';
import { pythonPathForRelease } from './package-options.ts';
import { runSubprocess } from './subprocess.ts';

const documentedCommands = globSync(['.', useBaselineTree()].map((tree) => join(tree, 'docs/**/*.md')))
  .flatMap((page) => readDocumentedCommands(page).map(({ text }) => text))
  .filter((text) => text.startsWith('openstack '));

/** `--store` accepts a list, so it consumes the name of the image. */
const invalidCommand = 'openstack image import --store rbd IMAGE';

it.each(Object.keys(supportedReleases))('the %s client accepts every documented openstack command', async (release) => {
  expect(documentedCommands).not.toEqual([]);
  const { stdout, stderr } = await runSubprocess(
    [pythonPathForRelease(release), join(import.meta.dirname, 'documented_commands.py')],
    JSON.stringify([...documentedCommands, invalidCommand]),
  );
  expect(stdout, stderr).not.toBe('');
  expect(JSON.parse(stdout)).toEqual({ [invalidCommand]: expect.stringContaining('required') });
});
