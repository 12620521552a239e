// @module-tag gate
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { applyException, useBaselineTree } from './baseline.ts';
import { exceptions } from './exceptions.ts';

const tree = useBaselineTree();

it('the changelog lists the upgrade step of each exception as a breaking change after version 0.3.0', () => {
  const [laterReleases = '', baseline] = readFileSync('CHANGELOG.md', 'utf8').split(/^## 0\.3\.0 /m);
  expect(baseline).toBeDefined();
  const sections = laterReleases.split(/^#+ /m).filter((section) => section.startsWith('Breaking changes\n'));
  const undocumented = Object.entries(exceptions).filter(
    ([, { upgradeStep }]) => upgradeStep === '' || !sections.some((section) => section.includes(upgradeStep)),
  );
  expect(undocumented).toEqual([]);
});

it('an edit changes the baseline, and fails if it matches nothing', () => {
  const file = 'samples/memcached.yaml';
  const exception = { upgradeStep: '', edits: [{ file, from: 'kind: Memcached', to: 'kind: Cache' }] };
  applyException(tree, exception);
  expect(readFileSync(join(tree, file), 'utf8')).toContain('kind: Cache');
  expect(() => applyException(tree, exception)).toThrow(file);
});
