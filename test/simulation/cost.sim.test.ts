import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

// The counts do not depend on the host. If a change raises one on purpose, update the snapshot with `vitest -u`.
it('deploys and upgrades the minimal control plane with the recorded amount of work', async () => {
  // V8 does not count the calls of functions that it loads from a compile cache.
  const env = { ...process.env, NODE_DISABLE_COMPILE_CACHE: '1' };
  const { stdout } = await promisify(execFile)(process.execPath, ['bench/simulation.ts', '--count'], { env });
  expect(stdout, 'a counted function was renamed').not.toMatch(/: 0$/m);
  await expect(stdout).toMatchFileSnapshot('__snapshots__/cost.txt');
});
