import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { defects } from '../test/mutation/defects.ts';

const root = join(import.meta.dirname, '..');

it.each(defects)('what is made wrong for “$name” stands in its file once, and who sees it is there', (defect) => {
  const source = readFileSync(join(root, defect.in), 'utf8');
  for (const [right] of defect.changes) expect(source.split(right)).toHaveLength(2);
  expect(existsSync(join(root, defect.seenBy[0]))).toBe(true);
});
