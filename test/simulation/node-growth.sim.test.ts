import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

it('grows a cloud from 0 to 100 compute nodes in at most 900 reconciles', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, ['bench/node-growth.ts']);
  expect(Number(/^total: (\d+)/m.exec(stdout)?.[1]), stdout).toBeLessThanOrEqual(900);
});
